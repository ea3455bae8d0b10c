package data

import (
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// RemoteReads is the part of a shard that the reads of other nodes need. Its methods must run on the event loop.
type RemoteReads struct{ *Shard }

// HasReached reports whether a replica may serve a read that must include an op, a purge, and a deletion of segments
// since that purge. The statistics of the group are then exact.
func (d RemoteReads) HasReached(id vsr.GroupID, op vsr.Op, generation uint64, deleted partition.Bound) bool {
	g := d.requested(id)
	if g == nil {
		return false
	}
	g.publishPrimary()
	return g.readable() && !g.replica.Revalidating() && !g.lacksImport() && g.replica.Core().CommitMin() >= op && g.hasDeleted(generation, deleted)
}

// KnowsGroup reports whether a partition has an offset or a fence of a consumer group.
func (d RemoteReads) KnowsGroup(id vsr.GroupID, key uint32) bool {
	g := d.groups.byID[id]
	return g != nil && g.machine.KnowsGroup(key)
}
