package fetch

import (
	"sync"

	"galgo/internal/broker/limits"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
)

// Messages are the result of a poll. They hold memory of the node until Release is called.
type Messages struct {
	partition.Reply
	Partition uint32
	Earliest  uint64 // first retained offset of the partition; only ReadLog sets it
	Current   uint64 // offset of the last message of the partition; 0 if it is empty

	// Release frees the messages. It is a field, bound once for each pooled value, so that passing it on does not allocate.
	Release func()

	plan      partition.Plan
	loading   loading
	abandoned bool // the backend may still write the plan, so this value must not be reused
	kept      bool // see Keep
	pool      *limits.MemoryPool
	charge    int64
	copies    int64 // of each byte that the charge covers
}

var freeMessages sync.Pool

func newMessages(pool *limits.MemoryPool, charge int64) *Messages {
	m, ok := freeMessages.Get().(*Messages)
	if !ok {
		m = new(Messages)
		m.Release = m.release
	}
	m.pool, m.charge = pool, charge
	return m
}

// Generation returns the purge generation to which the offsets of the messages belong.
func (m *Messages) Generation() uint64 { return m.plan.Generation }

// Span returns the offsets that the partition had when the messages were read.
func (m *Messages) Span() Span {
	return Span{m.plan.Generation, m.plan.First, m.plan.End, m.plan.Beyond}
}

// Keep makes the bytes to which the caller refers stay valid after ReadLog has returned. The caller then calls Release.
// Keep drops the chunks and the plan, which may refer to far more memory than the caller accounts for.
func (m *Messages) Keep() {
	m.kept = true
	clear(m.Chunks)
	m.plan.Reset()
}

// DropBytes frees the memory of messages that have been copied elsewhere, and keeps what a commit needs to know of them. The caller
// still calls Release.
func (m *Messages) DropBytes() {
	bytes, count, first, last, span := m.Bytes, m.Count, m.First, m.Last, m.Span()
	m.Reset()
	m.plan.Reset()
	m.Bytes, m.Count, m.First, m.Last = bytes, count, first, last
	m.plan.Generation, m.plan.First, m.plan.End, m.plan.Beyond = span.Generation, span.First, span.End, span.Beyond
	m.setCharge(0)
}

func (m *Messages) release() {
	m.pool.Release(m.charge)
	if m.abandoned {
		return
	}
	m.Reset()
	m.plan.Reset()
	m.pool, m.charge, m.kept = nil, 0, false
	freeMessages.Put(m)
}

// setCharge corrects the memory reservation from the estimate to the real size. If the estimate was too low, the poll
// must not wait for the difference, because it holds memory that other requests may be waiting for.
func (m *Messages) setCharge(size int64) {
	m.pool.Adjust(size - m.charge)
	m.charge = size
}

// Reserve extends the reservation for messages that are about to be decompressed, if the pool has memory to spare. It never
// waits, and implements segment.Reserver.
func (m *Messages) Reserve(wanted int) int {
	if lacking := int64(wanted)*m.copies - m.charge; lacking > 0 {
		m.charge += m.pool.Extend(m.charge, lacking)
	}
	return int(m.charge / m.copies)
}

func (m *Messages) empty(partition uint32) {
	clear(m.Chunks)
	m.Chunks, m.Count, m.Bytes, m.Last = m.Chunks[:0], 0, 0, 0
	m.Partition, m.Current = partition, 0
}

// Batches yields the header and the frames of each batch. One that is passed through is whole, and has no frames.
func (m *Messages) Batches(yield func(b batch.Batch, frames []byte) bool) {
	for chunks := m.Chunks; len(chunks) > 0; {
		b, frames, rest := batch.CutChunks(chunks)
		if whole := batch.Batch(chunks[0]); whole.IsCompressed() {
			b, frames = whole, nil
		}
		if chunks = rest; !yield(b, frames) {
			return
		}
	}
}

// each visits the messages, which must be decompressed. Their offsets lack the Base of a Log.
func (m *Messages) each(visit func(offset uint64, header batch.Batch, f batch.Frame)) {
	for header, frames := range m.Batches {
		for it := batch.FramesIn(frames); it.Next(); {
			visit(header.BaseOffset()+uint64(it.Frame().OffsetDelta()), header, it.Frame())
		}
	}
}
