package backend

import (
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

// Members is the interface through which a node's shards query the members of consumer groups. groups.Members
// implements it, above the backend. Any goroutine may call a method unless its comment says otherwise. No method
// blocks.
type Members interface {
	// Attach is called once, before all other methods. view returns the published metadata,
	// plan runs a poll without checking its member, and isPrimary reports whether this node leads a partition.
	Attach(view func() *metadata.View, plan func(PollRequest, func(PollReply)), isPrimary func(group uint64) bool)

	// Poll, Polled and Stored implement the methods of Backend for a consumer group.
	Poll(req PollRequest, done func(PollReply))
	Polled(req PollRequest, last uint64, delivered bool) bool
	Stored(group uint64, o partition.StoreOffset)
	// OwnerCheck returns the check that a shard makes just before it proposes a write; nil if
	// there is none.
	OwnerCheck(req partition.WriteHeader, body partition.WriteBody) func() galgo.Code
	// OffsetsObsolete reports whether a partition must drop the offsets of a consumer group.
	OffsetsObsolete(partition uint64, group uint32) bool
	// ForgetPartition is called when a partition is deleted or purged, and ForgetGroup for each
	// partition when a consumer group is deleted.
	ForgetPartition(partition uint64)
	ForgetGroup(partition uint64, group uint32)

	// BeginOperation is called before a metadata operation is submitted, and end after its
	// response. If ok is false the operation must wait until retry is called, and begin again.
	BeginOperation(view *metadata.View, req *metadata.Request, retry func()) (end func(), ok bool)
	// Busy lists the partitions of a group whose owners may have uncommitted messages.
	Busy(view *metadata.View, g *metadata.ConsumerGroup) []uint32
	// HandOvers lists the revoked partitions that may move to their next owners at the given time, in µs. Only the
	// event loop of the metadata primary may call it.
	HandOvers(view *metadata.View, now uint64) []metadata.Completion
}

// SessionTimeout returns how long a group member or a node may be silent, given the heartbeat
// interval: 36 s for the default of 30 s.
func SessionTimeout(interval time.Duration) time.Duration { return interval + interval/5 }
