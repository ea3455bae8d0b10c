package partition

import (
	"hash/maphash"

	"galgo"
)

// clientIndex finds producer entries by their client. Each batch needs that twice, and a map would take twice as long. It
// is a hash table with linear probing that is at most half full. The zero value is empty.
type clientIndex struct {
	slots []*producerEntry // none, or a power of two
	count int
}

// indexSeed keeps clients from choosing ids that collide. As with a map, no result depends on it.
var indexSeed = maphash.MakeSeed()

// home returns the first slot in which a client may be.
func (x *clientIndex) home(client galgo.ClientID) int {
	return int(maphash.Comparable(indexSeed, client) & uint64(len(x.slots)-1))
}

func (x *clientIndex) after(slot int) int { return (slot + 1) & (len(x.slots) - 1) }

// get returns nil if the client has no entry.
func (x *clientIndex) get(client galgo.ClientID) *producerEntry {
	if x.count == 0 {
		return nil
	}
	for i := x.home(client); ; i = x.after(i) {
		p := x.slots[i]
		if p == nil || p.client == client {
			return p
		}
	}
}

// add takes the entry of a client that has none.
func (x *clientIndex) add(p *producerEntry) {
	x.count++
	if 2*x.count > len(x.slots) {
		x.resize(max(4*len(x.slots), indexSlotsMin))
	}
	x.place(p)
}

const indexSlotsMin = 4

func (x *clientIndex) place(p *producerEntry) {
	i := x.home(p.client)
	for x.slots[i] != nil {
		i = x.after(i)
	}
	x.slots[i] = p
}

func (x *clientIndex) resize(slots int) {
	old := x.slots
	x.slots = make([]*producerEntry, slots)
	for _, p := range old {
		if p != nil {
			x.place(p)
		}
	}
}

// remove takes an entry that is in the index.
func (x *clientIndex) remove(p *producerEntry) {
	i := x.home(p.client)
	for x.slots[i] != p {
		i = x.after(i)
	}
	x.slots[i] = nil
	for i = x.after(i); x.slots[i] != nil; i = x.after(i) { // A search for these would stop at the empty slot.
		behind := x.slots[i]
		x.slots[i] = nil
		x.place(behind)
	}
	x.count--
	if 32*x.count < len(x.slots) && len(x.slots) > indexSlotsMin {
		x.resize(len(x.slots) / 4)
	}
}
