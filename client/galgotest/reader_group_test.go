package galgotest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"galgo"
	"galgo/client"
)

func TestGroupContinuesAtTheRefusedRecord(t *testing.T) {
	inShop(t, 4, func(s *shop) {
		s.node.CreateTopic("shop.returns", 4)
		c, ctx := s.client(client.WithMaxInFlight(1)), s.Context()
		topics, w := []string{orders, "shop.returns"}, client.NewWriter(c, client.WriterConfig{})
		for i := range 200 {
			s.must(w.Send(ctx, galgo.Record{Topic: topics[i%2], Key: fmt.Append(nil, i)}, nil))
		}
		s.must(w.Close(ctx))

		seen, refusal := map[string]bool{}, errors.New("refused")
		for _, want := range []error{refusal, nil} {
			cfg := client.ReaderConfig{Topics: topics, Group: "g", End: client.End()}
			r, err := client.NewReader(c, cfg)
			s.must(err)
			if _, err := client.NewReader(c, cfg); err == nil {
				s.Error("one client became two members of a group")
			}
			err = r.Run(ctx, func(_ context.Context, record *galgo.Record) error {
				if want != nil && len(seen) == 77 {
					return want
				}
				if seen[string(record.Key)] {
					s.Errorf("got %s twice", record.Key)
				}
				seen[string(record.Key)] = true
				return nil
			})
			if err != want {
				s.Fatalf("Run returned %v, want %v", err, want)
			}
			s.must(r.Close(ctx))
		}
		if len(seen) != 200 {
			s.Errorf("the group got %d records, want 200", len(seen))
		}
	})
}

func TestWhatAGroupCommits(t *testing.T) {
	inShop(t, 1, func(s *shop) {
		s.write(0, "a", "b", "c")
		ctx := s.Context()
		breakAtB := func(r *client.Reader, before func()) {
			for record, err := range r.Records(ctx) {
				if s.must(err); string(record.Value) == "b" {
					before()
					break
				}
			}
		}
		for name, c := range map[string]struct {
			manual bool
			read   func(*client.Reader)
			next   string
		}{
			"next":          {false, func(r *client.Reader) { s.want(r, "a", "b") }, "b"},
			"commit":        {false, func(r *client.Reader) { s.want(r, "a", "b"); s.must(r.Commit(ctx)) }, "c"},
			"break":         {false, func(r *client.Reader) { breakAtB(r, func() {}); s.must(r.Commit(ctx)) }, "b"},
			"break, next":   {false, func(r *client.Reader) { breakAtB(r, func() {}); s.want(r, "b", "c") }, "c"},
			"commit, break": {false, func(r *client.Reader) { breakAtB(r, func() { s.must(r.Commit(ctx)) }) }, "c"},
			"manual":        {true, func(r *client.Reader) { s.want(r, "a"); s.must(r.Commit(ctx)); s.want(r, "b", "c") }, "b"},
		} {
			r := s.reader(client.ReaderConfig{Group: name, ManualCommit: c.manual})
			c.read(r)
			s.must(r.Close(ctx))
			if record, err := s.reader(client.ReaderConfig{Group: name}).Next(ctx); err != nil || string(record.Value) != c.next {
				s.Errorf("%s: the next member read %s, want %q", name, describe(record, err), c.next)
			}
		}
	})
}

// ledger checks what the members of a group are told and get.
type ledger struct {
	*shop
	mu      sync.Mutex
	changed *sync.Cond
	owned   map[string][]uint32 // by member
	next    map[uint32]uint64   // by partition: the lowest offset that nobody has got
	got     int
	repeats int
}

func (l *ledger) update(change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
	l.changed.Broadcast()
}

func (l *ledger) await(holds func() bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for !holds() && !l.Failed() {
		l.changed.Wait()
	}
}

// awaitShares waits until each member has this number of partitions, and the group has got more records.
func (l *ledger) awaitShares(share int, members string) {
	l.await(func() bool {
		return !slices.ContainsFunc(strings.Fields(members), func(m string) bool { return len(l.owned[m]) != share })
	})
	var before int
	l.update(func() { before = l.got })
	l.await(func() bool { return l.got > before+50 })
}

// join runs a member until the function that it returns is called.
func (l *ledger) join(member string) (leave func()) {
	r := l.reader(client.ReaderConfig{
		Group: "g",
		OnAssigned: func(all []client.TopicPartition) {
			l.update(func() {
				for _, p := range all {
					l.owned[member] = append(l.owned[member], p.Partition)
				}
			})
		},
		OnRevoked: func(all []client.TopicPartition) {
			l.update(func() {
				l.owned[member] = slices.DeleteFunc(l.owned[member], func(id uint32) bool {
					return slices.Contains(all, client.TopicPartition{Topic: orders, Partition: id})
				})
			})
		},
	})
	ctx, stop := context.WithCancel(l.Context())
	var running sync.WaitGroup
	running.Go(func() {
		err := r.Run(ctx, func(_ context.Context, record *galgo.Record) error {
			l.update(func() { l.note(member, record) })
			return nil
		})
		if closed := r.Close(context.Background()); !errors.Is(err, context.Canceled) || closed != nil {
			l.update(func() { l.Errorf("%s ended with %v and %v", member, err, closed) })
		}
	})
	leave = func() { stop(); running.Wait() }
	l.Cleanup(leave)
	return leave
}

func (l *ledger) note(member string, r *galgo.Record) {
	switch next := l.next[r.Partition]; {
	case !slices.Contains(l.owned[member], r.Partition):
		l.Errorf("%s got a record of partition %d, and has %v", member, r.Partition, l.owned[member])
	case r.Offset > next:
		l.Errorf("%s has skipped from %d to %d in partition %d", member, next, r.Offset, r.Partition)
	case r.Offset < next:
		l.repeats++
	default:
		l.next[r.Partition]++
		l.got++
	}
}

func TestRebalancesSkipNothing(t *testing.T) {
	t.Parallel()
	l := &ledger{shop: newShop(t, 6), owned: map[string][]uint32{}, next: map[uint32]uint64{}}
	l.changed = sync.NewCond(&l.mu)
	ctx, stop := context.WithCancel(t.Context())
	sent, w := 0, client.NewWriter(l.admin, client.WriterConfig{Topic: orders})
	var writing sync.WaitGroup
	writing.Go(func() {
		for ; ctx.Err() == nil; sent++ {
			if err := w.Write(context.Background(), galgo.Record{Key: fmt.Append(nil, sent)}); err != nil {
				l.update(func() { t.Error(err) })
				return
			}
		}
	})
	leaveA := l.join("a")
	l.awaitShares(6, "a")
	leaveB := l.join("b")
	l.awaitShares(3, "a b")
	leaveC := l.join("c")
	l.awaitShares(2, "a b c")
	l.update(func() {
		if l.repeats > 0 {
			t.Errorf("%d records came twice, although members have only joined", l.repeats)
		}
	})
	leaveA()
	l.awaitShares(3, "b c")
	leaveC()
	l.awaitShares(6, "b")
	stop()
	writing.Wait()
	l.await(func() bool { return l.got == sent })
	leaveB()
	if left := slices.Concat(l.owned["a"], l.owned["b"], l.owned["c"]); len(left) > 0 {
		t.Errorf("the partitions %v were never revoked", left)
	}
}
