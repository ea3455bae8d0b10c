package engine

import (
	"sync"
	"testing"

	"galgo/internal/partition"
)

// The groups share one part, which each write copies.
func TestStatsTableLosesNoWriteOfAnotherShard(t *testing.T) {
	var table statsTable
	var shards sync.WaitGroup
	for shard := range uint64(4) {
		shards.Go(func() {
			group := 7 + shard*uint64(len(table.parts))
			for i := range 3000 {
				var want *partition.Stats
				if i%3 != 0 {
					want = new(partition.Stats)
				}
				table.set(group, want)
				if table.get(group) != want || table.get(group+1) != nil {
					t.Errorf("write %d of group %d is lost, or has reached another group", i, group)
					return
				}
			}
			table.set(group, nil)
		})
	}
	shards.Wait()
	left := *table.parts[7].Load()
	if len(left) > 0 {
		t.Errorf("removed groups stay: %v", left)
	}
}
