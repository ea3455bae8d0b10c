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

// hold waits for a turn, and reports whether a client that needs so long gets its batch.
func hold(p *MemoryPool, needs time.Duration) bool {
	batch := buffer.Admit(buffer.Serve, alone, time.Hour).Make()
	defer runtime.KeepAlive(batch)
	p.Adjust(p.Size())
	defer p.Release(p.Size())
	var aborted atomic.Bool
	h := p.Hold(p, "client", alone, func() { aborted.Store(true) })
	for began := time.Now(); time.Since(began) < needs && !aborted.Load(); {
		time.Sleep(100 * time.Millisecond)
	}
	return !h.End()
}

func TestSlowReaderAloneGetsItsBatch(t *testing.T) {
	withTurns(t, func(t *testing.T, p *MemoryPool) {
		if !hold(p, 10*time.Minute) {
			t.Error("the response is aborted for nobody")
		}
	})
}

func TestOnlyASlowReaderGivesWay(t *testing.T) {
	for name, other := range map[string]func(*MemoryPool){
		"to replication":            func(*MemoryPool) { buffer.Admit(buffer.Follow, alone, time.Hour).Bind(nil) },
		"to a request for the pool": func(p *MemoryPool) { p.Acquire(context.Background(), 1); p.Release(1) },
		"to a read":                 func(*MemoryPool) { buffer.Admit(buffer.Serve, alone, time.Hour).Bind(nil) },
	} {
		t.Run(name, func(t *testing.T) {
			withTurns(t, func(t *testing.T, p *MemoryPool) {
				for _, needs := range []time.Duration{time.Minute, time.Minute, 2 * time.Second} {
					var reader sync.WaitGroup
					got := false
					reader.Go(func() { got = hold(p, needs) })
					time.Sleep(time.Second)
					began := time.Now()
					other(p)
					if time.Since(began) > buffer.HoldTimeout {
						t.Errorf("the other has waited for %v", time.Since(began))
					}
					reader.Wait()
					if got != (needs < buffer.HoldTimeout) {
						t.Errorf("a reader that needs %v gets its batch: %t", needs, got)
					}
				}
			})
		})
	}
}
