package sim

import (
	"context"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"galgo/internal/sys/clock"
)

// scheduler is a clock.Clock in virtual time. It runs code that is written for goroutines, such as
// the broker's, as coroutines: only one runs at a time, and only until it waits. So the order of
// their steps follows from the seed.
type scheduler struct {
	n   *node      // Its events are dropped if it has restarted, and delayed while it is paused.
	rng *rand.Rand // Draws the time until a task that is ready gets to run.

	tasks   []*task // In the order of their starts.
	running *task
	killed  bool
}

// task is a coroutine.
type task struct {
	resume func() (struct{}, bool)
	yield  func(struct{}) bool
	kill   func()
	wait   *wait // Nil unless the task is blocked.
}

// wait is one call of Wait.
type wait struct {
	signal, done <-chan struct{} // Either may be nil.
	received     bool
}

// over receives the signal if it has arrived, and reports whether the wait has ended.
func (w *wait) over() bool {
	w.received = w.signal != nil && receives(w.signal)
	return w.received || w.done != nil && receives(w.done)
}

func receives(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// killedTask is the value of the panic that unwinds a task whose process has ended.
type killedTask struct{}

// Now implements clock.Clock. Like the monotonic clock of a process, it ignores the faults of the
// wall clock.
func (s *scheduler) Now() time.Time { return time.UnixMicro(epoch + s.n.w.now) }

// Go implements clock.Clock.
func (s *scheduler) Go(f func()) {
	if s.killed {
		return
	}
	t := new(task)
	t.resume, t.kill = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			// The stack of a panic does not survive the switch to the world's goroutine.
			if r := recover(); r != nil && !s.killed {
				s.n.w.fail("panic", "%v\n%s", r, stack())
			}
		}()
		t.yield = yield
		f()
	})
	s.tasks = append(s.tasks, t)
	s.ready(t)
}

// ready schedules the next step of a task.
func (s *scheduler) ready(t *task) {
	t.wait = nil
	s.n.after(between(s.rng, 1, s.n.w.plan.nodes.turnMax), func() {
		s.running = t
		_, alive := t.resume()
		s.running = nil
		if !alive {
			s.tasks = slices.DeleteFunc(s.tasks, func(other *task) bool { return other == t })
		}
	})
}

// Wait implements clock.Clock. Only a task may call it.
func (s *scheduler) Wait(ctx context.Context, signal <-chan struct{}, deadline time.Time) bool {
	if s.killed {
		panic(killedTask{})
	}
	t, w := s.running, &wait{signal: signal, done: ctx.Done()}
	if w.over() {
		return w.received
	}
	if !deadline.IsZero() {
		s.n.after(micros(deadline.Sub(s.Now())), func() {
			if t.wait == w {
				s.ready(t)
			}
		})
	}
	t.wait = w
	if !t.yield(struct{}{}) {
		panic(killedTask{})
	}
	return w.received
}

// poll wakes the tasks whose signals have arrived. Channels have no callback, so the world calls it
// after each event.
func (s *scheduler) poll() {
	for _, t := range s.tasks {
		if t.wait != nil && t.wait.over() {
			s.ready(t)
		}
	}
}

// kill unwinds all tasks, so that their goroutines end.
func (s *scheduler) kill() {
	s.killed = true
	for _, t := range s.tasks {
		t.kill()
	}
	s.tasks = nil
}

// AfterFunc implements clock.Clock.
func (s *scheduler) AfterFunc(d time.Duration, f func()) clock.Timer {
	t := &timer{s: s, f: f}
	t.Reset(d)
	return t
}

// timer is a clock.Timer. An event cannot leave the queue, so it checks that it is still the last
// one that its timer has scheduled.
type timer struct {
	s      *scheduler
	f      func()
	resets int
	armed  bool
}

func (t *timer) Stop() bool {
	armed := t.armed
	t.armed = false
	return armed
}

func (t *timer) Reset(d time.Duration) bool {
	armed := t.armed
	t.armed = true
	t.resets++
	reset := t.resets
	t.s.n.after(micros(d), func() {
		if t.resets == reset && t.Stop() {
			t.f()
		}
	})
	return armed
}

// micros rounds up, so that no timer fires early.
func micros(d time.Duration) int64 { return (d + time.Microsecond - 1).Microseconds() }
