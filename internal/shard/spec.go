package shard

import (
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// GroupSpec describes a partition group as the metadata defines it.
type GroupSpec struct {
	ID          vsr.GroupID
	Incarnation uint64
	MemberID    uint64 // of this node's replica
	Assignment  membership.Assignment
	Stream      uint32
	Topic       uint32
	Partition   uint32

	SegmentSize    uint64
	MessagesToSave uint32
	BytesToSave    uint64
	Preallocate    bool
	// Sync makes an op count towards the quorum only once it is synced. Without it, an acknowledged
	// message survives a crash of the process, but not a power loss.
	Sync bool
	// PurgeGeneration is that of the last purge that the metadata has committed for the partition.
	PurgeGeneration uint64
	// Deleted covers the segments whose deletion has been requested since the last purge.
	Deleted partition.Bound
	// Emptied means that a recovery has created the group in place of a lost one.
	Emptied bool
	// Doubtful means that the node's previous disk may have voted in the group. Unless this disk
	// has a view state for the group, the replica starts without the right to vote; see vsr.State.
	Doubtful bool
	// Restoring means that the partition was being restored when this replica started. One that starts later learns of
	// the whole import with its first heartbeat; see vsr.Core.Barrier.
	Restoring bool
	// Mirrored means that a mirror copied the partition when this replica started.
	Mirrored bool
	// Tiered means that the topic has local_retention. The shard updates it with the rule of retention.
	Tiered bool
}

// MayBeInherited reports whether a replica on the disk of a founder may have been on a former disk under the same member id.
// That holds for those from before the metadata stored the nodes, and for those of two founders (G13).
func MayBeInherited(memberID uint64, a membership.Assignment) bool {
	return memberID == 0 || a.Initial().Len() == 2
}

// SpecOf returns the spec of a group and the options of its topic, or false if the metadata has no
// such group. The caller sets MemberID, Assignment, Sync and Doubtful.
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
		Restoring: v.IsRestoring(t), Mirrored: v.IsMirroredGroup(group), Emptied: p.WasEmptied(), Tiered: o.Configs.Tiered(),
	}, o, true
}
