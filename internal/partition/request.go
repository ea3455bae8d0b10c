package partition

import "galgo"

// SendRequest is a request to store a batch in the partition of a consensus group.
type SendRequest struct {
	Group      uint64
	Batch      []byte // validated but not stamped; the partition takes ownership
	Client     galgo.ClientID
	Request    uint64
	Idempotent bool // deduplicate retries by Client and Request
	User       uint32
	Born       uint64 // of the user, see schema.Actor
	Gate       Gate   // nil admits the write at once
	// Follows is set on a sequenced batch if an earlier batch of its producer is in flight, or has
	// failed and will be retried. This batch must not overtake the earlier one.
	Follows bool
	// Generation is the purge that the batch must follow, or 0. The metadata shows a new incarnation before the partition
	// has applied the purge, which would then delete a batch that was acknowledged for that incarnation.
	Generation uint32
	// Transaction may be set on a sequenced batch.
	Transaction TransactionProof
}

// Error codes for the verdicts Gap, Fenced and Unknown.
const (
	CodeGap     = galgo.CodeInvalidOffset
	CodeFenced  = galgo.CodeStaleClient
	CodeUnknown = galgo.CodeProducerUnknown
)

// Gate keeps the writes of a client in order. The shard calls Admit on its event loop, just before
// it appends a write to the replicated log. False means that an earlier write of the client is not
// in the log yet; the shard then rejects this write as not accepted. Admit must not block.
type Gate interface{ Admit() bool }

// SendReply is the response to a SendRequest. With CodeOK, the batch is stored at offset Base and
// was committed at Op.
type SendReply struct {
	Code galgo.Code
	Base uint64
	Op   uint64
}

// OffsetRequest holds the arguments of the writes other than SendRequest: storing or deleting a
// consumer's offset, fencing, deleting records, and ending a transaction.
type OffsetRequest struct {
	Group      uint64
	Kind       galgo.ConsumerKind
	Key        uint32
	Offset     uint64
	Monotone   bool           // never move the offset back; set for auto-commit
	Member     galgo.ClientID // the member of a consumer group that owns the partition
	OwnerEpoch uint64         // of that member; see Fence
	Client     galgo.ClientID
	Request    uint64
	User       uint32
	Born       uint64 // of the user, see schema.Actor
	Gate       Gate   // see SendRequest
	// Seen is the metadata op as of which the client's node has checked the permission and the session. It is 0 if no
	// client has asked for the write.
	Seen uint64
	// If HasGeneration is set, Generation is the purge generation to which Offset refers. After a
	// later purge, storing the offset or deleting records fails with CodeInvalidOffset, because it
	// would skip new messages that no consumer has read.
	Generation    uint64
	HasGeneration bool
	End           TransactionEnd
}

// OffsetReply is the response to a read or a write of a consumer's offset.
type OffsetReply struct {
	Code    galgo.Code
	Found   bool
	Stored  uint64
	Current uint64 // offset of the last committed message, 0 when empty
	Op      uint64
}
