package peer

import (
	"context"
	"time"

	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// Caller is Links.Call, or what the simulator has in its place. done may keep the response.
type Caller func(to membership.NodeID, channel Channel, subject uint8, head, body []byte, done func(response []byte, err error)) (cancel func())

// Ask sends a request on the control channel, and waits for the response. ok is false if the request fails, the deadline
// passes or ctx ends.
func (call Caller) Ask(ctx context.Context, c clock.Clock, deadline time.Time, to membership.NodeID, subject uint8, request []byte) (response []byte, ok bool) {
	type result struct {
		response []byte
		ok       bool
	}
	var cancel func()
	r, _ := clock.Await(ctx, c, deadline, func(done func(result)) {
		cancel = call(to, Control, subject, request, nil, func(b []byte, err error) { done(result{b, err == nil}) })
	})
	cancel()
	return r.response, r.ok
}
