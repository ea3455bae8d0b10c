package partition

import (
	"encoding/binary"
	"hash/maphash"
	"math/bits"
	"slices"

	"galgo"
)

// producerEntries finds entries by their client, and keeps them in the order of their last use. The zero value is empty.
//
// A server has an entry for each producer in each partition, and pointers between them were half of the garbage collector's
// work. So they lie in one slice, and refer to each other by number. A pointer to one is valid until the next add or remove.
type producerEntries struct {
	all         []producerEntry
	slots       []entryNumber // a hash table with linear probing that is at most half full; none, or a power of two
	first, last entryNumber   // the oldest and the newest
}

// entryNumber is 1 more than an index of producerEntries.all, or 0 for none.
type entryNumber int32

// entryLinks is the place of an entry in producerEntries.
type entryLinks struct{ self, older, newer entryNumber }

const entrySlotsMin = 4

// hashSeed keeps clients from choosing ids that collide. As with a map, no result depends on it.
var hashSeed = [3]uint64{seedWord(), seedWord(), seedWord() | 1}

func seedWord() uint64 { return maphash.Comparable(maphash.MakeSeed(), 0) }

func (x *producerEntries) len() int { return len(x.all) }

// at returns nil for 0.
func (x *producerEntries) at(n entryNumber) *producerEntry {
	if n == 0 {
		return nil
	}
	return &x.all[n-1]
}

func (x *producerEntries) oldest() *producerEntry { return x.at(x.first) }
func (x *producerEntries) newest() *producerEntry { return x.at(x.last) }

// fromOldest yields the entries in order.
func (x *producerEntries) fromOldest(yield func(*producerEntry) bool) {
	for p := x.oldest(); p != nil && yield(p); p = x.at(p.newer) {
	}
}

func (x *producerEntries) fromNewest(yield func(*producerEntry) bool) {
	for p := x.newest(); p != nil && yield(p); p = x.at(p.older) {
	}
}

// slotOf returns the slot with the entry of a client, or else the free one for it.
func (x *producerEntries) slotOf(client *galgo.ClientID) int {
	high, low := bits.Mul64(binary.LittleEndian.Uint64(client[:8])^hashSeed[0], binary.LittleEndian.Uint64(client[8:])^hashSeed[1])
	high, low = bits.Mul64(high^low, hashSeed[2])
	mask := len(x.slots) - 1
	i := int(high^low) & mask
	for x.slots[i] != 0 && x.all[x.slots[i]-1].client != *client {
		i = (i + 1) & mask
	}
	return i
}

// get returns nil if the client has no entry.
func (x *producerEntries) get(client galgo.ClientID) *producerEntry {
	if len(x.all) == 0 {
		return nil
	}
	return x.at(x.slots[x.slotOf(&client)])
}

// add copies the entry of a client that has none, as the newest.
func (x *producerEntries) add(e *producerEntry) *producerEntry {
	if 2*len(x.all) >= len(x.slots) {
		x.rehash(max(4*len(x.slots), entrySlotsMin))
	}
	x.all = append(x.all, *e)
	p := &x.all[len(x.all)-1]
	p.self = entryNumber(len(x.all))
	x.slots[x.slotOf(&p.client)] = p.self
	x.link(p)
	return p
}

func (x *producerEntries) rehash(slots int) {
	x.slots = make([]entryNumber, slots)
	for i := range x.all {
		x.slots[x.slotOf(&x.all[i].client)] = x.all[i].self
	}
}

// makeNewest moves an entry to the end of the order.
func (x *producerEntries) makeNewest(p *producerEntry) {
	if p.self != x.last {
		x.join(p.older, p.newer)
		x.link(p)
	}
}

func (x *producerEntries) link(p *producerEntry) {
	x.join(x.last, p.self)
	x.join(p.self, 0)
}

// join makes two entries neighbours. 0 stands for an end of the order.
func (x *producerEntries) join(older, newer entryNumber) {
	if older == 0 {
		x.first = newer
	} else {
		x.all[older-1].newer = newer
	}
	if newer == 0 {
		x.last = older
	} else {
		x.all[newer-1].older = older
	}
}

// remove takes out an entry. The last one of the slice fills its place.
func (x *producerEntries) remove(p *producerEntry) {
	x.join(p.older, p.newer)
	x.freeSlot(x.slotOf(&p.client))
	moved := &x.all[len(x.all)-1]
	if moved != p {
		x.slots[x.slotOf(&moved.client)], moved.self = p.self, p.self
		*p = *moved
		x.join(p.older, p.self)
		x.join(p.self, p.newer)
	}
	*moved = producerEntry{}
	x.all = x.all[:len(x.all)-1]
	if 32*len(x.all) < len(x.slots) && len(x.slots) > entrySlotsMin {
		x.all = slices.Clone(x.all)
		x.rehash(len(x.slots) / 4)
	}
}

func (x *producerEntries) freeSlot(i int) {
	mask := len(x.slots) - 1
	x.slots[i] = 0
	for i = (i + 1) & mask; x.slots[i] != 0; i = (i + 1) & mask { // A search for these would stop at the free slot.
		behind := x.at(x.slots[i])
		x.slots[i] = 0
		x.slots[x.slotOf(&behind.client)] = behind.self
	}
}
