package broker

import (
	"cmp"
	"context"
	"time"

	"galgo/internal/backend"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

// watchSessions expires the sessions of silent group members until ctx ends, so that other members
// get their partitions. Clients that are in no group may be silent forever. It also ends idle sessions that have lost their access,
// and keeps track of the tokens that are in use.
func (b *Broker) watchSessions(ctx context.Context) {
	interval := b.options.HeartbeatInterval
	b.usedTokens()
	surveyed := b.clock.Now()
	for clock.Sleep(ctx, b.clock, cmp.Or(interval, defaultHeartbeatInterval)) {
		if b.clock.Now().Sub(surveyed) >= tokenSurveyInterval {
			b.usedTokens()
			surveyed = b.clock.Now()
		}
		if interval > 0 {
			b.expireSessions(backend.SessionTimeout(interval))
		}
		for _, c := range b.registry.active() {
			if s := c.bound.Load(); s != nil && s.hasLostToken(b.backend.View(), b) {
				s.endWithToken()
			}
			endLostMember(c)
		}
	}
}

// endLostMember ends the session of a group member that may no longer read, and would hold its partitions.
func endLostMember(c *Conn) {
	b, s := c.broker, c.bound.Load()
	if s != nil && len(c.View().LostGroups(s.Actor.User, s.Client)) > 0 && b.backend.Current() && b.registry.unbind(c, s) {
		c.Warn("a session is ended, because its user may no longer read in a consumer group of which it is a member")
		c.Forget(s)
		c.link.SessionEnded(schema.EndUnknown)
	}
}

// expireSessions ends the sessions of group members that have been silent for longer than the
// timeout.
//
// It also ends sessions that the metadata has detached although their connections are open. That
// happens when this node was unreachable for so long that the others considered it down. The
// clients can log in and join their groups again.
func (b *Broker) expireSessions(timeout time.Duration) {
	view := b.backend.View()
	for _, c := range b.registry.active() {
		s := c.bound.Load()
		switch {
		case s == nil:
		case view.IsDetached(s.Client, s.Epoch):
			if b.registry.unbind(c, s) {
				c.link.SessionEnded(schema.EndSilent)
			}
		case s.isSilent(timeout) && s.isMember(view) && b.registry.unbind(c, s):
			s.detach()
			c.link.SessionEnded(schema.EndSilent)
		}
	}
}

// isSilent reports whether the connection of a bound session has been silent for longer than the timeout.
func (s *Session) isSilent(timeout time.Duration) bool {
	c := s.conn
	return !c.noIdleTimeout && !c.liveness.serving.Load() && !c.link.Writing() && c.liveness.silent() > timeout
}
