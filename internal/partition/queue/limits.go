package queue

// These limits decide the effect of ops, so they must not change within a feature level.
const (
	// TrackedMax bounds the messages of a queue in one partition that are scanned and not finished. At this limit the queue
	// scans no further. It is checked before a scan, so the last one may exceed it.
	TrackedMax = 10_000_000
	// LeasedMax bounds Rules.LeasedMax.
	LeasedMax = 1 << 16
	// ReasonMax bounds the text of a worker's reason, in bytes.
	ReasonMax = 512
	// ReasonsMax bounds these texts in one partition of a queue. Later dead letters have only their Cause.
	ReasonsMax = 32 << 20
	// ExportedMax bounds the runs of dead letters that can be brought back from a dead-letter topic.
	ExportedMax = 1 << 18
	// BackoffsMax bounds the length of Rules.Backoff.
	BackoffsMax = 16
	// TimeMax is the end of the year 9999 in ms. It bounds durations too, so that no sum overflows.
	TimeMax = 253_402_300_799_999

	// FloorMin and FloorMax bound Op.Floor, in bytes.
	FloorMin, FloorMax = 2 << 10, 64 << 10

	// ScanRunsMax bounds the runs of a Scan.
	ScanRunsMax = 1 << 13
	// WeightMax bounds the sum of Step.Weight in an op, and so the time for which the op keeps an event loop busy.
	WeightMax = 1 << 17
	// ListMax bounds the messages in the result of List.
	ListMax = 1 << 12

	// takeRunsMax bounds the runs of a take, because each needs a read of its own.
	takeRunsMax = 256
	// portion bounds the runs that one op wakes or expires, and that one step revives or discards.
	portion = 1 << 12
	// setAsideMax bounds the runs that the takes of one op make Waiting.
	setAsideMax = 1 << 13
	// exportedRunsMax bounds the runs in the state Exported, and ExportedMax does under Rules.Redrives. The oldest are forgotten.
	exportedRunsMax = 1 << 12
	// exportedReasonsMax bounds their reasons, in bytes. The copies have them too.
	exportedReasonsMax = exportedRunsMax * ReasonMax

	// While a partition has leases, its primary records the time at least every tickInterval, in µs. A longer pause than
	// leaseStepMax means that the partition took no ops. Workers could not renew then, so it does not count towards a lease.
	tickInterval = 1_000_000
	leaseStepMax = 2 * tickInterval

	// runSize and leaseSize are the usual bytes of a packed run.
	runSize, leaseSize = 8, 16
	// An ordered queue adds keySize to each run, waitingSize to a Waiting one, and lineSize to each message that makes its key busy.
	keySize, waitingSize, lineSize = 8, 24, 96
)
