package shard

import (
	"errors"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// ErrDiskUnknown means that a disk was removed long ago, or has replaced that of a founder while the level was being raised
// or the members were changing.
var ErrDiskUnknown = errors.New("the cluster does not know this data directory; move it away, and start the node with an empty one and --replace")

// Disk is a node's data directory as a part of its cluster. It decides which replicas the metadata puts there.
type Disk struct {
	superblock.Identity
}

// Assignment returns that of a group, which is empty if there is no such group.
func (d *Disk) Assignment(v *metadata.View, group vsr.GroupID) membership.Assignment {
	if v.HasFounders() {
		a, _ := v.Assignment(uint64(group))
		return a.Assignment
	}
	return membership.Assignment{Recorded: membership.All(int(d.ReplicaCount))}
}

// IsNamed reports whether the metadata has admitted this disk, and has not removed it.
func (d *Disk) IsNamed(v *metadata.View) bool {
	n, ok := v.Node(membership.NodeID(d.Replica))
	return ok && n.Disk == d.Node
}

// MemberOf returns the id of the replica that this disk should have of a partition's group, or false if it should have none.
// A disk that has joined the cluster applies the metadata from before its admission too, and gets no replica from that.
func (d *Disk) MemberOf(v *metadata.View, group vsr.GroupID) (uint64, bool) {
	if _, exists := v.PartitionOf(uint64(group)); !exists {
		return 0, false
	}
	if !v.HasFounders() {
		return 0, d.ReplicaCount > 0 && d.Assignment(v, group).Recorded.Set().Has(membership.NodeID(d.Replica))
	}
	id, ok := v.MemberID(uint64(group), membership.NodeID(d.Replica))
	return id, ok && d.IsNamed(v)
}

// Spec returns the spec of this disk's replica of a group and the options of its topic, or false if it should have none.
// The caller sets Sync and Doubtful.
func (d *Disk) Spec(v *metadata.View, group vsr.GroupID) (GroupSpec, *schema.TopicOptions, bool) {
	id, ok := d.MemberOf(v, group)
	if !ok {
		return GroupSpec{}, nil, false
	}
	s, o, ok := SpecOf(v, uint64(group))
	s.MemberID, s.Assignment = id, d.Assignment(v, group)
	return s, o, ok
}

// CheckInherited returns an error if this disk has taken the id of a lost one that may have been a member outside epoch 0 (G13).
// The view is that after the last op that the lost disk can have known.
func (d *Disk) CheckInherited(v *metadata.View, op vsr.Op) error {
	n, named := v.NodeWithDisk(d.Node)
	if d.ReplicaCount == 2 && named && n.AdmittedOp <= uint64(op) && !v.IsFixedPair() {
		return ErrDiskUnknown
	}
	return nil
}

// Check returns an error if the metadata shows that this disk is no longer part of the cluster.
func (d *Disk) Check(v *metadata.View) error {
	if !v.HasFounders() || d.IsNamed(v) || !v.IsMemberIDIssued(d.MemberID) {
		return nil
	}
	if removed, ok := v.RemovedDisk(d.Node); ok {
		return removed.Refusal()
	}
	return ErrDiskUnknown
}
