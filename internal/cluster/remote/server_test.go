package remote

import (
	"context"
	"testing"
	"testing/synctest"

	"galgo/internal/backend"
	"galgo/internal/sys/clock"
)

// scarceNode has only the least memory for each poll, and refuses it after noting its size.
type scarceNode struct {
	Local
	held         int64
	size, backed int
}

func (n *scarceNode) AcquireRange(_ context.Context, least, _ int64) (int64, error) {
	n.held += least
	return least, nil
}

func (n *scarceNode) Release(bytes int64) { n.held -= bytes }

func (n *scarceNode) Serve(r backend.Read, done func(backend.ReadResult)) {
	n.size, n.backed = r.Bytes, int(n.held)
	done(backend.ReadResult{})
}

func TestPollsOfOtherNodesFollowTheMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(scarceNode)
		s := New(Options{Local: n, Clock: clock.System{}})
		s.LimitMemory(n)
		poll := backend.Read{What: backend.ReadMessages, PollRequest: backend.PollRequest{Group: 1, Count: 1000, Bytes: pollBytesMax}}
		s.queuePoll(&s.nodes[1], queuedPoll{poll, func([]byte) {}})
		synctest.Wait()
		if n.size != pollBytesMin || n.backed < n.size || n.held != 0 {
			t.Errorf("a poll of %d bytes has held %d, and %d stay held", n.size, n.backed, n.held)
		}
	})
}
