package backend

import (
	"net/netip"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/message/compression"
	"galgo/internal/metadata"
	"galgo/internal/metadata/feed"
	"galgo/internal/partition"
	"galgo/internal/vsr/membership"
)

// Backend is what the broker needs from the node. Any goroutine may call its methods, and none
// blocks on I/O. A done function is called exactly once, on a goroutine of the node, and must not
// block.
type Backend interface {
	// View returns the committed metadata. A view that is taken after a done function has run
	// includes the change that the function reported.
	View() *metadata.View
	// Feed returns the recent changes of the metadata. It is at least as new as an earlier View.
	Feed() *feed.Snapshot
	// Current reports whether View is up to date, as far as this node can know.
	Current() bool
	// Fresh calls done once View includes everything that any node had acknowledged or applied before the call. In a cluster
	// that takes a round trip, which concurrent callers share. ok is false without a quorum, and after a timeout.
	Fresh(done func(ok bool))
	// Stats returns the statistics of a partition. ok is false if it is deleted, or so new that it is known to be empty.
	// Those of a partition on other nodes are a copy, which may be Unknown.
	Stats(group uint64) (_ partition.Snapshot, ok bool)
	// FirstOffset returns the fields FirstOffset and Remote of Stats, at a fraction of its cost. Each produced batch needs them.
	FirstOffset(group uint64) (first uint64, remote bool)
	// Primary is that field of Stats, at less cost. It is not Known for a partition of which this node has no replica.
	Primary(group uint64) partition.Primary
	// AwaitStats calls done once the statistics of a partition include every write that this node has acknowledged. ok
	// is false after a timeout.
	AwaitStats(group uint64, done func(ok bool))

	// Metadata runs an operation of the metadata group. Its body is what the client sent, except
	// that the broker has replaced passwords and tokens with their hashes (metadata.NewUser,
	// NewPassword and NewToken) and has authenticated the user of a login.
	Metadata(req metadata.Request, done func(metadata.Response))

	// SendAll stores batches in their partitions, in order, and wakes each shard once for them. They must be validated, and the
	// node takes ownership of those that are not Borrowed. It may change the slice, but does not keep it.
	SendAll(sends []partition.Send)
	// Write runs an operation other than storing a batch, such as an offset commit, through the partition's replicated
	// log.
	Write(req partition.WriteHeader, body partition.WriteBody, done func(partition.OffsetReply))
	// Poll finds the committed batches that a poll returns, and describes them in req.Plan. The
	// caller reads the plan on its own goroutine, so that no shard waits for the disk.
	//
	// A poll for a consumer group fails with CodeConsumerGroupPartitionNotOwned unless req.Member
	// owns the partition. If such a poll succeeds, the caller must call Polled once.
	Poll(req PollRequest, done func(PollReply))
	// Polled records that a group member's poll has read messages up to and including the offset last, or no messages
	// if delivered is false. It reports whether the member still owns the partition.
	Polled(req PollRequest, last uint64, delivered bool) bool
	// Stored reports a consumer group's offset that was stored by another path than this node's Write.
	Stored(group uint64, o partition.StoreOffset)
	// Watch calls wake once, on a goroutine of the node: when the count of appended bytes in the
	// partition's Stats reaches arrived, or when this node can no longer observe the partition.
	// wake may still be called after stop.
	Watch(group, arrived uint64, wake func()) (stop func())
	// Offset reads a committed consumer offset.
	Offset(group uint64, kind galgo.ConsumerKind, key uint32, done func(partition.OffsetReply))
	// Consumers lists the consumers and groups that have an offset in a partition, and which
	// messages each protects from retention. ok is false if the partition cannot be read now.
	Consumers(group uint64, done func(consumers []partition.Consumer, ok bool))
	// Foresee counts the messages of a partition that a change of its topic would delete, at a time in µs. ok is false if the
	// partition cannot be read now.
	Foresee(group uint64, change *metadata.TopicAlteration, now uint64, done func(_ partition.Forecast, ok bool))
	// Producers lists the sequenced producers of a partition. ok is false unless this node has a replica that can be read now.
	Producers(group uint64, done func(producers []partition.ProducerState, ok bool))
	// Point describes a partition as of an op of the metadata. It gives nil unless this node has a replica that can be read now.
	Point(group, op uint64, done func(*partition.Point))

	// MetadataLeader is Leader for the metadata group. It is cheap enough for every request.
	MetadataLeader() (node membership.NodeID, known bool)
	// Leader reports the primary of a consensus group, as far as this node knows.
	Leader(group uint64, done func(node membership.NodeID, known bool))
	// Groups reports the state of this node's replica of each consensus group.
	Groups(done func(node membership.NodeID, groups []GroupStatus))
	// Corruption reports the corruption that this node has found and repaired.
	Corruption(done func(adminapi.NodeDamage))
	// Transfers reports the progress of the checkpoint transfers to this node.
	Transfers() TransferStatus
	// SetTransferRate limits them to bytes per second until the next start. 0 means no limit.
	SetTransferRate(bytes uint64)
	// StepDown makes this node give up the primary role in consensus groups.
	StepDown(req StepDown, done func([]SteppedDown))

	// Cluster returns the nodes, with the addresses that are advertised to a client at this address.
	Cluster(client netip.Addr) Membership
	// CommitOp returns the commit point of the metadata group, for response headers.
	CommitOp() uint64
	// Host describes the process and the machine.
	Host() Stats
}

// PollRequest requests messages from a partition.
type PollRequest struct {
	Group uint64
	Kind  galgo.ConsumerKind
	// PassThrough is that of the plan's Decompression. A node without the partition needs it before the read.
	PassThrough  compression.Codecs
	Key          uint32
	Member       galgo.ClientID // The member that polls, for a consumer group.
	OwnerEpoch   uint64         // The generation of the group since which the member owns the partition.
	Strategy     galgo.PollingStrategy
	Below        uint64 // See partition.PollRequest.
	SkipsOlder   bool   // See partition.PollRequest. Count must be 0.
	NotBefore    int64  // See partition.PollRequest.
	Uncommitted  bool   // See partition.PollRequest.
	EarlyCommits bool   // See partition.PollRequest. A node without the partition ignores it.
	SkipRemains  bool   // See partition.PollRequest.
	Count        uint32
	Bytes        int             // The limit on the size of the batches. 0 means the size of a frame.
	Plan         *partition.Plan // The node fills it in, and owns it until done is called.
	Handle       any             // Copied from the reply, for Polled.
	// Suspect is the batch at which the previous plan could not be read. The node repairs it from its peers before it
	// plans the read again. If the repair fails, the new plan ends before the batch.
	Suspect *partition.Position
}

type PollReply struct {
	Code   galgo.Code
	Handle any // Identifies the poll of a member until Polled ends it.
}
