package metadata

import (
	"cmp"
	"iter"

	"github.com/tidwall/btree"
)

// cow is an ordered map with an O(1) copy: the copy and the original share nodes
// until one of them writes, and writing copies the path it touches. A copy may be
// read by any number of goroutines while the original is written: readers touch
// only shared nodes, and no shared node is ever written (TestViewUnderRace).
//
// The B-tree holds the values as any. Go compiles all methods of a generic type again in each package from
// which that type can be reached, and a B-tree for each type of value made that most of galgo's build time.
type cow[K cmp.Ordered, V any] struct {
	m *btree.Map[K, any]
}

func newCow[K cmp.Ordered, V any]() cow[K, V] { return cow[K, V]{new(btree.Map[K, any])} }

// copied may be called only by the goroutine that writes c: it also changes c, which from then on
// treats its nodes as shared.
func (c *cow[K, V]) copied() cow[K, V] { return cow[K, V]{c.m.Copy()} }

func (c *cow[K, V]) len() int           { return c.m.Len() }
func (c *cow[K, V]) has(key K) bool     { _, ok := c.m.Get(key); return ok }
func (c *cow[K, V]) set(key K, value V) { c.m.Set(key, value) }
func (c *cow[K, V]) delete(key K)       { c.m.Delete(key) }

func (c *cow[K, V]) get(key K) (V, bool) { return valueOf[V](c.m.Get(key)) }

// valueOf converts a result of the B-tree.
func valueOf[V any](stored any, found bool) (V, bool) {
	value, _ := stored.(V)
	return value, found
}

func (c *cow[K, V]) at(i int) (K, V, bool) {
	key, stored, found := c.m.GetAt(i)
	value, _ := stored.(V)
	return key, value, found
}

// insert adds an entry if its key is absent, and reports whether it did.
func (c *cow[K, V]) insert(key K, value V) bool {
	if c.has(key) {
		return false
	}
	c.m.Set(key, value)
	return true
}

// all calls f in the order of the keys until it returns false.
func (c *cow[K, V]) all(f func(K, V) bool) {
	c.m.Scan(func(k K, v any) bool { return f(k, v.(V)) })
}

// from yields the values of the keys from first on, in order.
func (c *cow[K, V]) from(first K) iter.Seq[V] {
	return func(yield func(V) bool) {
		c.m.Ascend(first, func(_ K, v any) bool { return yield(v.(V)) })
	}
}

// between calls f for the keys from <= key < to, in order, until it returns false.
func (c *cow[K, V]) between(from, to K, f func(K, V) bool) {
	c.m.Ascend(from, func(k K, v any) bool { return k < to && f(k, v.(V)) })
}

// values yields the values of the keys from <= key < to, in order. The map must not be written meanwhile.
func (c *cow[K, V]) values(from, to K) iter.Seq[V] {
	return func(yield func(V) bool) {
		c.between(from, to, func(_ K, v V) bool { return yield(v) })
	}
}

// before returns the last entry with a key below the bound.
func (c *cow[K, V]) before(bound K) (key K, value V, ok bool) {
	c.m.Descend(bound, func(k K, v any) bool {
		if k >= bound {
			return true
		}
		key, value, ok = k, v.(V), true
		return false
	})
	return key, value, ok
}

// lowestFree returns the smallest number that is not a key of c. It uses binary search: the key at
// index i is i if and only if no lower number is free.
func lowestFree[V any](c cow[uint32, V]) uint32 {
	low, high := 0, c.len()
	for low < high {
		mid := (low + high) / 2
		if key, _, _ := c.at(mid); key == uint32(mid) {
			low = mid + 1
		} else {
			high = mid
		}
	}
	return uint32(low)
}
