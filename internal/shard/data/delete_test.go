package data

import (
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// Every op that may leave state of a deleted consumer group triggers a sweep. That includes a
// refused op, which may still have set a fence.
func TestWhatMayLeaveSomethingOfADeletedGroup(t *testing.T) {
	const deleted, kept = 1, 2
	d := &deleter{groupDeleted: func(_ vsr.GroupID, key uint32) bool { return key == deleted }}
	store := func(kind galgo.ConsumerKind, key uint32) []byte {
		return partition.StoreOffset{Kind: kind, Key: key}.Append(nil)
	}
	remove := func(kind galgo.ConsumerKind, key uint32) []byte {
		return partition.DeleteOffset{Kind: kind, Key: key}.Append(nil)
	}
	for _, c := range []struct {
		what      string
		operation uint8
		body      []byte
		waiting   bool
	}{
		{"a store", partition.OpStoreOffset, store(galgo.ConsumerGroup, deleted), true},
		{"a store of another group", partition.OpStoreOffset, store(galgo.ConsumerGroup, kept), false},
		{"a store of a single consumer", partition.OpStoreOffset, store(galgo.ConsumerSingle, deleted), false},
		{"a deletion", partition.OpDeleteOffset, remove(galgo.ConsumerGroup, deleted), true},
		{"a deletion of another group", partition.OpDeleteOffset, remove(galgo.ConsumerGroup, kept), false},
		{"a deletion of a single consumer", partition.OpDeleteOffset, remove(galgo.ConsumerSingle, deleted), false},
		{"a claim", partition.OpFence, partition.Fence{Key: deleted}.Append(nil), true},
		{"a claim of another group", partition.OpFence, partition.Fence{Key: kept}.Append(nil), false},
		{"a send", partition.OpSend, nil, false},
	} {
		g := &dataGroup{}
		d.noteWritten(g, &vsr.Prepare{Header: vsr.Header{Operation: c.operation}, Body: c.body})
		if g.sweeping != c.waiting {
			t.Errorf("%s: the group is swept %v", c.what, g.sweeping)
		}
	}
}
