package sched

// Queue names a queue of jobs that run one at a time, in order.
type Queue uint8

// Lanes of an Executor. Jobs of different lanes may run at the same time.
const (
	// QueueLog owns the write-ahead log: appends, witness marks, reclaiming.
	QueueLog Queue = iota
	// QueueSync syncs the write-ahead log beside that.
	QueueSync
	// QueueSegments owns the segment files of all groups of the shard.
	QueueSegments
	// QueueCheckpoint owns the superblock and the checkpoint files.
	QueueCheckpoint
	// QueueTransfer serves other replicas from this disk, and takes checkpoints from them.
	QueueTransfer
	// QueueScrub reads files again, and looks at damage.
	QueueScrub
	// QueueDirectWrite is the first of DirectQueues lanes that write large batches to their segments.
	QueueDirectWrite
	// QueueDirectSync is the first of as many that sync them.
	QueueDirectSync = QueueDirectWrite + DirectQueues
	queueCount      = QueueDirectSync + DirectQueues
)

// DirectQueues is how many groups of a shard write, and how many sync, at the same time. A disk
// takes more from several syncs at once than from one after the other.
const DirectQueues = 4

// Queues is the number of lanes an Executor has to serve.
const Queues = int(queueCount)

// Executor runs jobs off the loop and brings their completions back to it.
type Executor interface {
	// Go queues job on the lane. When it has run, done is called on the loop
	// with its error, later and never from within Go. Neither may be nil.
	Go(queue Queue, job func() error, done func(error))
}

// Clock tells the time in µs since the Unix epoch. It may stand still or go
// back; whoever needs growing times makes them so.
type Clock interface{ Now() uint64 }
