package segment

import (
	"cmp"
	"errors"
	"fmt"

	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
)

// Limits of a store, in bytes.
const (
	// SizeMax bounds Config.SegmentSize. A segment may exceed its configured size by less than one batch.
	SizeMax = 1 << 30
	// RecordMax bounds one batch. It is the size of the largest client frame.
	RecordMax = 64 << 20
	// ReplyMax bounds the batches in the reply to one poll: a frame of 64 MiB, less its header of 256 bytes and the 16
	// bytes before the batches. A produce request has more overhead than that, so every batch fits into a reply.
	ReplyMax = 64<<20 - 256 - 16
)

// Defaults for the settings that are zero in a Config.
const (
	defaultSegmentSize    = 1 << 30
	defaultMessagesToSave = 1024
	defaultBytesToSave    = 1 << 20
	defaultIndexInterval  = 32 << 10
	defaultTailBytes      = 4 << 20
)

// indexIntervalMin is the smallest Config.IndexInterval, in bytes.
const indexIntervalMin = 64

// Config identifies a partition and says how its messages are stored. SegmentSize and IndexInterval affect the
// Manifest, so they must be equal on all replicas and must never change for a group.
type Config struct {
	Group     uint64 // id of the partition's consensus group; never reused
	Partition uint32 // id of the partition in its topic; every batch is stamped with it
	Dir       string // directory of the files; "" means Dir(Group)
	Disk      disk.Disk
	Files     *FileCache    // shared with other stores; nil gives this store its own
	Vault     *cipher.Vault // encrypts the batches in segment files; nil turns encryption off

	SegmentSize    uint64 // bytes; the batch that reaches it seals the segment; 0 means 1 GiB
	MessagesToSave uint32 // number of unwritten messages that triggers a write; 0 means 1024
	BytesToSave    uint64 // number of unwritten bytes that triggers a write; 0 means 1 MiB
	Preallocate    bool   // create .log files at their full size, zeroed; Recover truncates them
	IndexInterval  uint32 // bytes of log between index entries; 0 means 32 KiB
	TailBytes      int    // bytes of written batches that stay in memory for polls; 0 means 4 MiB, negative none
	DirectWriteMin int    // size of the smallest batch that gets a direct write; 0 turns direct writes off

	// NeverGathered tells Recover that no earlier process can have made a gathered write; see GatherFloor.
	NeverGathered bool
	// DirectWrites lists the batches above the checkpoint for which the write-ahead log has only a reference. Recover
	// and Install keep their bytes.
	DirectWrites []Extent
	// AllowMissing makes Recover accept a segment file that is missing or too short. Store.Missing lists such files.
	AllowMissing bool
	// Importing tells Recover that the checkpoint is in the middle of an import, whose direct writes have batches of any size.
	Importing bool
	// MayMoveStaged reports whether every release that may open the directory can complete a move; see moveRest. It may be nil.
	MayMoveStaged func() bool
	// IndexesTimes reports whether index files may have the producers' times. Any goroutine calls it. It may be nil.
	IndexesTimes func() bool
}

// withDefaults fills in the defaults and validates the result.
func (c Config) withDefaults() (Config, error) {
	c.SegmentSize = cmp.Or(c.SegmentSize, defaultSegmentSize)
	c.MessagesToSave = cmp.Or(c.MessagesToSave, defaultMessagesToSave)
	c.BytesToSave = cmp.Or(c.BytesToSave, defaultBytesToSave)
	c.IndexInterval = cmp.Or(c.IndexInterval, defaultIndexInterval)
	c.TailBytes = max(cmp.Or(c.TailBytes, defaultTailBytes), 0)
	c.Dir = cmp.Or(c.Dir, Dir(c.Group))
	if c.Files == nil {
		c.Files = NewFileCache(c.Disk, FileCacheDefault)
	}
	return c, c.validate()
}

func (c *Config) validate() error {
	switch {
	case c.Group == 0:
		return errors.New("segment: group 0 is the metadata group; partition groups start at 1")
	case c.Disk == nil:
		return fmt.Errorf("segment: group %d has no disk", c.Group)
	case c.SegmentSize > SizeMax:
		return fmt.Errorf("segment: group %d: segment size %d exceeds the limit of %d", c.Group, c.SegmentSize, SizeMax)
	case c.IndexInterval < indexIntervalMin:
		return fmt.Errorf("segment: group %d: index interval %d is below the minimum of %d", c.Group, c.IndexInterval, indexIntervalMin)
	}
	return nil
}

// short reports whether a segment is smaller than a full one.
func (c *Config) short(s *segment) bool { return s.size < c.SegmentSize }

func (c *Config) indexesTimes() bool { return c.IndexesTimes != nil && c.IndexesTimes() }
