package engine

import (
	"maps"
	"sync"
	"sync/atomic"

	"galgo/internal/partition"
)

// statsTable holds the statistics of this node's replicas by group. Any goroutine may use it. Each batch and each poll reads it, so
// a read takes no lock; a write copies one of many maps instead. sync.Map would take three times as long for a read.
type statsTable struct {
	writing sync.Mutex
	parts   [1024]atomic.Pointer[map[uint64]*partition.Stats]
}

// get returns nil for an unknown group.
func (t *statsTable) get(group uint64) *partition.Stats {
	part := t.parts[group%uint64(len(t.parts))].Load()
	if part == nil {
		return nil
	}
	return (*part)[group]
}

// set removes the group if s is nil.
func (t *statsTable) set(group uint64, s *partition.Stats) {
	t.writing.Lock()
	defer t.writing.Unlock()
	slot, part := &t.parts[group%uint64(len(t.parts))], map[uint64]*partition.Stats{group: s}
	old := slot.Load()
	if old != nil {
		part = maps.Clone(*old)
		part[group] = s
	}
	if s == nil {
		delete(part, group)
	}
	slot.Store(&part)
}
