package fetch

import (
	"maps"
	"sort"
	"sync"
)

// The timestamps of producers can be in any order, while segments index only the
// server's timestamps. So the first search in a partition scans it from the start and records the
// maximum timestamp of each block. Later searches skip the blocks that are too old. That includes
// the retry of a search that timed out.
const (
	searchRead = 1 << 20 // bytes
	blockBytes = 8 << 20
	blocksMax  = 1 << 18 // of all partitions together
)

// block is the range of records [from, to). Records may be deleted from it, but none are added.
type block struct {
	from, to uint64
	newest   timedOffset
	stamp    uint64 // see confirmLoaded
}

// indexedLog identifies the records of a partition since its last purge, under one timestamp type and isolation level.
type indexedLog struct {
	group, generation       uint64
	appendTime, uncommitted bool
	end                     uint64 // of a stretch that has its own index, or 0
}

// TimeIndex holds the scanned blocks. The blocks of each log are contiguous.
type TimeIndex struct {
	mu    sync.Mutex
	logs  map[indexedLog][]block
	count int

	loaded map[indexedLog][]block // from an earlier process, and not confirmed yet
	added  uint64                 // counts the blocks that were ever added
	saved  uint64                 // what added was at the last save; only Save uses it
}

// blocks returns the blocks of a log that end after its first offset, and drops the others.
func (x *TimeIndex) blocks(l indexedLog, first uint64) []block {
	x.mu.Lock()
	defer x.mu.Unlock()
	all := x.logs[l]
	deleted := sort.Search(len(all), func(i int) bool { return all[i].to > first })
	x.count -= deleted
	switch {
	case deleted == len(all):
		delete(x.logs, l)
	case deleted > 0:
		x.logs[l] = all[deleted:]
	}
	return all[deleted:]
}

// add appends a block, unless a concurrent search has already added it. A full index drops all
// other logs.
func (x *TimeIndex) add(l indexedLog, b block) {
	x.mu.Lock()
	defer x.mu.Unlock()
	all := x.logs[l]
	if len(all) > 0 && all[len(all)-1].to != b.from || len(all) == blocksMax {
		return
	}
	if x.count >= blocksMax {
		maps.DeleteFunc(x.logs, func(other indexedLog, _ []block) bool { return other != l })
		x.count = len(all)
	}
	if x.logs == nil {
		x.logs = map[indexedLog][]block{}
	}
	x.logs[l] = append(all, b)
	x.count++
	x.added++
}

// Times returns the index of the node.
func (s *Service) Times() *TimeIndex { return &s.times }
