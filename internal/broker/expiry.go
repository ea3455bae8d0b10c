package broker

import (
	"context"
	"time"

	"galgo/internal/clock"
	"galgo/internal/metadata/schema"
)

// SessionTimeout is how long a member of a consumer group, or a node, may be silent if it is checked once per
// interval: 36 s with the default of 30 s.
func SessionTimeout(interval time.Duration) time.Duration { return interval + interval/5 }

// watchSessions ends the sessions of members of consumer groups that have fallen silent, until the context ends: other
// members could have their partitions. Clients in no group may be silent for ever.
func (b *Broker) watchSessions(ctx context.Context) {
	interval := b.options.HeartbeatInterval
	if interval <= 0 {
		return
	}
	for clock.Sleep(ctx, b.clock, interval) {
		b.expireSessions(SessionTimeout(interval))
	}
}

// closeOldestIdle ends the sessions of members that gave no sign for longer than patience, and sessions that the log
// has detached although their connections are open: this node was away for so long that others took it for gone.
// The clients can sign in and join their groups again. It also ends sessions whose access token was deleted.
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
		case s.token.isRevoked(view, b.clock): // once the token's time is over, a deletion looks like its expiry
			c.EndSession(s)
		case c.isSilent(timeout) && s.isMember(view) && b.registry.unbind(c, s):
			c.detach(s)
			c.link.SessionEnded(schema.EndSilent)
		}
	}
}

func (c *Conn) isSilent(timeout time.Duration) bool {
	return !c.noIdleTimeout && !c.liveness.serving.Load() && !c.link.Writing() && c.liveness.silent() > timeout
}

// EndDetached ends the session if the log has detached it. The client is to be told if this call has ended it;
// otherwise another goroutine tells it.
func (c *Conn) EndDetached(s *Session) (detached, ended bool) {
	if !c.broker.backend.View().IsDetached(s.Client, s.Epoch) {
		return false, false
	}
	return true, c.broker.registry.unbind(c, s)
}
