package backend

// Op is an operation of Backend.Write. Its number is not stored or sent anywhere.
type Op uint8

const (
	// StoreOffset stores req.Offset as the offset of a consumer.
	StoreOffset Op = iota
	// DeleteOffset deletes the offset of a consumer.
	DeleteOffset
	// Fence makes the partition refuse offsets of a consumer group that carry an older owner epoch than the epoch in
	// req. After CodeOK, reads of this node include every offset that was accepted before. CodeResourceNotFound means
	// that another member owns the partition.
	Fence
	// DeleteRecords deletes the messages below req.Offset. CodeInvalidOffset means that the offset
	// is beyond the end of the partition.
	DeleteRecords
	// ReadBarrier changes nothing. After CodeOK, reads of this node include everything that any
	// node had returned for the partition before the call. Only a transaction that a primary had
	// returned because of PollRequest.EarlyCommits may still be open. Found in the reply says that the
	// next message follows a gap (see partition.Lineage), which needs level 5.
	ReadBarrier
	// EndTransaction applies req.End. It has no user, because a decided transaction must end whatever the permissions are.
	EndTransaction
)

// Idempotent reports whether an operation with an unknown outcome may be sent again.
func (op Op) Idempotent() bool { return op == Fence || op == EndTransaction }
