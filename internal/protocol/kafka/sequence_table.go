package kafka

import "galgo/internal/partition"

// sequenceTable maps random keys other than 0 to sequences, with linear probing. Each batch adds an entry and removes it again,
// for which Go's map takes five times as long, because it hashes the key for each access.
type sequenceTable struct {
	slots []batchTicket // a power of two; at most half are used
	count int
}

// sequenceSlotsMin is the size at which a table begins, and to which it returns when it is empty and larger than sequenceSlotsKept.
const (
	sequenceSlotsMin  = 8
	sequenceSlotsKept = 256
)

// find returns the index of the slot with a key, or else of the free one for it.
func (t *sequenceTable) find(key uint64) int {
	mask := len(t.slots) - 1
	i := int(key) & mask
	for t.slots[i].key != key && t.slots[i].key != 0 {
		i = (i + 1) & mask
	}
	return i
}

// swap stores an entry, and returns the sequence that its key had.
func (t *sequenceTable) swap(entry batchTicket) (last partition.Sequence, found bool) {
	if 2*t.count >= len(t.slots) {
		t.grow()
	}
	slot := &t.slots[t.find(entry.key)]
	last, found = slot.sequence, slot.key != 0
	if !found {
		t.count++
	}
	*slot = entry
	return last, found
}

func (t *sequenceTable) grow() {
	old := t.slots
	t.slots = make([]batchTicket, max(2*len(old), sequenceSlotsMin))
	for _, entry := range old {
		if entry.key != 0 {
			t.slots[t.find(entry.key)] = entry
		}
	}
}

// remove removes an entry, unless its key has another sequence by now.
func (t *sequenceTable) remove(entry batchTicket) {
	if t.count == 0 {
		return
	}
	free, mask := t.find(entry.key), len(t.slots)-1
	if t.slots[free] != entry {
		return
	}
	// The entries that were placed after it move up, or find would stop before them.
	for i := (free + 1) & mask; t.slots[i].key != 0; i = (i + 1) & mask {
		if (i-int(t.slots[i].key))&mask >= (i-free)&mask {
			t.slots[free], free = t.slots[i], i
		}
	}
	t.slots[free] = batchTicket{}
	t.count--
	if t.count == 0 && len(t.slots) > sequenceSlotsKept {
		t.slots = nil
	}
}
