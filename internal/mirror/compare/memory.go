package compare

import (
	"slices"
	"sync"
	"time"
)

// Limits of the key checks that wait for their next step.
const (
	waitingMax = 4
	waitMax    = time.Minute
)

// Memory keeps what is too large for a cursor. Its zero value is ready, and safe for concurrent use.
type Memory struct {
	keysMax int // if not 0, it replaces the constant

	mu      sync.Mutex
	waiting []waitingCheck // the oldest first
}

type waitingCheck struct {
	at    cursor
	keys  *keyCheck
	since time.Time
}

// Expire frees the memory of abandoned comparisons.
func (m *Memory) Expire(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.waiting = slices.DeleteFunc(m.waiting, func(w waitingCheck) bool { return now.Sub(w.since) > waitMax })
}

func (m *Memory) put(at cursor, keys *keyCheck, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if keys != nil {
		m.waiting = append(m.waiting, waitingCheck{at, keys, now})
	}
	m.waiting = slices.Delete(m.waiting, 0, max(len(m.waiting)-waitingMax, 0))
}

func (m *Memory) take(at cursor) (keys *keyCheck) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, w := range slices.Backward(m.waiting) {
		if w.at == at {
			m.waiting = slices.Delete(m.waiting, i, i+1)
			return w.keys
		}
	}
	return nil
}
