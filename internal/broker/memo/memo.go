// Package memo has a map of bounded size, for what a node may forget.
package memo

import "sync"

// entriesMax is the most entries of a Map: one for each partition of a large node.
const entriesMax = 1 << 17

// Map remembers results that can be found again. So it may forget all of them when it is full, which also drops those of
// deleted topics. Its zero value is empty, and it is safe for concurrent use.
type Map[K comparable, V any] struct {
	mu sync.Mutex
	of map[K]V
}

// Get returns the zero value for a key that it does not have.
func (m *Map[K, V]) Get(key K) V {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.of[key]
}

// Set stores a value.
func (m *Map[K, V]) Set(key K, value V) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.of == nil || len(m.of) >= entriesMax {
		m.of = map[K]V{}
	}
	m.of[key] = value
}
