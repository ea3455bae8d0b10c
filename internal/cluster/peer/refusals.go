package peer

import (
	"sync"
	"time"
)

// At most refusalsMax distinct refusals are logged in each refusalsInterval.
const (
	refusalsMax      = 64
	refusalsInterval = 10 * time.Minute
)

// refusalLog remembers which refused connections were logged. A peer that keeps redialing is logged
// once, and connections from many addresses cannot flood the log.
type refusalLog struct {
	mu     sync.Mutex
	logged map[string]bool
	since  time.Time
}

// isNew reports whether to log the refusal with this key.
func (c *refusalLog) isNew(key string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if c.logged == nil || now.Sub(c.since) >= refusalsInterval && len(c.logged) >= refusalsMax {
		c.logged, c.since = map[string]bool{}, now
	}
	if c.logged[key] || len(c.logged) >= refusalsMax {
		return false
	}
	c.logged[key] = true
	return true
}
