package compaction

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
)

// keyHash stands for a key. Keys are never compared, so a collision would delete a message. Among a billion keys, its
// probability in a pass is below 1e-11. The hash is salted for each pass, so a producer cannot aim at the key of another.
type keyHash struct {
	slot uint64
	part uint32 // selects the part of a spill
}

// entry is the hash of a key, and the number of the newest known message with that key.
type entry struct {
	slot uint64
	part uint32
	next uint32 // the number plus 1; 0 marks a free slot
}

const entrySize = 16

// hasher hashes keys.
type hasher struct{ salted []byte }

const saltSize = 16

func (h *hasher) sum(key []byte) keyHash {
	h.salted = append(h.salted[:saltSize], key...)
	sum := sha256.Sum256(h.salted)
	return keyHash{binary.LittleEndian.Uint64(sum[:]), binary.LittleEndian.Uint32(sum[8:])}
}

// keyTable is a hash table of entries with linear probing. It starts small, and grows up to a number of slots.
type keyTable struct {
	slots    []entry
	used     int
	slotsMax int

	clean       uint32 // the messages below this number supersede none
	superseding bitmap // unless nil, it gets the newest message of each key that has several
}

const (
	initialSlots = 1 << 12
	growth       = 8 // The old slots are a small addition to the limit while the table grows.
)

func newKeyTable(memory int) keyTable {
	most := max(memory/entrySize, 8)
	size := most
	for size > initialSlots {
		size /= growth
	}
	return keyTable{slots: make([]entry, size), slotsMax: most}
}

// capacityOf returns the number of entries that fit into some slots without long probes.
func capacityOf(slots int) int { return slots / 4 * 3 }

// full reports whether the table cannot take another key.
func (t *keyTable) full() bool { return t.used >= capacityOf(t.slotsMax) }

// find returns the slot of a hash, which is free if the table lacks it.
func (t *keyTable) find(h keyHash) *entry {
	at, _ := bits.Mul64(h.slot, uint64(len(t.slots)))
	for {
		if e := &t.slots[at]; e.next == 0 || e.slot == h.slot && e.part == h.part {
			return e
		}
		if at++; at == uint64(len(t.slots)) {
			at = 0
		}
	}
}

// put adds a message to a table that is not full. If it has another with the same key, the older one is added to obsolete.
func (t *keyTable) put(e entry, obsolete bitmap) {
	switch slot := t.find(keyHash{e.slot, e.part}); {
	case slot.next != 0:
		older, newer := min(slot.next, e.next)-1, max(slot.next, e.next)-1
		if slot.next = newer + 1; newer >= t.clean {
			obsolete.add(older)
		}
		if t.superseding != nil {
			t.superseding.remove(older)
			t.superseding.add(newer)
		}
	default:
		*slot, t.used = e, t.used+1
		if t.used >= capacityOf(len(t.slots)) && len(t.slots) < t.slotsMax {
			t.grow()
		}
	}
}

func (t *keyTable) grow() {
	old, size := t.slots, len(t.slots)*growth
	if size > t.slotsMax/2 {
		size = t.slotsMax
	}
	t.slots = make([]entry, size)
	for _, e := range old {
		if e.next != 0 {
			*t.find(keyHash{e.slot, e.part}) = e
		}
	}
}

func (t *keyTable) clear() {
	clear(t.slots)
	t.used = 0
}
