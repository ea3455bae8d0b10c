package groups_test

import (
	"testing"

	"galgo/internal/broker/brokertest"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// A node whose metadata is that far behind can lead the restored partition, and would delete its offsets and queues.
func TestAGroupThatARestoreHasYetToAddIsNotDeleted(t *testing.T) {
	n := brokertest.NewNode(t)
	step := func(o metadata.RestoreOp) {
		o.Number = 1
		n.Restore(o)
	}
	members := groups.NewMembers(metadata.Home{}, 0)
	members.Attach(n.View, nil, nil)
	const kept, deleted = 0, 1

	step(metadata.RestoreOp{Step: metadata.RestoreBegin})
	step(metadata.RestoreOp{Step: metadata.RestoreAdd, Batch: metadata.RestoreBatch{
		Streams: []metadata.RestoredStream{{Name: "s"}},
		Topics:  []metadata.RestoredTopic{{Stream: "s", Name: "t", Options: schema.DefaultTopicOptions(), NextConsumerGroup: 2, Epochs: []uint32{0}}},
	}})
	partition := n.View().GroupsIssued()
	if members.OffsetsObsolete(partition, kept) {
		t.Error("a group of the next batch counts as deleted")
	}

	step(metadata.RestoreOp{Step: metadata.RestoreAdd, Index: 1, Batch: metadata.RestoreBatch{
		Groups: []metadata.RestoredGroup{{Stream: "s", Topic: "t", Name: "g", ID: kept}},
	}})
	step(metadata.RestoreOp{Step: metadata.RestoreImport, Index: 2})
	if members.OffsetsObsolete(partition, kept) || !members.OffsetsObsolete(partition, deleted) {
		t.Error("after the last batch, only the group that the backup lacks may count as deleted")
	}
}
