package cow

import "hash/maphash"

// Hashed is a Map from names, for values that are often read and replaced. It finds them by a hash, because to compare
// names costs three times as much, and a cache miss for each. Only NewHashed and CloneHashed return a usable one.
type Hashed[V Named] struct {
	slots  Map[string, uint64] // Most names have their hash as slot.
	values Map[uint64, V]
}

// Named is a value of a Hashed.
type Named interface{ Key() string }

var seed = maphash.MakeSeed()

// hashOf is a variable, so that tests can make names collide.
var hashOf = func(name string) uint64 { return maphash.String(seed, name) }

// NewHashed is NewSized for a Hashed.
func NewHashed[V Named](size func(V) int) Hashed[V] {
	return Hashed[V]{New[string, uint64](), NewSized[uint64](size)}
}

// CloneHashed is Clone for a Hashed.
func CloneHashed[V Named](h Hashed[V]) Hashed[V] { return Hashed[V]{Clone(h.slots), Clone(h.values)} }

// Count returns the number of values.
func Count[V Named](h *Hashed[V]) int { return h.values.len }

// TotalSize is Map.Bytes for a Hashed.
func TotalSize[V Named](h *Hashed[V]) int { return h.values.Bytes }

// Find returns the value with a name.
func Find[V Named](h *Hashed[V], name string) (V, bool) {
	_, v, ok := find(h, name)
	return v, ok
}

func find[V Named](h *Hashed[V], name string) (slot uint64, v V, ok bool) {
	slot = hashOf(name)
	v, ok = Get(h.values, slot)
	if ok && v.Key() == name {
		return slot, v, true
	}
	slot, ok = Get(h.slots, name)
	if !ok {
		return 0, *new(V), false
	}
	v, _ = Get(h.values, slot)
	return slot, v, true
}

// Put adds or replaces a value. It returns the one that it has replaced, if there was one.
func Put[V Named](h *Hashed[V], v V) (old V) {
	slot, _, exists := find(h, v.Key())
	if !exists {
		slot = hashOf(v.Key())
		for Has(h.values, slot) {
			slot++
		}
		Set(&h.slots, v.Key(), slot)
	}
	return SetUntracked(&h.values, slot, v)
}

// Remove removes the value with a name, if there is one.
func Remove[V Named](h *Hashed[V], name string) {
	slot, _, exists := find(h, name)
	if exists {
		Delete(&h.slots, name)
		Delete(&h.values, slot)
	}
}

// ByName calls f for the values in the order of their names, until it returns false.
func ByName[V Named](h *Hashed[V], f func(V) bool) {
	Each(h.slots, func(_ string, slot uint64) bool {
		v, _ := Get(h.values, slot)
		return f(v)
	})
}
