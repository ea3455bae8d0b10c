package partition

import "galgo"

// WriteHeader says who asks for a write other than a send, and in which partition. A WriteBody says what is written.
type WriteHeader struct {
	Group   uint64
	Client  galgo.ClientID
	Request uint64
	Member  galgo.ClientID // the member of a consumer group that owns the partition
	User    uint32
	Born    uint64 // of the user, see schema.Actor
	Gate    Gate   // see SendRequest
	// Seen is the metadata op as of which the client's node has checked the permission and the session. It is 0 if no
	// client has asked for the write.
	Seen uint64
	// If HasGeneration is set, Generation is the purge generation to which the offset of the body refers. After a
	// later purge, storing the offset or deleting records fails with CodeInvalidOffset, because it
	// would skip new messages that no consumer has read.
	Generation    uint64
	HasGeneration bool
}

// WriteBody is a value, and not a pointer, of one of the types below. A new type also needs a case in the router's codec and
// in the engine's Write.
type WriteBody interface {
	// Operation and Append make the entry of the log.
	Operation() uint8
	Append(b []byte) []byte
}

func (StoreOffset) Operation() uint8    { return OpStoreOffset }
func (DeleteOffset) Operation() uint8   { return OpDeleteOffset }
func (RevertOffset) Operation() uint8   { return OpNone }
func (Fence) Operation() uint8          { return OpFence }
func (DeleteRecords) Operation() uint8  { return OpDeleteRecords }
func (ReadBarrier) Operation() uint8    { return OpNone }
func (TransactionEnd) Operation() uint8 { return OpEndTransaction }

// DeleteRecords deletes the messages below an offset. CodeInvalidOffset means that the offset is beyond the end of the partition.
type DeleteRecords struct{ Below uint64 }

func (d DeleteRecords) Append(b []byte) []byte { return AppendDeleteRecords(b, d.Below) }

// ReadBarrier changes nothing. After CodeOK, reads of this node include everything that any node had returned for the partition
// before the call. Only a transaction that a primary had returned because of PollRequest.EarlyCommits may still be open. Found
// in the reply says that the next message follows a gap (see Lineage), which needs level 5.
type ReadBarrier struct {
	// AfterQueued makes it include the batches that the primary holds back too, which it otherwise overtakes.
	AfterQueued bool
}

func (ReadBarrier) Append(b []byte) []byte { return b }

// ConsumerOf returns the consumer whose offset a write concerns, or zeros if there is none.
func ConsumerOf(body WriteBody) (kind galgo.ConsumerKind, key uint32) {
	switch b := body.(type) {
	case StoreOffset:
		return b.Kind, b.Key
	case DeleteOffset:
		return b.Kind, b.Key
	case RevertOffset:
		return b.Kind, b.Key
	case Fence:
		return galgo.ConsumerGroup, b.Key
	}
	return 0, 0
}
