package audit

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/sys/clock"
)

func TestBacklogRunsEveryJobInOrder(t *testing.T) {
	for name, end := range map[string]func(*backlog){
		"after its delay": func(*backlog) { time.Sleep(backlogDelay); synctest.Wait() },
		"when flushed":    (*backlog).flush,
		"when full":       func(b *backlog) { b.add(backlogMax, backlogMax, func() {}) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := backlog{clock: clock.System{}}
				for range 2 {
					ran := make(chan int, 3)
					for i := range 3 {
						b.add(10, backlogMax, func() { ran <- i })
					}
					if len(ran) > 0 {
						t.Fatalf("the caller has run %d jobs", len(ran))
					}
					end(&b)
					close(ran)
					var order []int
					for i := range ran {
						order = append(order, i)
					}
					if !slices.Equal(order, []int{0, 1, 2}) {
						t.Fatalf("ran the jobs %v, want 0, 1 and 2", order)
					}
				}
			})
		})
	}
}
