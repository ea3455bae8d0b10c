package partition

import (
	"slices"

	"galgo"
)

// TransactionProof says that a batch belongs to a transaction, and when that was last known to be open. The zero value
// is for a batch outside any transaction.
type TransactionProof struct {
	Begun uint64 // the op of the metadata that began the transaction
	Seen  uint64 // an op after which it was open and included the partition
}

// The codes with which a partition refuses the batch of a transaction.
const (
	// CodeStaleProof means that the transaction may have ended. If it has not, a retry has a newer proof.
	CodeStaleProof = galgo.CodeConsumerGroupPartitionNotOwned
	// CodeTooManyRanges means that the transaction has reached RangeLimits.Transaction.
	CodeTooManyRanges = galgo.CodeTooManyConsumerOffsets
)

// RangeLimits bound the ranges of offsets that partitions remember for open and aborted transactions, because each takes
// memory, and space in every checkpoint. Only primaries apply them.
type RangeLimits struct {
	Transaction, Partition, Shard int
	// Aborted is the number of aborted ranges in a partition at which their messages are removed, so that they can be forgotten.
	Aborted int
	// Few is the number of ranges that a partition may have even if its shard is at its limit.
	Few int
}

// The names of RangeLimits.Partition and RangeLimits.Shard in logs and metrics.
const (
	LimitPartitionRanges = "transaction_ranges_per_partition"
	LimitShardRanges     = "transaction_ranges_per_shard"
)

// DefaultRangeLimits are the limits outside simulations.
var DefaultRangeLimits = RangeLimits{Transaction: 1 << 18, Partition: 1 << 20, Shard: 1 << 22, Aborted: 1 << 12, Few: 64}

// A primary remembers each end of a transaction for recentEndsTime µs, but no more than recentEndsMax ends.
const (
	recentEndsTime = 2e6
	recentEndsMax  = 1024
)

// recentEnds keeps a batch from following the end of its transaction in the log, where nothing would end it again.
//
// A transaction is decided after every op at which it was open. So if its end is in the log, either ends has it, or
// forgotten is above the proof of the batch.
type recentEnds struct {
	forgotten uint64 // the highest TransactionEnd.Decided in the log that is not in ends
	ends      []recentEnd
}

type recentEnd struct{ begun, decided, time uint64 }

// NoteEnd records that an OpEndTransaction was appended to the replicated log at a time in µs.
func (f *Frontier) NoteEnd(e TransactionEnd, time uint64) {
	r := &f.ended
	for len(r.ends) > 0 && (len(r.ends) >= recentEndsMax || r.ends[0].time+recentEndsTime < time) {
		r.forgotten, r.ends = max(r.forgotten, r.ends[0].decided), r.ends[1:]
	}
	r.ends = append(r.ends, recentEnd{e.Begun, e.Decided, time})
}

// Admits reports whether the end of a transaction is certainly not in the replicated log.
func (f *Frontier) Admits(p TransactionProof) bool {
	return p.Seen >= f.ended.forgotten && !slices.ContainsFunc(f.ended.ends, func(e recentEnd) bool { return e.begun == p.Begun })
}
