package backend

import (
	"galgo"
	"galgo/internal/partition"
	"galgo/internal/vsr/membership"
)

// Remote is how the engine reads the partitions that no replica on its node may serve. remote.Reader implements it. Any
// goroutine may call a method, and none blocks.
type Remote interface {
	// Read runs a read at a member of the group. It sets Read.After, and gives up after a short time.
	Read(r Read, done func(ReadResult))
	// AwaitDeletions runs a read until it succeeds or the partition is deleted. The purges and deletions in this node's
	// metadata are then committed in the partition's log.
	AwaitDeletions(r Read, done func())
	// Forget is called when a partition has been deleted.
	Forget(group uint64)

	// The following methods are those of Backend.

	Leader(group uint64, done func(node membership.NodeID, known bool))
	Stats(group uint64) partition.Snapshot
	AwaitStats(group uint64, done func(ok bool))
	Watch(group, arrived uint64, wake func()) (stop func())
}

// ReadKind says what a Read returns beside the statistics of the partition. Its numbers are sent between nodes.
type ReadKind uint8

const (
	// ReadStats returns nothing more.
	ReadStats ReadKind = 1 + iota
	// ReadOffset returns the stored offset of the consumer Kind and Key.
	ReadOffset
	// ReadOldest returns the bound of the Value oldest segments.
	ReadOldest
	// ReadForgotten is served only once the partition has dropped the offsets of the consumer group Key.
	ReadForgotten
	// ReadConsumers lists the consumers. The member's metadata, which has some of the offsets, must have the op Value.
	ReadConsumers
	// ReadMessages runs the PollRequest, without checking its member.
	ReadMessages
	// ReadArrival waits a short time for new messages, if the last applied op is Value.
	ReadArrival
	// ReadUploads is what release 0.5.0 asks before a search by time. It gets an empty list, and then reads all messages.
	ReadUploads
	// ReadForecast counts what Change would delete, at the time Value.
	ReadForecast
	// ReadTimes runs a PollRequest with SkipsOlder, whose NotBefore is in Value. It needs level 7.
	ReadTimes
)

// IsPoll reports whether a read of this kind has a plan, which is read outside the event loop.
func (k ReadKind) IsPoll() bool { return k == ReadMessages || k == ReadTimes }

// Read is a read that one node's replica serves for a client of another node.
type Read struct {
	What ReadKind
	PollRequest
	Value uint64
	After Progress // A replica that has not got this far refuses the read.
	// Change is an encoded metadata.TopicAlteration, with ReadForecast.
	Change string
}

// Progress is what the reads of a node must include in one partition.
type Progress struct {
	Op         uint64          // the highest that the node has acknowledged or read
	Generation uint64          // of the last purge in the node's metadata
	Deleted    partition.Bound // the segments that the node's metadata has deleted since
}

// ReadOutcome says whether a read was served. Its numbers are sent between nodes.
type ReadOutcome uint8

const (
	// ReadAbsent means that the node has no replica that may serve. The result has nothing else.
	ReadAbsent ReadOutcome = iota
	// ReadBehind means that the replica cannot serve the read now. The result has only its statistics.
	ReadBehind
	// ReadServed means that the result is complete.
	ReadServed
)

// ReadResult is the result of a Read.
type ReadResult struct {
	Outcome ReadOutcome
	Stats   partition.Snapshot // as of the read

	Stored    uint64 // with ReadOffset, if Found
	Found     bool
	Missed    partition.Missed
	Oldest    partition.Bound
	Consumers []partition.Consumer
	Forecast  partition.Forecast
	Code      galgo.Code         // of a poll
	Messages  partition.Received // of a poll with CodeOK, once they have been read
}
