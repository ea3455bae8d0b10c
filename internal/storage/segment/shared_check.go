package segment

import (
	"sync/atomic"
	"time"

	"github.com/zeebo/xxh3"

	"galgo/internal/message/batch"
)

const (
	// sharedCheckTime is how long one reader's check of a batch in memory holds for other readers. Verified bytes often wait
	// longer than that for a client to take them.
	sharedCheckTime = 100 * time.Millisecond
	// sharedCheckMin is the size, in bytes, below which a check costs too little to be shared.
	sharedCheckMin = 4 << 10
)

// sharedCheck lets the readers at the end of a partition verify a batch once. It belongs to the batch in the tail and holds
// no messages, so it has no part in deciding who gets which of them.
type sharedCheck struct {
	passedAt atomic.Int64  // µs
	header   atomic.Uint64 // hash of the batch's header at that time
	memo     atomic.Uint64 // see Reply.Memos
}

// prepareCheck runs on the store's goroutine, before a plan copies r.
func (r *tailRun) prepareCheck() {
	if r.check == nil && !r.several && len(r.body) >= sharedCheckMin {
		r.check = new(sharedCheck)
	}
}

// sharesCheck is true only for a batch that is returned as it is. Decoding one costs far more than its check, and trusts its layout.
func (p *Plan) sharesCheck(r *tailRun) bool {
	return r.check != nil && !p.Now.IsZero() && batch.Batch(r.body).IsCompressed() && p.passesThrough(r.body)
}

// intactAt verifies the batch unless it has passed at about that time. Concurrent readers may have read the clock in any order.
// Each verifies the header, because it acts on that. Without a memo the reader computes a checksum, which must not be of
// bytes that it has not verified.
func (r *tailRun) intactAt(now time.Time) bool {
	header := xxh3.Hash(r.body[:batch.CompressedHeaderSize])
	if r.check.memo.Load() != 0 && now.Sub(time.UnixMicro(r.check.passedAt.Load())).Abs() < sharedCheckTime && header == r.check.header.Load() {
		return true
	}
	if r.changed() {
		return false
	}
	r.check.memo.Store(0) // It could become corrupt as well.
	r.check.header.Store(header)
	r.check.passedAt.Store(now.UnixMicro())
	return true
}

// setMemo sets the memo of a chunk after those that have one.
func (r *Reply) setMemo(chunk int, memo *atomic.Uint64) {
	for len(r.Memos) < chunk {
		r.Memos = append(r.Memos, nil)
	}
	r.Memos = append(r.Memos, memo)
}
