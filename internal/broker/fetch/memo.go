package fetch

import "sync"

// memoMax is the most entries of a memo: one for each partition of a large node.
const memoMax = 1 << 17

// memo remembers results that can be computed again. So it may forget all of them when it is full, which also drops those of
// deleted topics. Its zero value is empty.
type memo[K comparable, V any] struct {
	mu sync.Mutex
	of map[K]V
}

// get returns the zero value for a key that it does not have.
func (m *memo[K, V]) get(key K) V {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.of[key]
}

func (m *memo[K, V]) set(key K, value V) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.of == nil || len(m.of) >= memoMax {
		m.of = map[K]V{}
	}
	m.of[key] = value
}
