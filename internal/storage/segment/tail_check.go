package segment

import (
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/zeebo/xxh3"

	"galgo/internal/message/batch"
)

// A batch may stay in memory for days, long enough for a bit to flip. Readers and write jobs
// therefore verify it, on their own goroutines, and set Store.suspect on a mismatch. The shard then
// calls CheckTail.

// ErrTailCorrupt means that a job wrote nothing, because one of its batches is corrupt in memory.
var ErrTailCorrupt = errors.New("segment: a batch is corrupt in memory, and will be reloaded from the write-ahead log")

// changed reports whether a run no longer matches the hash in its prepare. One hash over all bytes is faster than the
// checksums of batches and messages, which must do for a run that is an arbitrary part of its operation.
func (r *tailRun) changed() bool {
	summed := r.sum != [16]byte{}
	switch {
	case summed && r.several:
		return r.sum != xxh3.Hash128(r.body[:r.opSize]).Bytes()
	case summed && r.opSize <= len(r.body):
		return r.sum != xxh3.Hash128(r.body).Bytes()
	}
	return r.opSize > 0 && !areValid(r.body)
}

func areValid(batches []byte) bool {
	for len(batches) > 0 {
		b, rest, err := batch.Split(batches)
		if err != nil || b.ValidateStored() != nil {
			return false
		}
		batches = rest
	}
	return true
}

// unwrittenFrom yields the batches of a span that are only in memory, from the one at a position on, with their positions.
// It ends with nil in the place of a corrupt one.
func (s *span) unwrittenFrom(from uint64) iter.Seq2[uint64, batch.Batch] {
	return func(yield func(uint64, batch.Batch) bool) {
		for _, r := range s.unwritten {
			if r.pos+uint64(len(r.body)) <= from {
				continue
			}
			if !areValid(r.body) {
				yield(max(from, r.pos), nil)
				return
			}
			pos := r.pos
			for b := range batch.All(r.body) {
				if pos >= from && !yield(pos, b) {
					return
				}
				pos += uint64(len(b))
			}
		}
	}
}

// verify checks the batches that the job is about to write.
func (j *WriteJob) verify() error {
	for i := range j.unverified {
		if r := &j.unverified[i]; r.changed() {
			j.suspect.Store(true)
			return fmt.Errorf("%w: group %d, op %d", ErrTailCorrupt, j.cfg.Group, r.op)
		}
	}
	return nil
}

// partialVerifyRatio: if a batch has at least this many times the messages that a poll wants, only
// the polled messages are verified.
const partialVerifyRatio = 8

// intact reports whether the part of a run that the plan may return is free of
// corruption.
func (p *Plan) intact(r *tailRun) bool {
	if p.sharesCheck(r) {
		return r.intactAt(p.Now)
	}
	if !r.several && p.count <= r.count/partialVerifyRatio && !batch.Batch(r.body).IsCompressed() && p.want == (target{value: p.want.value}) { // by offset
		from := uint32(max(p.want.value, r.base) - r.base)
		if batch.Batch(r.body).ValidatePart(from, from+p.count) == nil {
			return true
		}
	}
	return !r.changed()
}

// CheckTail looks for corrupt batches in memory, if a reader or a job has reported one. It evicts
// the corrupt batches that are already written, and returns their number. For the others it returns
// their ops, which are above the checkpoint: the caller reads them from the write-ahead log and
// calls Refresh.
func (st *Store) CheckTail() (dropped int, ops []uint64) {
	if !st.suspect.Load() {
		return 0, nil
	}
	st.suspect.Store(false)
	for _, t := range [...]*tail{&st.tail, &st.rewriter.tail} {
		for i, r := range t.live() {
			switch {
			case !r.changed():
			case t.first+uint64(i) < t.written:
				dropped++
			case r.isGap():
				t.live()[i].body = batch.NewGap(uint64(st.cfg.Partition), r.base, r.count, r.time)
			default:
				ops = append(ops, r.op)
			}
		}
	}
	if dropped > 0 {
		st.Evict(0)
	}
	return dropped, slices.Compact(ops)
}

// Refresh replaces the batches of an op in memory with the copy that the caller has read from the write-ahead log.
func (st *Store) Refresh(b Batch) {
	for _, t := range [...]*tail{&st.tail, &st.rewriter.tail} {
		live := t.live()
		i := slices.IndexFunc(live, func(r tailRun) bool { return r.op == b.Op })
		rest := b.Body
		for first := range batch.All(b.Body) { // The first batches of the op may have left the tail.
			if i >= 0 && i < len(live) && live[i].base == first.BaseOffset() {
				// The log has verified these bytes, and no other copy could be better.
				body := rest[:len(live[i].body)]
				live[i].body, live[i].sum, live[i].opSize, live[i].check = body, xxh3.Hash128(body).Bytes(), len(body), nil
				i++
			}
			rest = rest[len(first):]
		}
	}
}

// CorruptBatch flips a bit of a batch in memory, for the simulator. It returns false if the tail is
// empty. Both arguments wrap around.
func (st *Store) CorruptBatch(which, bit int) bool {
	t := &st.tail
	if st.rewriter.tail.len() > 0 {
		t = &st.rewriter.tail
	}
	if t.len() == 0 {
		return false
	}
	r := &t.live()[which%t.len()]
	r.body = slices.Clone(r.body[:cap(r.body)])[:len(r.body)] // the simulated client may still hold the original
	r.body[bit/8%len(r.body)] ^= 1 << (bit % 8)
	return true
}
