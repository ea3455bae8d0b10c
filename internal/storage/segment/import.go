package segment

import (
	"fmt"

	"galgo/internal/message/batch"
)

// Importer fills a store with batches that another store has held, for a restore or a mirror, or with a gap. Unlike Append, it takes many batches
// in one operation, and the blocks of compaction. Its segments have edition 0 all the same, since they replace nothing.
type Importer struct{ *Store }

// SkipTo makes a store without segments start at an offset.
func (im Importer) SkipTo(offset uint64) {
	if im.Len() > 0 {
		panic(fmt.Sprintf("segment: group %d: cannot start at offset %d, because it has segments; this is a bug in galgo", im.cfg.Group, offset))
	}
	im.low, im.next = offset, offset
}

// Append adds the batches in the body of an operation. They must continue the store, as for Store.Append. No reader waits for
// them, so they are written at once, and then leave the memory.
func (im Importer) Append(op Batch) {
	im.append(op, false)
	im.tail.hideThrough(im.next-1, im.time)
	im.publish()
}

// AppendServed is like Append, but the batches are cached and written like those of Store.Append.
func (im Importer) AppendServed(op Batch) {
	im.append(op, true)
	im.Evict(im.cfg.TailBytes)
}

func (im Importer) append(op Batch, served bool) {
	st, direct := im.Store, op.Direct.Size > 0
	if direct {
		seg := st.active(st.next)
		seg.checkExtent(&op, seg.size)
	}
	first := st.next
	for b := range batch.All(op.Body) {
		r, _ := peekRecord(b)
		seg, pos := st.place(&r, b)
		st.tail.push(tailRun{
			op: op.Op, sum: op.Sum, opSize: len(op.Body), body: b, base: r.base, count: r.count, time: r.time, seg: seg, pos: pos, direct: direct,
			removed: r.count - b.Messages(), evictFirst: !served || r.base > first,
		})
	}
	st.markDirectWritten()
}

// Finish prepares the store for Store.Append, whose batches must be newer than time. It seals a segment with gaps.
func (im Importer) Finish(time uint64) {
	if s := im.segments.active(); s != nil && s.removed > 0 {
		im.Seal(s.base)
	}
	im.time = max(im.time, time)
}

// FinishCopy is Finish for a mirror, and seals any segment. That cuts off the direct writes of replaced imports, which Recover
// accepts only during an import. It also keeps all sends out of the file in which Recover accepts them; see mayBeUnlogged.
func (im Importer) FinishCopy(time uint64) {
	im.sealActive()
	im.Finish(time)
}
