package partition

import (
	"encoding/binary"
	"slices"
)

// sent is the request number and the offset of an idempotent batch that the partition has stored.
type sent struct {
	number uint64
	base   uint64 // offset of its first message
}

// sentRing holds the last batches of a producer, in the order in which they were stored. The zero value is empty.
//
// A server has one for each producer in each partition, and also keeps its newest checkpoint in memory, which has most of
// the same batches. So a ring reads those from the checkpoint, and has memory of its own only for the later ones.
type sentRing struct {
	shared []byte // the oldest batches, as a checkpoint encodes them; never changed
	own    []sent // the others; own[start] is the oldest
	start  int    // 0 until own alone fills the ring
}

// firstRing is the capacity with which the own part of a ring begins.
const firstRing = 4

func (r *sentRing) len() int { return len(r.shared)/sentSize + len(r.own) }

func decodeSent(b []byte) sent {
	return sent{binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:])}
}

// at returns a batch by its position, which is 0 for the oldest.
func (r *sentRing) at(i int) sent {
	if i*sentSize < len(r.shared) {
		return decodeSent(r.shared[i*sentSize:])
	}
	i += r.start - len(r.shared)/sentSize
	if i >= len(r.own) {
		i -= len(r.own)
	}
	return r.own[i]
}

// newest must not be called for an empty ring.
func (r *sentRing) newest() sent { return r.at(r.len() - 1) }

// appendTo appends all batches, oldest first.
func (r *sentRing) appendTo(all []sent) []sent {
	for b := r.shared; len(b) >= sentSize; b = b[sentSize:] {
		all = append(all, decodeSent(b))
	}
	return append(append(all, r.own[r.start:]...), r.own[:r.start]...)
}

// grow adds a batch to a ring that is not full.
func (r *sentRing) grow(s sent) {
	if r.own == nil {
		r.own = make([]sent, 0, firstRing)
	}
	r.own = append(r.own, s)
}

// rotate adds a batch to a full ring, and returns the oldest, which leaves it.
func (r *sentRing) rotate(s sent) (dropped sent) {
	if len(r.shared) > 0 {
		dropped, r.shared = decodeSent(r.shared), r.shared[sentSize:]
		r.grow(s)
		return dropped
	}
	dropped, r.own[r.start] = r.own[r.start], s
	r.start = (r.start + 1) % len(r.own)
	return dropped
}

// share makes the ring use the end of encoded batches in place of its oldest ones, if they are equal. Its content stays the
// same, whatever they are, and it lets go of those that it has shared before.
func (r *sentRing) share(encoded []byte) {
	n := r.overlap(encoded)
	if n == 0 && r.shared == nil {
		return
	}
	next := sentRing{own: slices.Grow([]sent(nil), r.len()-n)}
	for i := n; i < r.len(); i++ {
		next.own = append(next.own, r.at(i))
	}
	if n > 0 {
		next.shared = encoded[len(encoded)-n*sentSize:]
	}
	*r = next
}

// overlap returns how many of the oldest batches are the last of the encoded ones.
func (r *sentRing) overlap(encoded []byte) int {
	n := min(r.len(), len(encoded)/sentSize)
	for n > 0 && r.at(n-1) != decodeSent(encoded[len(encoded)-sentSize:]) {
		n--
	}
	encoded = encoded[len(encoded)-n*sentSize:]
	for i := range n {
		if r.at(i) != decodeSent(encoded[i*sentSize:]) {
			return 0
		}
	}
	return n
}

// ShareCheckpoint lets the producer table use the memory of encoded, which is the result of c.Append(nil) for an earlier state
// of this machine. The caller must never change it. The table lets go of the checkpoint that it has shared before.
func (m *Machine) ShareCheckpoint(c *Checkpoint, encoded []byte) {
	rest := encoded[checkpointHeader+len(c.Segments)*segmentStateSize+len(c.consumers)*consumerStateSize:]
	for i := range c.producers {
		saved := &c.producers[i]
		size := producerStateSize + len(saved.ring)*sentSize
		p := m.producers.entries.get(saved.client)
		if p != nil && (p.ring.shared != nil || p.ring.len() > firstRing) { // A short ring would gain nothing for long.
			p.ring.share(rest[producerStateSize:size])
		}
		rest = rest[size:]
	}
}
