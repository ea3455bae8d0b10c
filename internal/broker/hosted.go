package broker

import (
	"context"
	"fmt"
	"log/slog"

	"galgo"
)

// Some clients have a connection, but no session in the log. They are guests for as long as it lasts.

// Host makes the guest that a connection serves from now on, and shows its user in lists of clients. The name that the
// client gives itself is for the log.
func (c *Conn) Host(who *Identity, name string) *Session {
	s := &Session{Client: c.broker.sessionlessID(who.Actor, ""), Actor: who.Actor, tenures: new(Tenures)}
	c.guest.Store(s)
	c.Spoke()
	c.broker.events.log.LogAttrs(context.Background(), slog.LevelDebug, "client signed in", append(c.attrs(),
		slog.Uint64("user", uint64(s.Actor.User)), slog.String("name", fmt.Sprintf("%.100s", name)))...)
	return s
}

// Request is Visit for a request of a Kafka client's connection, so that several can be under way, each with its own time.
func (c *Conn) Request() *Conn {
	r := c.broker.newConn(c.ID, c.Transport, c.Address, noLink{})
	r.Kafka = true
	r.Begin()
	return r
}

// VouchedByName is Vouched for a user whom the configuration names.
func (c *Conn) VouchedByName(name string) (Identity, bool) {
	u, known := c.broker.backend.View().User(galgo.NamedID(name))
	if !known {
		return Identity{}, false
	}
	who, active := c.Vouched(u.ID)
	return who, active && who.Actor == u.Actor()
}
