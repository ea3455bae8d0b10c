package sched

// Queue identifies an I/O queue. The jobs of one queue run one at a time, in order.
type Queue uint8

// The queues of an Executor. Jobs of different queues may run concurrently.
const (
	// QueueLog writes the write-ahead log: appends, sync markers and the retirement of files.
	QueueLog Queue = iota
	// QueueSync syncs the write-ahead log while QueueLog keeps writing.
	QueueSync
	// QueueCheckpoint owns the superblock and the checkpoint files.
	QueueCheckpoint
	// QueueRepair reads ops for peers. They request hundreds at a time, so a chunk of a checkpoint
	// that waited behind them would arrive after its transfer has timed out.
	QueueRepair
	// QueueTransfer reads checkpoints for peers, and verifies the checkpoints that peers send.
	QueueTransfer
	// QueueScrub verifies files and examines corrupt ranges.
	QueueScrub
	// QueueStaging is the first of StagingQueues queues that stage and install the segments that
	// peers send.
	QueueStaging
	// QueueDirectWrite is the first of DirectQueues queues that write large batches directly to
	// their segments.
	QueueDirectWrite = QueueStaging + StagingQueues
	// QueueDirectSync is the first of DirectQueues queues that sync those writes.
	QueueDirectSync = QueueDirectWrite + DirectQueues
	// QueueCleaner reads and rewrites segments for compaction.
	QueueCleaner = QueueDirectSync + DirectQueues
	// QueueSegments is the first of SegmentQueues queues that own segment files; see SegmentQueue.
	QueueSegments = QueueCleaner + 1
	queueCount    = QueueSegments + SegmentQueues
)

// DirectQueues is the number of direct writes, and of their syncs, that a shard runs concurrently.
// A disk has a higher throughput with concurrent syncs than with sequential ones.
const DirectQueues = 4

// SegmentQueues is the number of partitions of a shard that change their segment files concurrently. While a checkpoint
// waits for the sync of one, the others are written.
const SegmentQueues = 4

// SegmentQueue returns the queue that owns the segment files of a group.
func SegmentQueue(group uint64) Queue { return QueueSegments + Spread(group, SegmentQueues) }

// Spread assigns a group to one of n queues. It uses all bits of the id, because the ids of a shard are equal modulo the
// number of shards.
func Spread(group, n uint64) Queue { return Queue(group * 0x9e3779b97f4a7c15 >> 32 % n) }

// StagingQueues is the number of partitions of a shard that stage segments concurrently. A small
// partition needs several syncs, and a filesystem merges concurrent ones.
const StagingQueues = 8

// Queues is the number of queues that an Executor must serve.
const Queues = int(queueCount)

// Executor runs jobs off the event loop and delivers their results back to it.
type Executor interface {
	// Go adds a job to a queue. After the job has run, done is called on the event loop with its
	// error, never from within Go. Neither function may be nil.
	Go(queue Queue, job func() error, done func(error))
}

// Clock returns the time in µs since the Unix epoch. It is not monotonic.
type Clock interface{ Now() uint64 }
