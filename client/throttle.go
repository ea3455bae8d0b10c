package client

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// ErrThrottled is part of the error of a call that has run out of time while the server made the client wait for a
// quota. The text of that error names the user, the quota and its value.
var ErrThrottled = errors.New("client: throttled")

// throttleGrace is how long a notice holds after its wait, which covers the time until a retry gets the next one.
const throttleGrace = time.Second

// throttle has the server's last notice of a wait for a quota. It concerns all calls, because they queue up behind the one
// that waits.
type throttle struct {
	last atomic.Pointer[throttleNotice]
}

type throttleNotice struct {
	reason string
	until  time.Time
}

func (t *throttle) note(reason []byte, wait time.Duration) {
	t.last.Store(&throttleNotice{fmt.Sprintf("%.2000s", reason), time.Now().Add(wait + throttleGrace)})
}

func (t *throttle) active() bool {
	n := t.last.Load()
	return n != nil && time.Now().Before(n.until)
}

// explain adds the quota, if there is a wait for one, to the reason why a caller gives up.
func (t *throttle) explain(err error) error {
	if !t.active() || errors.Is(err, ErrThrottled) {
		return err
	}
	return fmt.Errorf("%w: %w: %s", err, ErrThrottled, t.last.Load().reason)
}

// ExplainWait adds [ErrThrottled] and the quota to the reason why a program has stopped waiting, if the server makes the client
// wait for one. Calls do that themselves; a [Reader] returns the error of its context as it is.
func (c *Client) ExplainWait(err error) error { return c.calls.pending.throttle.explain(err) }
