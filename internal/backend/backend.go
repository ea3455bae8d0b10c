package backend

import (
	"net/netip"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

// Backend is what the broker needs of the node. Methods may be called from any
// goroutine and do not block on I/O; a done function is called exactly once,
// on a goroutine of the node, and must not block: it may only hand the result on.
type Backend interface {
	// View is the committed metadata as of now. A view taken after a done
	// function ran includes what that function reported.
	View() *metadata.View
	// Current reports whether View is up to date, as far as this node can know.
	Current() bool
	// Fresh runs done when View holds what any node had acknowledged before the call;
	// with false if that could not be found out in time.
	Fresh(done func(ok bool))
	// Stats are the node's numbers of a partition group; false when the node
	// does not (yet) have the group.
	Stats(group uint64) (partition.Snapshot, bool)
	// Shown runs done when Stats of a group include all that clients of this node were told is
	// stored; with false if that takes too long.
	Shown(group uint64, done func(ok bool))

	// Metadata runs an operation of the metadata group: 128..149 as the client
	// sent them (the node admits, rewrites and proposes them), but for those that
	// carry a secret, which come as metadata.NewUser, NewPassword and NewToken;
	// 1 Register (User authenticated by the broker, Body a metadata.Credential),
	// 3 Logout and 98 Detach.
	Metadata(req metadata.Request, done func(metadata.Response))

	// Send stores a batch in a partition group. req.Batch is owned by the node
	// from now on and must have passed wire validation.
	Send(req partition.SendRequest, done func(partition.SendReply))
	// Write runs an operation other than a send in the log of a partition.
	Write(op Op, req partition.OffsetRequest, done func(partition.OffsetReply))
	// Poll resolves a poll against committed data into req.Plan, which the caller
	// reads, off the node's loops (partition.Plan.Read), and may use again.
	//
	// A poll for a consumer group is that of req.Member, and is refused with
	// CodeConsumerGroupPartitionNotOwned unless the member may poll the partition. If it
	// is answered with CodeOK, Polled has to be called with the same request, once.
	Poll(req PollRequest, done func(PollReply))
	// Polled tells what the poll of a member has yielded, up to the offset last if any.
	// It reports whether the member may still be given that.
	Polled(req PollRequest, last uint64, any bool) bool
	// Stored reports that an offset of a consumer group was stored other than by Write.
	Stored(req partition.OffsetRequest)
	// Watch calls wake once, on a goroutine of the node: when Stats of the group show as many bytes that have
	// arrived, or when it is not known any more whether they will. A watch that was stopped may still wake.
	Watch(group, arrived uint64, wake func()) (stop func())
	// Offset reads a committed consumer offset.
	Offset(group uint64, kind galgo.ConsumerKind, key uint32, done func(partition.OffsetReply))
	// Consumers lists the consumers and groups with an offset in a partition, and what each keeps from retention.
	// ok is false if the partition cannot be read now.
	Consumers(group uint64, done func(consumers []partition.Consumer, ok bool))

	// Leader tells which replica leads a group, as far as this node knows.
	Leader(group uint64, done func(replica uint8, known bool))
	// Groups tells how this node stands in each of its consensus groups.
	Groups(done func(replica uint8, groups []GroupStatus))
	// Damage tells what this node has found damaged, and mended.
	Damage(done func(Damage))
	// StepDown has this node give up the primaryship of groups.
	StepDown(req StepDown, done func([]SteppedDown))

	// Cluster is the roster as a client with this address is told of it.
	Cluster(client netip.Addr) Roster
	// CommitOp is the commit point of the metadata group, for reply headers.
	CommitOp() uint64
	// Host describes the process and the machine.
	Host() Stats
}

// PollRequest asks a partition group for messages.
type PollRequest struct {
	Group    uint64
	Kind     galgo.ConsumerKind
	Key      uint32
	Member   galgo.ClientID // of a consumer group
	Tenure   uint64         // since when it has the partition
	Strategy galgo.PollingStrategy
	Count    uint32
	Bytes    int             // of batch records, at most; 0: what a frame holds
	Plan     *partition.Plan // filled by the node, the caller's again when done has run
	Ticket   any             // what the reply had, for Polled
	// Suspect is where the last plan could not be read (partition.Plan.ReadOrSuspect). The node gets that batch from its
	// peers before it plans again. If it cannot, the plan is lenient.
	Suspect *partition.Position
}

// PollReply answers a PollRequest.
type PollReply struct {
	Code   galgo.Code
	Ticket any // of a member's poll that is under way: Polled wants it back
}
