package peer

// ring is a circular buffer of entries. It keeps its memory when it is empty. The length of slots
// is a power of two.
type ring struct {
	slots []entry
	head  int
	count int
}

func (r *ring) len() int { return r.count }

// at returns the entry that follows i others.
func (r *ring) at(i int) *entry { return &r.slots[(r.head+i)&(len(r.slots)-1)] }

// push adds an empty entry, and returns it.
func (r *ring) push() *entry {
	if r.count == len(r.slots) {
		r.grow()
	}
	r.count++
	return r.at(r.count - 1)
}

// popInto moves the first n entries to batch. The ring must have them.
func (r *ring) popInto(batch []entry, n int) []entry {
	for n > 0 {
		part := r.slots[r.head:min(r.head+n, len(r.slots))]
		batch = append(batch, part...)
		clear(part)
		r.head, r.count, n = (r.head+len(part))&(len(r.slots)-1), r.count-len(part), n-len(part)
	}
	return batch
}

func (r *ring) grow() {
	grown := make([]entry, max(16, 2*len(r.slots)))
	n := copy(grown, r.slots[r.head:])
	copy(grown[n:], r.slots[:r.head])
	r.slots, r.head = grown, 0
}
