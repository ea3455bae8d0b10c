package data

import (
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// Config is what the driver of a shard's partition groups needs to know.
type Config struct {
	Disk     disk.Disk
	Clock    sched.Clock
	Executor sched.Executor
	Cluster  [16]byte
	Shard    uint32
	replica.Replication
	Pipeline int // ops of a group that wait for their quorum; twice as many requests may wait behind them

	WALFileSize int64
	WALSpare    int
	Salt        uint64        // unguessable; see wal.Options
	SyncApart   int           // a log write of so many bytes is synced beside the next one; 0: 256 KiB
	Vault       *cipher.Vault // seals log, table and segments; nil: all is in the clear
	// WALLimit is the size of the live log in bytes at which a checkpoint is due.
	WALLimit int64
	// DirectFrom is the size in bytes from which a batch is written to its segment alone, and
	// not to the log; 0: none is.
	DirectFrom int
	// TailBytes is how much each partition keeps in memory for polls, TailsBytes
	// how much all of the shard together.
	TailBytes  int
	TailsBytes int64
	Files      *segment.FileCache
	// UnsyncedMax is how many groups may have segments written and not synced, which
	// keeps their files open, before a checkpoint is due; 0: any number.
	UnsyncedMax int

	// GroupDeleted reports whether the metadata has deleted a consumer group of the
	// partition's topic; nil: none is ever deleted.
	GroupDeleted func(partition vsr.GroupID, group uint32) bool
	// MetadataSound reports whether deletions may follow from the metadata here; nil: always.
	MetadataSound func() bool
	// Limits is nil if retention is applied only by Retain.
	Limits Limits
	// Producers is partition.Config.Producers.
	Producers int
	// Moved tells that Stats returns another object for a group from now on.
	Moved   func(vsr.GroupID)
	Observe func(*vsr.Prepare) // see MetadataConfig
	Fail    func(error)
	Note    func(msg string, args ...any)
}

// machineConfig is what the machine of a partition needs to know.
func (c *Config) machineConfig(s shard.GroupSpec) partition.Config {
	return partition.Config{
		Incarnation: s.Incarnation, Producers: c.Producers,
		Config: segment.Config{
			Group: uint64(s.ID), Partition: s.Partition,
			Disk: c.Disk, Files: c.Files, Vault: c.Vault, TailBytes: c.TailBytes, DirectWriteMin: c.DirectFrom,
			SegmentSize: s.SegmentSize, MessagesToSave: s.MessagesToSave, BytesToSave: s.BytesToSave, Preallocate: s.Preallocate,
		},
	}
}
