package data

import (
	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/space"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// Config configures a data shard. Its callbacks run on the shard's event loop, or during recovery.
type Config struct {
	Disk     disk.Disk
	Clock    sched.Clock
	Executor sched.Executor
	Cluster  [16]byte
	Shard    uint32
	Shards   uint32 // on this node; with 0, groups do not quiesce
	replica.Replication
	Pipeline int // maximum number of uncommitted ops in a group; twice as many requests may be queued

	WALFileSize  int64
	WALSpare     int
	Salt         uint64        // unguessable; see wal.Options
	TrustBodies  bool          // see wal.Options
	Reproducible bool          // see compression.Limits
	SyncApart    int           // see replica.LogWriterConfig
	Vault        *cipher.Vault // encrypts the WAL, the tables and the segments; nil means no encryption
	// WALLimit is the size of the live WAL in bytes at which a checkpoint is due.
	WALLimit int64
	// DirectFrom is the size in bytes of the smallest batch that is written directly to its
	// segment, bypassing the WAL. 0 disables direct writes.
	DirectFrom int
	// NeverGathered is that of segment.Config.
	NeverGathered bool
	// TailBytes limits the batches that one partition keeps in memory for polls, and TailsBytes
	// those of the whole shard.
	TailBytes  int
	TailsBytes int64
	// RecoveredBytes limits the batches that wait in memory for their commit after a start, if it is more than TailsBytes.
	RecoveredBytes int64
	Files          *segment.FileCache
	// UnsyncedMax is the number of segments with unsynced writes above which a checkpoint is
	// due, because each keeps two files open. At twice as many, every write is synced. 0 means no limit.
	UnsyncedMax int

	// Transfers measures and throttles the transfers to all shards. TransferWindow limits the bytes
	// that the transfers to this one have requested or hold in memory. A single node needs neither.
	Transfers      *shard.TransferMeter
	TransferWindow int
	// Space decides who may use the disk. It may be nil.
	Space *space.Manager
	// EraseAfter is the number of passes of retention after which deleted messages are erased from the WAL; 0 means never.
	EraseAfter int
	// AwaitsRaise reports whether the cluster is below the feature level that this release serves. The shard then proposes
	// nothing, and leaves no file that an earlier release could not handle. It runs on any goroutine, and may be nil.
	AwaitsRaise func() bool
	// Level returns the feature level of the cluster, above which no op may be proposed. It may be nil.
	Level func() schema.Level

	// ResumedMax, unless 0, overrides the number of groups that wake together, so that a simulation
	// reaches it.
	ResumedMax int

	// GroupDeleted reports whether the metadata has deleted a consumer group of the partition's
	// topic. It may be nil.
	GroupDeleted func(partition vsr.GroupID, group uint32) bool
	// CheckPlacement returns the code for the partition.SendRequest.Placement of a send or a seek. Nil admits all.
	CheckPlacement func(vsr.GroupID, *partition.SendRequest) galgo.Code
	// EndedSessions returns a function that reports whether a shared session had ended at the time of this call. It may
	// be nil.
	EndedSessions func() func(session uint64) bool
	// TransactionForgotten reports whether the metadata is sound, has passed the op that began a transaction, and has
	// its partition but not that transaction. op is the last one of the metadata. It may be nil.
	TransactionForgotten func(in vsr.GroupID, begun uint64) (op uint64, forgotten bool)
	// Ranges, unless it is zero, overrides partition.DefaultRangeLimits, so that a simulation reaches them.
	Ranges partition.RangeLimits
	// MetadataSound reports whether this node's metadata is trustworthy enough to delete data
	// because of it. Nil means that it always is.
	MetadataSound func() bool
	// IsRemote reports whether the node reads a partition from other nodes. It may be nil.
	IsRemote func(group uint64) bool
	// IsMemberIDIssued is that of the metadata, for Recover. It may be nil.
	IsMemberIDIssued func(id uint64) bool
	// Histories may be nil.
	Histories *Histories
	// Clocks times the leases and delays of queues.
	Clocks sched.Clocks
	// QueueBytes is the size of all queues from which each has only a share; at most partition.ShardQueueBytesMax.
	QueueBytes uint64
	// Limits supplies the retention rules between passes. If it is nil, only Shard.Retain applies
	// retention.
	Limits Limits
	// Cleaners orders the passes of compaction of all shards; nil turns compaction off. CleanerMemory is
	// compaction.Config.Memory. Post runs a function on the event loop, and Random is unguessable.
	Cleaners      *shard.CleanerQueues
	CleanerMemory int
	Post          func(func()) bool
	Random        func() uint64
	// Producers is the size of each partition's deduplication table; see
	// partition.Config.Producers.
	Producers int
	// Moved reports that Shard.PartitionStats returns a new object for a group. It may be nil.
	Moved   func(vsr.GroupID)
	Observe func(*vsr.Prepare) // called before each op is applied, including during recovery; may be nil
	// Applied is like Observe, but is called afterwards.
	Applied func(*vsr.Prepare, *partition.Machine, partition.Result)
	Fail    func(error)
	Note    func(msg string, args ...any)

	offline bool // set by Offline
}

func (c *Config) levelHas(what schema.Capability) bool { return c.Level != nil && c.Level().Has(what) }

func (c *Config) awaitsRaise() bool { return c.AwaitsRaise != nil && c.AwaitsRaise() }

// logOptions returns the options for the log of a shard.
func (c *Config) logOptions(shard uint32) wal.Options {
	return wal.Options{
		TrustBodies: c.TrustBodies,
		FileSize:    c.WALFileSize, FilesSpare: c.WALSpare, Salt: c.Salt, Vault: c.Vault, Cluster: c.Cluster, Replica: uint8(c.Node), Shard: shard,
		Repairable: c.RepairLogs,
	}
}

// machineConfig returns the configuration of a partition's state machine.
func (c *Config) machineConfig(s shard.GroupSpec) partition.Config {
	return partition.Config{
		Incarnation: s.Incarnation, Producers: c.Producers,
		Config: segment.Config{
			Group: uint64(s.ID), Partition: s.Partition,
			Disk: c.Disk, Files: c.Files, Vault: c.Vault, TailBytes: c.TailBytes, DirectWriteMin: c.DirectFrom,
			NeverGathered: c.NeverGathered, MayMoveStaged: func() bool { return !c.awaitsRaise() },
			IndexesTimes: func() bool { return c.levelHas(schema.IndexedTimes) },
			SegmentSize:  s.SegmentSize, MessagesToSave: s.MessagesToSave, BytesToSave: s.BytesToSave, Preallocate: s.Preallocate,
		},
	}
}

// Offline completes the configuration of a shard that is only recovered, and never runs.
func Offline(c Config) Config {
	c.Clock, c.Executor, c.Pipeline = replica.Inert{}, replica.Inert{}, vsr.PipelineCeiling
	c.Fail, c.Note, c.offline = func(error) {}, func(string, ...any) {}, true
	return c
}
