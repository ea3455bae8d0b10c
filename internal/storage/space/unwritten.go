package space

import (
	"sync"
	"sync/atomic"
)

// unwritten adds up the committed messages that the shards have yet to write to segments. Their space counts as used. If
// it went to other writes, no checkpoint could succeed, and without a checkpoint no file is removed.
type unwritten struct {
	sum atomic.Int64

	mu      sync.Mutex
	byShard map[uint32]int64
}

// SetUnwritten records the bytes of messages that a shard has only in its log and in memory.
func (m *Manager) SetUnwritten(shard uint32, bytes int64) {
	if m == nil {
		return
	}
	u := &m.unwritten
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.byShard == nil {
		u.byShard = map[uint32]int64{}
	}
	u.sum.Add(bytes - u.byShard[shard])
	u.byShard[shard] = bytes
}
