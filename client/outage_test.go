package client

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"galgo"
	"galgo/client/clienttest"
)

// disconnectFor makes the server unreachable for many retry budgets.
func disconnectFor(s *clienttest.Server) {
	s.Refuse(errors.New("no route to host"))
	s.HangUp()
	time.AfterFunc(10*time.Minute, func() { s.Refuse(nil) })
}

// reader records the messages and outages that a consumer sees, and ends its Run at the message
// "end".
type reader struct {
	got     []string
	outages int
}

var errEnd = errors.New("end")

func (r *reader) read(s *clienttest.Server, m galgo.Message) error {
	r.got = append(r.got, string(m.Payload))
	switch string(m.Payload) {
	case "cut":
		disconnectFor(s)
	case "end":
		return errEnd
	}
	return nil
}

func (r *reader) check(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, errEnd) || !slices.Equal(r.got, []string{"a", "cut", "b", "end"}) {
		t.Errorf("read %v, then %v; want all messages", r.got, err)
	}
	if r.outages < 10 {
		t.Errorf("told of the outage %d times, want once for each retry budget", r.outages)
	}
}

func TestConsumerOutlastsAnOutage(t *testing.T) {
	for _, mode := range []CommitMode{CommitOnNext, CommitManually, CommitEach, CommitAtIntervals, CommitOnPoll} {
		bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
			h := fakePartition{payloads: []string{"a", "cut", "b", "end"}}
			h.install(s)
			var r reader
			spec := spec
			spec.Commit, spec.OnOutage = mode, func(error) { r.outages++ }
			r.check(t, c.NewConsumer(spec).Run(t.Context(), func(_ context.Context, m galgo.Message) error { return r.read(s, m) }))
		})
	}
}

func TestGroupConsumerOutlastsAnOutage(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		q := newSeat(0)
		q.shelves[0].payloads = []string{"a", "cut", "b", "end"}
		q.install(s)
		var r reader
		spec := groupSpec
		spec.OnOutage = func(error) { r.outages++ }
		r.check(t, c.NewGroupConsumer(spec).Run(t.Context(), func(_ context.Context, _ uint32, m galgo.Message) error { return r.read(s, m) }))
	})
}

func TestOutageEndsWithTheContextAndTheClient(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		h := fakePartition{}
		h.install(s)
		k := c.NewConsumer(spec)
		disconnectFor(s)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		if _, err := k.Next(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("error %v, want that the context ended", err)
		}
		time.AfterFunc(time.Minute, func() { c.Close() })
		if _, err := k.Next(t.Context()); !errors.Is(err, ErrClosed) {
			t.Errorf("error %v, want that the client was closed", err)
		}
	})
}
