package compaction

import (
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/storage/segment"
)

// pinWindow looks up pins. It unpacks those of pinWindowSize offsets at a time.
type pinWindow struct {
	pins   *queue.Pins // may be nil
	from   uint64
	pinned []bool
}

const pinWindowSize = 4096

func (w *pinWindow) has(offset uint64) bool {
	if w.pins == nil {
		return false
	}
	if offset-w.from >= uint64(len(w.pinned)) {
		if w.from = offset; w.pinned == nil {
			w.pinned = make([]bool, pinWindowSize)
		}
		w.pins.Mark(w.pinned, offset)
	}
	return w.pinned[offset-w.from]
}

// hasAnyOf takes a record that is no block.
func (w *pinWindow) hasAnyOf(b batch.Batch) bool {
	for i := uint32(0); w.pins != nil && i < b.MessageCount(); i++ {
		if w.has(b.BaseOffset() + uint64(i)) {
			return true
		}
	}
	return false
}

// keyFilter is a set of hashes that may have some which were never added.
type keyFilter bitmap

// newKeyFilter returns a filter for the keys that a pass of thinning keeps.
func newKeyFilter(work *partition.Cleaning, memory int) keyFilter {
	const bitsPerKey, bitsMin = 1 << 10, 1 << 24
	_, keys := work.Pins.Pinned(0, queue.End)
	return keyFilter(newBitmap(uint32(min(bitsMin+keys*bitsPerKey, 8*uint64(memory), 1<<31))))
}

func (f keyFilter) bit(h keyHash) uint32 { return uint32(h.slot % (64 * uint64(len(f)))) }

// thin marks a message unless it must outlast its retention. In a compacted topic, that includes the successors of all that do:
// readers would otherwise take an old value for the current one.
func (m *Marker) thin(key []byte, offset uint64, number uint32, dirty bool) {
	stays := !dirty || m.pins.has(offset) || offset == m.work.Newest
	if m.work.KeepsKeys && key != nil {
		keys, bit := bitmap(m.keptKeys), m.keptKeys.bit(m.hasher.sum(key))
		if stays = stays || keys.has(bit); stays {
			keys.add(bit)
		}
	}
	if !stays {
		m.obsolete.add(number)
	}
}

// spare unmarks the pinned messages, and the expired tombstones that still follow a message of their key.
func (m *Marker) spare() {
	pinned, needed := m.obsolete.subtract(m.pinned), m.obsolete.subtract(m.superseding)
	m.Tombstones = m.Tombstones || pinned || needed
}

// Leave records that obsolete messages stay between two offsets, which a later pass must look at.
func (m *Marker) Leave(from, to uint64) {
	m.Tombstones = true
	if within := m.work.Aborted.Within(from, to); len(within) > 0 {
		r := segment.Range{From: within[0].From, To: within[len(within)-1].To}
		if n := len(m.keptAborted); n == 0 || m.keptAborted[n-1] != r {
			m.keptAborted = append(m.keptAborted, r)
		}
	}
}

// AbortedRemoved returns the operation that makes the partition forget the aborted messages that the pass has removed.
func (m *Marker) AbortedRemoved() partition.AbortedRemoved { return m.work.Removed(m.keptAborted) }

// FoundSuperseded reports whether a review has found several messages of a key.
func (m *Marker) FoundSuperseded() bool {
	return m.superseding != nil && m.superseding.count(0, uint32(m.work.Messages())) > 0
}
