package broker

import (
	"context"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	// readersShare is the part of the byte budget that all Readers together may hold, so that those whose clients do not read
	// leave room for producers.
	readersShare = 4
	// searchRest is how many times as long as it has worked a search rests: all together take a quarter of one core.
	searchRest    = 3
	searchRestMax = time.Second
)

// Readers bounds what the Readers of a node take together.
type Readers struct {
	broker   *Broker
	share    *semaphore.Weighted
	shareMax int64

	turn   *semaphore.Weighted // one search works at a time
	rested time.Time           // when the next one may; belongs to the holder of the turn
}

// NewReaders is called once for a node.
func (b *Broker) NewReaders() *Readers {
	share := b.options.ByteBudget / readersShare
	return &Readers{broker: b, share: semaphore.NewWeighted(share), shareMax: share, turn: semaphore.NewWeighted(1)}
}

// acquire takes n bytes, at most the whole share.
func (rs *Readers) acquire(ctx context.Context, n int64) (charge int64, ok bool) {
	n = min(n, rs.shareMax)
	if rs.share.Acquire(ctx, n) != nil {
		return 0, false
	}
	if rs.broker.budget.Acquire(ctx, n) != nil {
		rs.share.Release(n)
		return 0, false
	}
	return n, true
}

func (rs *Readers) release(charge int64) {
	rs.broker.budget.Release(charge)
	rs.share.Release(charge)
}

// paced runs a round of a search in its turn, unless ctx ends first.
func (rs *Readers) paced(ctx context.Context, round func()) {
	if rs.turn.Acquire(ctx, 1) != nil {
		return
	}
	defer rs.turn.Release(1)
	if !sleep(ctx, time.Until(rs.rested)) {
		return
	}
	begun := time.Now()
	round()
	rs.rested = time.Now().Add(min(searchRest*time.Since(begun), searchRestMax))
}
