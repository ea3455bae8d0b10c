package compaction

import "math/bits"

// bitmap is a set of message numbers.
type bitmap []uint64

func newBitmap(n uint32) bitmap { return make(bitmap, n/64+1) }

func (b bitmap) add(i uint32) { b[i/64] |= 1 << (i % 64) }

func (b bitmap) has(i uint32) bool { return b[i/64]>>(i%64)&1 != 0 }

// count returns how many of the numbers from..to-1 are in the set.
func (b bitmap) count(from, to uint32) uint32 {
	n := 0
	for _, word := range b[from/64 : to/64] {
		n += bits.OnesCount64(word)
	}
	below := func(i uint32) int { return bits.OnesCount64(b[i/64] & (1<<(i%64) - 1)) }
	return uint32(n - below(from) + below(to))
}

func (b bitmap) remove(i uint32) { b[i/64] &^= 1 << (i % 64) }

// subtract removes the numbers of a set that is no longer than b, and reports whether b had any of them.
func (b bitmap) subtract(other bitmap) (had bool) {
	for i, word := range other {
		had, b[i] = had || b[i]&word != 0, b[i]&^word
	}
	return had
}
