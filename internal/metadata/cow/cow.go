// Package cow is an ordered map that is cloned in O(1), for the tables of the metadata.
//
// Its operations are functions, not methods. Go compiles all methods of a generic type again in each package from
// which that type can be reached, even through unexported fields. Dozens of maps can be reached from a metadata.View,
// and most of the server imports that, so methods would double the time to compile galgo. A function is compiled only
// where it is called.
package cow

import (
	"cmp"
	"iter"

	"github.com/tidwall/btree"
)

// Map is copy-on-write: a clone and the original share nodes until one of them writes, and writing copies the path
// that it touches. A clone may be read by any number of goroutines while the original is written, because no shared
// node is ever written. Only New, NewSized and Clone return a usable Map.
type Map[K cmp.Ordered, V any] struct {
	// Bytes is the total size of the values, for a map from NewSized.
	Bytes int

	len    int
	tree   any   // a *btree.Map[K, any], whose methods must not be reachable either
	shared *bool // the tree belongs to clones too, and so is never written again
	size   func(V) int
	writes *[]write[K, V] // see Track
}

// degree makes nodes of up to 31 entries. The first write to a node after a clone copies all of them.
const degree = 16

// treeOf returns the B-tree. It holds the values as any, so that it is compiled once for each type of key.
func treeOf[K cmp.Ordered, V any](m Map[K, V]) *btree.Map[K, any] { return m.tree.(*btree.Map[K, any]) }

// ownTreeOf is treeOf for a write.
func ownTreeOf[K cmp.Ordered, V any](m *Map[K, V]) *btree.Map[K, any] {
	if *m.shared {
		tree := *treeOf(*m) // Copy writes to its receiver.
		m.tree, m.shared = tree.Copy(), new(false)
	}
	return treeOf(*m)
}

// New returns an empty map.
func New[K cmp.Ordered, V any]() Map[K, V] { return NewSized[K, V](nil) }

// NewSized returns an empty map that counts its Bytes. The size of a value must not change while it is in the map.
func NewSized[K cmp.Ordered, V any](size func(V) int) Map[K, V] {
	return Map[K, V]{tree: btree.NewMap[K, any](degree), shared: new(false), size: size}
}

// Clone may be called only by the goroutine that writes m: it also changes m, which from then on treats its nodes as
// shared. It allocates nothing, so a copy of the metadata costs only for the tables that change.
func Clone[K cmp.Ordered, V any](m Map[K, V]) Map[K, V] {
	if !*m.shared {
		*m.shared = true
	}
	return m
}

// Len returns the number of entries.
func Len[K cmp.Ordered, V any](m Map[K, V]) int { return m.len }

// Has reports whether a key has a value.
func Has[K cmp.Ordered, V any](m Map[K, V], key K) bool {
	if m.len == 0 {
		return false
	}
	_, found := treeOf(m).Get(key)
	return found
}

// Get returns the value of a key.
func Get[K cmp.Ordered, V any](m Map[K, V], key K) (V, bool) {
	stored, found := treeOf(m).Get(key)
	value, _ := stored.(V)
	return value, found
}

// At returns the entry with the index i in the order of the keys.
func At[K cmp.Ordered, V any](m Map[K, V], i int) (K, V, bool) {
	key, stored, found := treeOf(m).GetAt(i)
	value, _ := stored.(V)
	return key, value, found
}

// Set adds or replaces an entry.
func Set[K cmp.Ordered, V any](m *Map[K, V], key K, value V) {
	noteWrite(m, key, SetUntracked(m, key, value))
}

// SetUntracked is Set for a change that Track need not report. It returns the value that it has replaced, if there was one.
func SetUntracked[K cmp.Ordered, V any](m *Map[K, V], key K, value V) (old V) {
	stored, existed := ownTreeOf(m).Set(key, value)
	if existed {
		old = forget(m, stored)
	}
	m.len++
	if m.size != nil {
		m.Bytes += m.size(value)
	}
	return old
}

// Insert adds an entry if its key is absent, and reports whether it did.
func Insert[K cmp.Ordered, V any](m *Map[K, V], key K, value V) bool {
	if Has(*m, key) {
		return false
	}
	Set(m, key, value)
	return true
}

// Delete removes an entry, if there is one.
func Delete[K cmp.Ordered, V any](m *Map[K, V], key K) {
	if Has(*m, key) { // The tree would copy the path of an absent key too.
		stored, _ := ownTreeOf(m).Delete(key)
		noteWrite(m, key, forget(m, stored))
	}
}

// forget accounts for a value that a write has replaced or removed, and returns it.
func forget[K cmp.Ordered, V any](m *Map[K, V], stored any) V {
	old, _ := stored.(V)
	m.len--
	if m.size != nil {
		m.Bytes -= m.size(old)
	}
	return old
}

func noteWrite[K cmp.Ordered, V any](m *Map[K, V], key K, old V) {
	if m.writes != nil {
		*m.writes = append(*m.writes, write[K, V]{key, old})
	}
}

// Each calls f in the order of the keys until it returns false.
func Each[K cmp.Ordered, V any](m Map[K, V], f func(K, V) bool) {
	treeOf(m).Scan(func(k K, v any) bool { return f(k, v.(V)) })
}

// From yields the values of the keys from first on, in order.
func From[K cmp.Ordered, V any](m Map[K, V], first K) iter.Seq[V] {
	return func(yield func(V) bool) {
		treeOf(m).Ascend(first, func(_ K, v any) bool { return yield(v.(V)) })
	}
}

// Between calls f for the keys from <= key < to, in order, until it returns false.
func Between[K cmp.Ordered, V any](m Map[K, V], from, to K, f func(K, V) bool) {
	treeOf(m).Ascend(from, func(k K, v any) bool { return k < to && f(k, v.(V)) })
}

// Values yields the values of the keys from <= key < to, in order. The map must not be written meanwhile.
func Values[K cmp.Ordered, V any](m Map[K, V], from, to K) iter.Seq[V] {
	return func(yield func(V) bool) {
		Between(m, from, to, func(_ K, v V) bool { return yield(v) })
	}
}

// Before returns the last entry with a key below the bound.
func Before[K cmp.Ordered, V any](m Map[K, V], bound K) (key K, value V, ok bool) {
	treeOf(m).Descend(bound, func(k K, v any) bool {
		if k >= bound {
			return true
		}
		key, value, ok = k, v.(V), true
		return false
	})
	return key, value, ok
}

// LowestFree returns the smallest number that is not a key of m. It uses binary search: the key at
// index i is i if and only if no lower number is free.
func LowestFree[V any](m Map[uint32, V]) uint32 {
	low, high := 0, Len(m)
	for low < high {
		mid := (low + high) / 2
		if key, _, _ := At(m, mid); key == uint32(mid) {
			low = mid + 1
		} else {
			high = mid
		}
	}
	return uint32(low)
}
