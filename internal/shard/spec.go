package shard

import (
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// GroupSpec is what the metadata says of a partition group.
type GroupSpec struct {
	ID          vsr.GroupID
	Incarnation uint64
	Stream      uint32
	Topic       uint32
	Partition   uint32

	SegmentSize    uint64
	MessagesToSave uint32
	BytesToSave    uint64
	Preallocate    bool
	// Sync: an op counts as held when it is on stable storage. Without it an
	// acknowledged message survives a crash of the process, not of the machine.
	Sync bool
	// PurgeGeneration counts the purges that the metadata has decided.
	PurgeGeneration uint64
	// Deleted names the segments that were asked to go since the last purge.
	Deleted partition.Bound
	// Doubtful: the disk that this replica had before may have promised something in the
	// group. Where this disk has no record of the group, the replica starts in doubt.
	Doubtful bool
}

// SpecOf says what the metadata knows of a group, and the options of its topic; false if
// it has none of that id. How it is synced, and what a disk before this one may have
// promised in it, is for the caller to add.
func SpecOf(v *metadata.View, group uint64) (GroupSpec, *schema.TopicOptions, bool) {
	p, ok := v.PartitionOf(group)
	if !ok {
		return GroupSpec{}, nil, false
	}
	t, ok := v.TopicOf(p)
	if !ok {
		return GroupSpec{}, nil, false
	}
	o := &t.Options
	return GroupSpec{
		ID: vsr.GroupID(p.Group), Incarnation: p.CreatedRevision, Stream: p.Stream, Topic: p.Topic, Partition: p.ID,
		SegmentSize: o.SegmentSize, MessagesToSave: o.MessagesRequiredToSave, BytesToSave: o.SizeOfMessagesRequiredToSave,
		Preallocate: o.PreallocateSegments, PurgeGeneration: p.PurgeGeneration, Deleted: partition.Bound{Below: p.DeletedBelow, Until: p.DeletedUntil},
	}, o, true
}
