package engine

import (
	"testing"

	"galgo/internal/vsr"
)

// The metadata forgets a committed transaction without telling its deleted partitions, which their shards remove only later.
func TestADeletedPartitionHasNoOrphans(t *testing.T) {
	c, _, group := topicOf(t)
	for in, want := range map[uint64]bool{group: true, group + 100: false} {
		if _, got := (limits{c.nodes[c.leader(0)].engine}).transactionForgotten(vsr.GroupID(in), 1); got != want {
			t.Errorf("an unknown transaction is aborted in group %d: %t", in, got)
		}
	}
}
