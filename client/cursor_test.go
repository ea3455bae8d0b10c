package client

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"galgo"
	"galgo/client/clienttest"
	"galgo/internal/message/batch"
	"galgo/internal/protocol/iggy/wire"
)

// timeline is a partition in which each message is a batch with a time of its own.
type timeline struct {
	times         []uint64
	now           uint64
	next          uint64 // behind the stored offset
	polls, served int
	beforeStore   func() // runs once
}

func newTimeline(s *clienttest.Server) *timeline {
	l := new(timeline)
	newSeat(0).install(s)
	s.Handle(wire.CommandPollMessages, l.poll)
	s.Handle(wire.CommandStoreConsumerOffset, func(r *clienttest.Request) clienttest.Answer {
		if l.beforeStore != nil {
			l.beforeStore()
		}
		o, _ := wire.DecodeStoreOffsetRequest(r.Body)
		l.next, l.beforeStore = o.Offset+1, nil
		return clienttest.OK(nil)
	})
	s.Handle(wire.CommandDeleteConsumerOffset, func(*clienttest.Request) clienttest.Answer {
		l.next = 0
		return clienttest.OK(nil)
	})
	return l
}

func (l *timeline) send(n int) {
	for range n {
		l.now++
		l.times = append(l.times, l.now)
	}
}

func (l *timeline) refill(n int) {
	l.times, l.next = nil, 0
	l.send(n)
}

func (l *timeline) poll(r *clienttest.Request) clienttest.Answer {
	p, _ := wire.DecodePollMessagesRequest(r.Body)
	prefix, from := wire.PollPrefix{CurrentOffset: uint64(max(len(l.times), 1) - 1)}, p.Strategy.Value
	switch p.Strategy.Kind {
	case galgo.PollNext:
		from = l.next
	case galgo.PollLast:
		from = prefix.CurrentOffset
	case galgo.PollFromTimestamp:
		from -= min(from, l.times[0])
	}
	var records []byte
	for ; from < uint64(len(l.times)) && prefix.Count < p.Count; from++ {
		record, _ := batch.Append(nil, []galgo.Message{message("m")})
		batch.Batch(record).Stamp(0, from, l.times[from])
		records = append(records, record...)
		prefix.Count++
	}
	l.polls, l.served = l.polls+1, l.served+int(prefix.Count)
	return clienttest.OK(append(prefix.Append(nil), records...))
}

type anyConsumer interface {
	Next(context.Context) (*Batch, error)
	Commit(context.Context) error
}

// eachConsumer runs a test with both kinds. They poll two messages at a time.
func eachConsumer(t *testing.T, name string, test func(*testing.T, *timeline, anyConsumer)) {
	for kind, consumer := range map[string]func(*Client) anyConsumer{
		"single": func(c *Client) anyConsumer { return c.NewConsumer(spec) },
		"group":  func(c *Client) anyConsumer { return c.NewGroupConsumer(groupSpec) },
	} {
		t.Run(kind+name, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) { test(t, newTimeline(s), consumer(c)) })
		})
	}
}

func nextInAMinute(t *testing.T, k anyConsumer) (*Batch, error) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute+time.Microsecond) // between two polls
	defer cancel()
	return k.Next(ctx)
}

func wantUpTo(t *testing.T, k anyConsumer, last uint64) {
	t.Helper()
	if b, err := nextInAMinute(t, k); err != nil {
		t.Fatal(err)
	} else if b.LastOffset() != last {
		t.Fatalf("a batch up to offset %d, want %d", b.LastOffset(), last)
	}
}

func wantToWait(t *testing.T, k anyConsumer) {
	t.Helper()
	if _, err := nextInAMinute(t, k); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("error %v, want that the context ended", err)
	}
}

func TestBacklogIsCheckedOnce(t *testing.T) {
	eachConsumer(t, "", func(t *testing.T, l *timeline, k anyConsumer) {
		l.send(300)
		for i := range uint64(100) {
			wantUpTo(t, k, 2*i+1)
		}
		if l.polls > 102 {
			t.Errorf("%d polls for 100 batches", l.polls)
		}
		l.refill(300)
		wantUpTo(t, k, 1)
	})
}

func TestConsumerAtTheEndPollsOnceForABatch(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		l, k := newTimeline(s), c.NewConsumer(spec)
		for i := range uint64(100) {
			l.send(1)
			wantUpTo(t, k, i)
		}
		if l.polls > 101 {
			t.Errorf("%d polls for 100 batches", l.polls)
		}
	})
}

func TestIdleConsumerFetchesNothing(t *testing.T) {
	eachConsumer(t, "", func(t *testing.T, l *timeline, k anyConsumer) {
		l.send(2)
		wantUpTo(t, k, 1)
		wantToWait(t, k)
		if l.served != 2 {
			t.Errorf("%d messages were served, there are 2", l.served)
		}
	})
}

func TestPurgeJustBeforeAStoreSkipsNothing(t *testing.T) {
	for _, n := range []int{2, 9} { // up to the old place, and beyond it
		eachConsumer(t, fmt.Sprint(n), func(t *testing.T, l *timeline, k anyConsumer) {
			l.send(2)
			wantUpTo(t, k, 1)
			l.beforeStore = func() { l.refill(n) }
			wantUpTo(t, k, 1)
			if l.next != 0 {
				t.Errorf("offset %d is stored", l.next-1)
			}
		})
	}
}

func TestCommitLeavesNoOldOffset(t *testing.T) {
	for _, pause := range []time.Duration{0, time.Second} {
		eachConsumer(t, pause.String(), func(t *testing.T, l *timeline, k anyConsumer) {
			l.send(2)
			wantUpTo(t, k, 1)
			l.refill(9)
			if time.Sleep(pause); pause > 0 {
				l.beforeStore = func() { t.Error("a store without a check before it") }
			}
			if err := k.Commit(t.Context()); err != nil || l.next != 0 {
				t.Errorf("the next process begins at %d, %v", l.next, err)
			}
		})
	}
}

func TestRunChecksItsLastStore(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		l, each, stop := newTimeline(s), spec, errors.New("stop")
		each.Commit = CommitEach
		l.send(2)
		l.beforeStore = func() { l.refill(9) }
		err := c.NewConsumer(each).Run(t.Context(), func(_ context.Context, m galgo.Message) error { return []error{nil, stop}[m.Offset] })
		if !errors.Is(err, stop) || l.next != 0 {
			t.Errorf("the next process begins at %d, %v", l.next, err)
		}
	})
}

func TestConsumerWaitsForItsStart(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		l, later := newTimeline(s), spec
		later.Start = galgo.FromOffset(5)
		k := c.NewConsumer(later)
		l.send(1)
		wantToWait(t, k)
		l.send(5)
		wantUpTo(t, k, 5)
	})
}

func TestConsumerOfADeletedTopic(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		l, k := newTimeline(s), c.NewConsumer(spec)
		l.send(1)
		wantUpTo(t, k, 0)
		s.Script(wire.CommandPollMessages, clienttest.Deny(galgo.CodeTopicIDNotFound))
		if _, err := k.Next(t.Context()); !errors.Is(err, ErrPartitionChanged) || !refused(err, galgo.CodeTopicIDNotFound) {
			t.Error(err)
		}
	})
}

func TestNoAutoCommittedBatchIsDroppedWhenItsCheckFails(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		l, spec, polls := newTimeline(s), groupSpec, 0
		beginsAt := func(first uint64) clienttest.Answer {
			return clienttest.OK(wire.AppendLocations(nil, []wire.Location{{First: first, Lost: first}}))
		}
		s.Script(wire.CommandLocate, beginsAt(0), beginsAt(1), clienttest.Deny(galgo.CodeUnauthorized))
		s.Handle(wire.CommandGetConsumerOffset, func(*clienttest.Request) clienttest.Answer { return clienttest.OK(nil) })
		s.Handle(wire.CommandPollMessages, func(r *clienttest.Request) clienttest.Answer {
			polls++
			if polls == 1 {
				l.next = 2 // That is later than the report has said.
				return clienttest.Deny(galgo.CodeInvalidOffset)
			}
			answer := l.poll(r)
			l.next = 4
			return answer
		})
		spec.Commit, spec.OnLost = CommitOnPoll, func(*LostError) {}
		k := c.NewGroupConsumer(spec)
		l.send(6)
		_, err := nextInAMinute(t, k)
		if !refused(err, galgo.CodeUnauthorized) {
			t.Fatalf("error %v, want that of the check", err)
		}
		wantUpTo(t, k, 2)
	})
}

// A poll may pass where a commit does not, as at a node of the previous release.
func TestAPurgeThatOnlyACommitMeetsIsFollowed(t *testing.T) {
	for kind, consumer := range map[string]func(*Client) anyConsumer{
		"single": func(c *Client) anyConsumer { return c.NewConsumer(spec) },
		"group":  func(c *Client) anyConsumer { return c.NewGroupConsumer(groupSpec) },
	} {
		bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
			l, k, incarnation := newTimeline(s), consumer(c), uint64(1)
			s.Handle(wire.CommandLocate, func(*clienttest.Request) clienttest.Answer {
				return clienttest.OK(wire.AppendLocations(nil, []wire.Location{{Incarnation: incarnation}}))
			})
			s.Handle(wire.CommandStoreConsumerOffset, func(r *clienttest.Request) clienttest.Answer {
				if r.Context.Incarnation != incarnation {
					return clienttest.Deny(galgo.CodeHistoryUnavailable)
				}
				o, _ := wire.DecodeStoreOffsetRequest(r.Body)
				l.next = o.Offset + 1
				return clienttest.OK(nil)
			})
			l.send(2)
			wantUpTo(t, k, 1)
			incarnation++
			l.refill(6)
			for _, last := range []uint64{1, 3, 5} {
				wantUpTo(t, k, last)
			}
			if l.next != 4 {
				t.Errorf("%s: the stored offset leads to %d, want 4", kind, l.next)
			}
		})
	}
}
