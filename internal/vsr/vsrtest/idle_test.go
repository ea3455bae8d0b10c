package vsrtest

import (
	"fmt"
	"strings"
	"testing"

	"galgo/internal/testutil/testenv"
)

// A group that skips idle ticks does the same at the same ticks as one that is kept awake, and its replicas
// report the same state of themselves.
//
// It fails without any of these:
//   - a replica that installs, repairs or takes a checkpoint is not idle
//   - a primary that has something to send, or may soon hear no quorum, is not idle
//   - an idle period ends with the next heartbeat or the election timeout
//   - an input ends an idle period
func TestSkippingIdleTicksChangesNothing(t *testing.T) {
	testenv.Long(t)
	for seed := range uint64(80) {
		dozing, awake := newSchedule(seed), newSchedule(seed)
		awake.cluster.wakeful = true
		for _, s := range []*schedule{dozing, awake} {
			s.cluster.quiet = false
		}
		for n := range 1000 {
			for _, s := range []*schedule{dozing, awake} {
				s.step(s.draw())
				if n%50 == 0 {
					s.idle()
				}
			}
			if got, want := dozing.changes(), awake.changes(); got != want {
				t.Fatalf("seed %d, step %d: without dozing and with it\n%s", seed, n, difference(want, got))
			}
		}
	}
}

// idle lets time pass without new work, so that the cores become idle.
func (s *schedule) idle() {
	for range s.rng.IntN(60) {
		for i := range s.cluster.replicas {
			s.cluster.tick(uint8(i))
		}
		s.calm()
	}
}

// changes returns the events since the last call, and what each replica reports of itself.
func (s *schedule) changes() string {
	var b strings.Builder
	b.WriteString(s.tail(len(s.trace) + len(s.cluster.events)))
	s.trace = s.trace[:0]
	for _, r := range s.cluster.replicas {
		if c := r.core; c != nil {
			fmt.Fprintf(&b, "\n%d: %v %v, primary %v, hears %v, current %v, since %d, caught up", r.id, c.Status(), c.View(), c.IsPrimary(), c.Hears(), c.Current(), c.ViewAge())
			for i := range s.cluster.replicas {
				fmt.Fprint(&b, " ", c.CaughtUp(uint8(i)))
			}
		}
	}
	return b.String()
}
