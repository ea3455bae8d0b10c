package broker

import (
	"time"

	"galgo"
)

// Expiry returns when the access token of a ticket expires. It reports false for a password, and for a token that never does.
func (c *Conn) Expiry(t *Ticket) (time.Time, bool) {
	view := c.broker.backend.View()
	u, known := view.User(galgo.NumericID(t.Actor.User))
	if !known || t.TokenOp == 0 {
		return time.Time{}, false
	}
	for token := range view.Tokens(u) {
		if token.Op == t.TokenOp && token.ExpiresAt != 0 {
			return time.UnixMicro(int64(min(token.ExpiresAt, 1<<63-1))), true
		}
	}
	return time.Time{}, false
}
