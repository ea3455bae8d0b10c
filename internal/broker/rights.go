package broker

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/backend"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Rights changes permissions and ACLs for galgo's own commands and routes. Each change runs in a session of its own.
type Rights struct {
	q   *Query
	who *authn.Identity // nil for the login of the query's session
}

// RightsOf acts as who, or as the session of the query if that is nil.
func RightsOf(q *Query, who *authn.Identity) Rights { return Rights{q, who} }

// refresh gives the query a view with all acknowledged changes.
func (r Rights) refresh() error {
	if !r.q.conn.Refresh(r.q.ctx) {
		return errorOf(galgo.CodeTransientNotAccepted)
	}
	r.q.view = r.q.conn.View()
	return nil
}

// begin refuses a caller who does not manage users before another error can tell it what exists.
func (r Rights) begin(op schema.Operation, about ...slog.Attr) error {
	if err := r.refresh(); err != nil || r.q.allows(metadata.RuleManageUsers, 0, 0) {
		return err
	}
	r.q.conn.Audit(r.q.by.Actor, op.String(), galgo.CodeUnauthorized, about...)
	return errorOf(galgo.CodeUnauthorized)
}

// identity returns nil if the login has ended.
func (r Rights) identity() *authn.Identity {
	if r.who != nil {
		return r.who
	}
	s, b := r.q.by, r.q.conn.broker
	u, exists := r.q.view.User(galgo.NumericID(s.Actor.User))
	entry, live := r.q.view.Client(s.Client)
	if !exists || u.Actor() != s.Actor || !live || entry.Epoch != s.Epoch || entry.Detached || s.credential == nil || s.hasLostToken(r.q.view, b) {
		return nil
	}
	token := s.credential.currentToken(r.q.view)
	if token != nil && authn.HasExpired(token.ExpiresAt, b.clock) { // The session has outlasted it, but no new one can begin with it.
		token = nil
	}
	return new(authn.OfSession(u, token))
}

// run makes a change. With a key, it does so at most once.
func (r Rights) run(key string, change Change) galgo.Code {
	who := r.identity()
	if who == nil {
		return galgo.CodeUnauthenticated
	}
	if key != "" {
		key += string(change.Body) // A key that is used again for another change must not suppress it.
	}
	response := r.q.conn.ChangeOnce(r.q.ctx, who, key, [16]byte{}, func(s *Session, once RequestID) metadata.Response {
		return r.q.conn.Change(r.q.ctx, s, once, ChangeOf(change.Operation, change.fields))
	})
	_, code := backend.Result(response, galgo.CodeUnauthenticated, galgo.CodeError)
	return code
}

// PermissionsChange grants and revokes permissions of a user.
type PermissionsChange struct {
	User galgo.Identifier
	permission.Change
	ExistingOnly bool   // as in NewUser, for what is granted
	Key          string // the same in each retry; may be empty
}

// AlterPermissions is one op. If the metadata primary runs an earlier release, which cannot decode it, a permission.Rewriter takes over.
func (r Rights) AlterPermissions(c PermissionsChange) error {
	if err := r.begin(schema.OperationUpdatePermissions, slog.String("target_user", c.User.String())); err != nil {
		return err
	}
	revoked := cmp.Or(c.Revoke, new(galgo.Permissions))
	err := r.writePermissions(c.Key, metadata.NewPermissions{User: c.User, Permissions: c.Grant, Revoked: revoked, ExistingOnly: c.ExistingOnly})
	if code, _ := galgo.CodeOf(err); code != galgo.CodeInvalidCommand || r.q.view.Level() >= schema.Level5 {
		return err
	}
	clock := r.q.conn.broker.clock
	return permission.Rewriter{
		Read: func() (*galgo.Permissions, error) {
			err := r.refresh()
			if u, ok := r.q.view.User(c.User); ok {
				return u.Permissions, err
			}
			return nil, cmp.Or(err, errorOf(galgo.CodeResourceNotFound))
		},
		Write: func(p *galgo.Permissions) error {
			return r.writePermissions("", metadata.NewPermissions{User: c.User, Permissions: p})
		},
		CreatedAt: func(on permission.Target) (uint64, error) { return creationTime(r.q.view, c.User, on), nil },
		Now:       clock.Now, Sleep: func(d time.Duration) { clock.Wait(r.q.ctx, nil, clock.Now().Add(d)) },
	}.Run(c.Change)
}

// creationTime is permission.Rewriter.CreatedAt. It returns 0 for what does not exist.
func creationTime(view *metadata.View, user galgo.Identifier, on permission.Target) uint64 {
	switch permission.Scope(len(on)) {
	case permission.OnStream:
		if s, ok := view.Stream(galgo.NumericID(on[0])); ok {
			return s.CreatedAt
		}
	case permission.OnTopic:
		if t, err := view.Topic(galgo.NumericID(on[0]), galgo.NumericID(on[1])); err == nil {
			return t.CreatedAt
		}
	default:
		if u, ok := view.User(user); ok {
			return u.CreatedAt
		}
	}
	return 0
}

func (r Rights) writePermissions(key string, n metadata.NewPermissions) error {
	code := galgo.CodeInvalidSizeBytes
	if metadata.PermissionsFit(n.Permissions) && metadata.PermissionsFit(n.Revoked) {
		code = r.run(key, ChangeOf(schema.OperationUpdatePermissions, n))
	}
	if code == galgo.CodeInvalidSizeBytes {
		return galgo.Errorf(code, "the permissions of a user are limited to %d bytes; grant them on streams instead of single topics", metadata.PermissionsMax)
	}
	return errorOf(code)
}

// EnforceACLs turns the enforcement of ACLs on or off.
func (r Rights) EnforceACLs(on bool) error {
	if err := r.begin(schema.OperationAlterPrincipal, slog.Bool("acls_enforced", on)); err != nil {
		return err
	}
	change, err := ACLsOf(r.q).Enforcement(on)
	if err != nil {
		return err
	}
	return errorOf(r.run("", change))
}

// ACLList is a request to add or remove ACLs, and its response.
type ACLList struct {
	ACLs []ACLRow `json:"acls"`
}

// AlterACLs adds or removes ACLs, and returns them as they are stored. It changes nothing if one is invalid, or is to be
// removed and does not exist.
func (r Rights) AlterACLs(list ACLList, remove bool) (done ACLList, _ error) {
	if err := r.begin(schema.OperationAlterPrincipal); err != nil {
		return done, err
	}
	if n := len(list.ACLs); n < 1 || n > metadata.ACLsPerChangeMax {
		return done, galgo.Errorf(galgo.CodeInvalidFormat, "there are %d ACLs, want 1 to %d in a request", n, metadata.ACLsPerChangeMax)
	}
	var bindings []metadata.Binding
	for _, row := range list.ACLs {
		b, err := row.binding(r.q.view)
		if err == nil && !remove {
			err = checkTopicPrefix(b.ACL)
		}
		if err != nil {
			return done, galgo.Errorf(galgo.CodeInvalidFormat, "%v", err)
		}
		bindings, done.ACLs = append(bindings, b), append(done.ACLs, aclRowOf(r.q.view, b))
	}
	if !remove {
		warnOfEscapedTopics(r.q.view, done.ACLs)
	}
	changes, err := ACLsOf(r.q).Changes(bindings, remove)
	if err != nil {
		return done, err
	}
	if at := slices.IndexFunc(bindings, func(b metadata.Binding) bool { return !b.IsStored(r.q.view) }); remove && at >= 0 {
		return done, missingACL(r.q.view, bindings[at])
	}
	for i, change := range changes {
		if code := r.run("", change); code != galgo.CodeOK {
			return done, failedACLChange(code, i > 0)
		}
	}
	return done, nil
}

func missingACL(view *metadata.View, b metadata.Binding) error {
	text := fmt.Sprintf("there is no ACL %v, so nothing is removed", b)
	for other := range metadata.Bindings(view, b.Principal) {
		if other.ACL == b.ACL {
			return galgo.Errorf(galgo.CodeResourceNotFound, "%s; a permission allows it, which galgo user revoke removes", text)
		}
	}
	return galgo.Errorf(galgo.CodeResourceNotFound, "%s; every field must match one that galgo acl list shows", text)
}

func failedACLChange(code galgo.Code, partly bool) error {
	var reasons []string
	if code == galgo.CodeInvalidOptionValue {
		reasons = append(reasons, fmt.Sprintf("a principal may have %d ACLs, and the metadata %d bytes: replace single names by prefixes", metadata.ACLsMax, metadata.StateMax))
	}
	if partly {
		code, reasons = galgo.CodeTransientNotCommitted, append(reasons, fmt.Sprintf("only some of the ACLs are changed (%s); galgo acl list shows which", code.Text()))
	}
	return &galgo.Error{Code: code, Detail: strings.Join(reasons, "; ")}
}
