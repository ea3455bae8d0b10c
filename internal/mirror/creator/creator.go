// Package creator lets a mirror make changes as the user who has created it. They take the way of that user's own requests, so
// they need its present rights, and are audited with the address "mirror.NAME".
package creator

import (
	"context"
	"fmt"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
)

// Login serves one goroutine. Each request needs a call of Begin.
type Login struct {
	*broker.Conn
	Who *authn.Identity
}

// Open returns a login with a fresh view, if the creator passes the rule of a permission. what names the things to be copied.
func Open(ctx context.Context, b *broker.Broker, m *mirrors.Mirror, rule metadata.Rule, needs permission.Name, what string) (Login, error) {
	l := Login{Conn: b.NewRequestConn(broker.TransportTCP, "mirror."+m.Name)}
	view, err := l.FreshView(ctx)
	if err != nil {
		return Login{}, err
	}
	id, why := galgo.NumericID(m.Creator.User), ""
	who, active := l.Auth().Trust(id)
	switch u, exists := view.User(id); {
	case !exists || u.Actor() != m.Creator || active && who.Actor != m.Creator: // Ids are reused.
		why = "has been deleted; turn that off with galgo mirror update --without, and copy the rest by hand"
	case !active:
		why = fmt.Sprintf("is inactive; activate the user %q", u.Name)
	case !view.Allows(who.Actor, rule, 0, 0):
		why = fmt.Sprintf("lacks the permission %v; grant it to the user %q", needs, u.Name)
	default:
		l.Who = &who
		return l, nil
	}
	return Login{}, galgo.Errorf(galgo.CodeUnauthorized, "mirror %q copies %s as its creator, who %s", m.Name, what, why)
}

// FreshView returns a view with all that any node has acknowledged.
func (l Login) FreshView(ctx context.Context) (*metadata.View, error) {
	if l.Begin(); !l.Refresh(ctx) {
		return nil, galgo.Errorf(galgo.CodeTransientNotAccepted, "this node reaches no majority; see galgo cluster status")
	}
	return l.View(), nil
}
