package limits

import (
	"context"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/sys/buffer"
	"galgo/internal/sys/clock"
)

// alone is a size of which no two have a turn at once.
const alone = 3 << 10

func withTurns(t *testing.T, test func(*testing.T, *MemoryPool)) {
	synctest.Test(t, func(t *testing.T) {
		buffer.SetOversize(1 << 10)
		defer buffer.SetOversize(0)
		test(t, New(slog.New(slog.DiscardHandler), clock.System{}).NewMemoryPool("memory", 1<<20))
	})
}

// deliver waits for a turn, and reports whether a client that needs so long gets its batch. One that needs an hour reads nothing.
func deliver(p *MemoryPool, needs time.Duration) bool {
	batch := buffer.Admit(buffer.Serve, alone, time.Hour).Make()
	defer runtime.KeepAlive(batch)
	p.Adjust(p.Size())
	defer p.Release(p.Size())
	var aborted atomic.Bool
	d := p.Deliver(p, "client", alone, func() { aborted.Store(true) })
	for began := time.Now(); time.Since(began) < needs && !aborted.Load(); time.Sleep(100 * time.Millisecond) {
		if needs < time.Hour || time.Since(began) == 0 {
			d.Moved()
		}
	}
	return !d.End()
}

func TestSlowReaderAloneGetsItsBatch(t *testing.T) {
	withTurns(t, func(t *testing.T, p *MemoryPool) {
		if !deliver(p, 10*time.Minute) {
			t.Error("the response is aborted for nobody")
		}
	})
}

func TestSlowReaderGivesWayEachTime(t *testing.T) {
	for name, c := range map[string]struct {
		needs time.Duration
		other func(*MemoryPool)
	}{
		"to replication":              {time.Minute, func(*MemoryPool) { buffer.Admit(buffer.Follow, alone, time.Hour).Bind(nil) }},
		"to a request for the pool":   {time.Hour, func(p *MemoryPool) { p.Acquire(context.Background(), 1); p.Release(1) }},
		"to any read, when it stalls": {time.Hour, func(*MemoryPool) { buffer.Admit(buffer.Serve, alone, time.Hour).Bind(nil) }},
	} {
		t.Run(name, func(t *testing.T) {
			withTurns(t, func(t *testing.T, p *MemoryPool) {
				for range 3 {
					var slow sync.WaitGroup
					slow.Go(func() { deliver(p, c.needs) })
					time.Sleep(time.Second)
					began := time.Now()
					c.other(p)
					if time.Since(began) > buffer.HoldTimeout {
						t.Errorf("the other has waited for %v", time.Since(began))
					}
					slow.Wait()
				}
			})
		})
	}
}

func TestFastReaderAndSlowReaderBothGetTheirBatches(t *testing.T) {
	for needs, gets := range map[time.Duration]bool{10 * time.Second: true, 10 * time.Minute: false} {
		withTurns(t, func(t *testing.T, p *MemoryPool) {
			got := false
			for attempt := 0; attempt < 8 && !got; attempt++ {
				var slow sync.WaitGroup
				slow.Go(func() { got = deliver(p, needs) })
				time.Sleep(time.Second)
				began := time.Now()
				deliver(p, 0)
				if time.Since(began) > min(buffer.HoldTimeout<<attempt, contestTimeoutMax) {
					t.Errorf("in attempt %d the fast reader has waited for %v", attempt, time.Since(began))
				}
				slow.Wait()
			}
			if got != gets {
				t.Errorf("a reader that needs %v gets its batch: %t, want %t", needs, got, gets)
			}
		})
	}
}

func TestSlowReadersDoNotAbortEachOtherForEver(t *testing.T) {
	withTurns(t, func(t *testing.T, p *MemoryPool) {
		var readers sync.WaitGroup
		for range 2 {
			readers.Go(func() {
				for range 5 {
					if deliver(p, 10*time.Second) {
						return
					}
					time.Sleep(time.Second)
				}
				t.Error("a reader never gets its batch")
			})
		}
		readers.Wait()
	})
}
