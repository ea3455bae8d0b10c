package limits

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPartsDrawFromOneBudget(t *testing.T) {
	withPool(t, func(t *testing.T, p *MemoryPool) {
		const piece = 1 << 20
		pools := []*MemoryPool{p.NewPart("first", poolSize/4), p.NewPart("second", poolSize/4), p}
		p.SetAside(func() int64 { return poolSize / 8 })
		for _, pool := range pools {
			for pool.TryAcquire(piece) {
			}
		}
		if used := p.BudgetUsage().Used; used > poolSize || used < poolSize-4*piece {
			t.Errorf("%d of %d bytes are in use", used, poolSize)
		}
	})
}

func TestAPartGoesOnInAFullBudget(t *testing.T) {
	withPool(t, func(t *testing.T, p *MemoryPool) {
		part := p.NewPart("part", poolSize/4)
		if !p.TryAcquire(poolSize) || !part.TryAcquire(1<<20) || !part.TryAcquire(1<<20) {
			t.Fatal("the holders of the pool would wait for the part for ever")
		}
		done := make(chan time.Duration)
		go func() { done <- waitFor(t, part, poolSize/8) }()
		synctest.Wait()
		p.Release(poolSize)
		if waited := <-done; waited > 0 || part.Usage().Waits != 1 {
			t.Errorf("waited for %v after the release; %+v", waited, part.Usage())
		}
	})
}

func TestStalledClientsGiveWayToAnotherPart(t *testing.T) {
	withPool(t, func(t *testing.T, p *MemoryPool) {
		part := p.NewPart("part", poolSize/4)
		part.Adjust(1)
		crowd(t, p, 7, 40<<20, trickle(p, 40<<20, time.Second))
		waitFor(t, part, 50<<20)
	})
}
