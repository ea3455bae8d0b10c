package resize

import (
	"context"
	"sync"
	"time"

	"galgo/internal/sys/clock"
)

// A pause after each run leaves the nodes time for other work. It is short, because a node waits for the list of the primary.
const (
	pauseFactor = 3
	pauseMax    = 500 * time.Millisecond
)

// sharedSurvey runs a survey for any number of callers, one run at a time. A survey makes every node visit all its replicas, so
// a client that asks in a loop, or on many connections, would otherwise slow down the whole cluster.
type sharedSurvey[T any] struct {
	clock  clock.Clock
	survey func(context.Context) T

	mu      sync.Mutex
	running bool
	next    *sharedRun[T] // nil while nobody waits for another run
}

type sharedRun[T any] struct {
	done   chan struct{}
	result T
}

// get returns the result of a run that has begun after the call, which the caller must not change. If ctx ends first, nobody
// waits for a response any more, and it returns the zero value.
func (s *sharedSurvey[T]) get(ctx context.Context) (result T) {
	s.mu.Lock()
	if s.next == nil {
		s.next = &sharedRun[T]{done: make(chan struct{})}
	}
	run, idle := s.next, !s.running
	s.running = true
	s.mu.Unlock()
	if idle {
		s.clock.Go(s.serve)
	}
	if s.clock.Wait(ctx, run.done, time.Time{}) {
		result = run.result
	}
	return result
}

func (s *sharedSurvey[T]) serve() {
	for run := s.take(); run != nil; run = s.take() {
		began := s.clock.Now()
		run.result = s.survey(context.Background())
		close(run.done)
		clock.Sleep(context.Background(), s.clock, min(pauseFactor*s.clock.Now().Sub(began), pauseMax))
	}
}

func (s *sharedSurvey[T]) take() (run *sharedRun[T]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	run, s.next, s.running = s.next, nil, s.next != nil
	return run
}
