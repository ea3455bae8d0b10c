package partition

import "galgo"

// SendRequest stores a batch in the partition of a consensus group.
type SendRequest struct {
	Group      uint64
	Batch      []byte // whole and valid, not yet stamped; belongs to the partition from now on
	Client     galgo.ClientID
	Request    uint64
	Idempotent bool // a request with this number of this client is stored once
	User       uint32
	Born       uint64 // of the user, see metadata.Actor
	Gate       Gate   // nil: nothing is asked
	// Follows says of a sequenced send that one before it is under way, or has failed and will come again.
	// It must not overtake that one.
	Follows bool
}

// Refusals of sequenced sends, see Gap and Fenced.
const (
	CodeGap    = galgo.CodeInvalidOffset
	CodeFenced = galgo.CodeStaleClient
)

// Gate keeps the writes of a client in order. It is asked on the loop of a group, just before a write goes
// into the log: false means that an earlier write of the client is not in the log yet, and refuses this
// one as not accepted. It must not block.
type Gate interface{ Admit() bool }

// SendReply answers a SendRequest. CodeOK: stored at Base, committed at Op.
type SendReply struct {
	Code galgo.Code
	Base uint64
	Op   uint64
}

// OffsetRequest writes a consumer's offset.
type OffsetRequest struct {
	Group      uint64
	Kind       galgo.ConsumerKind
	Key        uint32
	Offset     uint64
	Monotone   bool           // auto-commit: never moves back
	Member     galgo.ClientID // of a consumer group: who has the partition
	OwnerEpoch uint64         // and since when, see metadata.ConsumerGroup.Tenure
	Client     galgo.ClientID
	Request    uint64
	User       uint32
	Born       uint64 // of the user, see metadata.Actor
	Gate       Gate   // see SendRequest
	// Generation, if HasGeneration, is that of the last purge before the message at Offset. After a later purge
	// a store or trim is refused with CodeInvalidOffset: it would pass over messages that nobody has read.
	Generation    uint64
	HasGeneration bool
}

// OffsetReply answers reads and writes of consumer offsets.
type OffsetReply struct {
	Code    galgo.Code
	Found   bool
	Stored  uint64
	Current uint64 // offset of the last committed message, 0 when empty
	Op      uint64
}
