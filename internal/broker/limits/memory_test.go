package limits

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/sys/clock"
)

const poolSize = 320 << 20

func withPool(t *testing.T, test func(*testing.T, *MemoryPool)) {
	synctest.Test(t, func(t *testing.T) {
		test(t, New(slog.New(slog.DiscardHandler), clock.System{}).NewMemoryPool("test", poolSize))
	})
}

// waitFor acquires and releases n bytes, and returns how long that took.
func waitFor(t *testing.T, p *MemoryPool, n int64) time.Duration {
	start := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := p.Acquire(ctx, n); err != nil {
		t.Fatalf("acquiring %d bytes: %v", n, err)
	}
	p.Release(n)
	return time.Since(start)
}

// crowd starts clients that each acquire n bytes again and again, and keep them during use.
func crowd(t *testing.T, p *MemoryPool, clients int, n int64, use func(context.Context)) {
	for range clients {
		go func() {
			for p.Acquire(t.Context(), n) == nil {
				if used := p.Usage().Used; used > poolSize {
					t.Errorf("%d bytes are in use", used)
				}
				use(t.Context())
				p.Release(n)
			}
		}()
	}
	synctest.Wait()
}

// trickle is a client that sends a piece at each interval, and never finishes.
func trickle(p *MemoryPool, n int64, interval time.Duration) func(context.Context) {
	return func(ctx context.Context) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		transfer := p.NewTransfer("", cancel)
		transfer.Begin(n, 0)
		defer transfer.End(n)
		for clock.Sleep(ctx, clock.System{}, interval) {
			transfer.Moved(transferPiece)
		}
	}
}

func TestSmallRequestsPassLargeOnes(t *testing.T) {
	withPool(t, func(t *testing.T, p *MemoryPool) {
		crowd(t, p, 100, 40<<20, trickle(p, 40<<20, 100*time.Millisecond))
		for i := range 200 { // enough for the large ones to come to the head of the queue
			if waited := waitFor(t, p, 16<<20); waited > drainTimeout+2*pressureInterval {
				t.Fatalf("request %d waited for %v", i, waited)
			}
		}
		if limits := p.limits.Read(); len(limits) > 0 {
			t.Errorf("clients that make progress were disconnected: %v", limits)
		}
	})
}

func TestLargeRequestIsNotStarved(t *testing.T) {
	withPool(t, func(t *testing.T, p *MemoryPool) {
		for i := range 10 {
			crowd(t, p, 40, 1<<20, func(ctx context.Context) { clock.Sleep(ctx, clock.System{}, time.Duration(40+i)*time.Millisecond) })
		}
		waitFor(t, p, 64<<20)
	})
}

func TestStalledClientsAreDisconnectedOnlyForOthers(t *testing.T) {
	withPool(t, func(t *testing.T, p *MemoryPool) {
		crowd(t, p, 7, 40<<20, trickle(p, 40<<20, time.Second))
		time.Sleep(20 * time.Second)
		if waited, limits := waitFor(t, p, 1<<20), p.limits.Read(); waited > 0 || len(limits) > 0 {
			t.Fatalf("waited for %v, with the refusals %v", waited, limits)
		}
		if waited := waitFor(t, p, 40<<20); waited > stallGrace {
			t.Errorf("waited for %v", waited)
		}
		synctest.Wait() // The refusal is counted after the disconnection that has freed the memory.
		if limits, waits := p.limits.Read(), p.limits.Waits(); len(limits) != 1 || len(waits) != 1 {
			t.Errorf("refusals %v and waits %v, want one of each", limits, waits)
		}
	})
}

func TestResponsesShrinkBeforeAnybodyWaits(t *testing.T) {
	withPool(t, func(t *testing.T, p *MemoryPool) {
		if charge, _, _ := p.AcquireResponse(t.Context(), 100, 64<<20, func() {}); charge != 64<<20 {
			t.Errorf("the first response has %d bytes", charge)
		}
		for range 200 {
			p.AcquireResponse(t.Context(), 100, 64<<20, func() {})
		}
		if _, room, _ := p.AcquireResponse(t.Context(), 1<<20, 64<<20, func() {}); room != 1<<20 || p.Usage().Waits > 0 {
			t.Errorf("the last response has room for %d bytes, want its one message; %+v", room, p.Usage())
		}
	})
}
