package partition

import (
	"cmp"
	"fmt"

	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
)

// Limits of a partition.
const (
	// SegmentSizeMax bounds Config.SegmentSize in bytes. A segment may pass its
	// size by less than one batch.
	SegmentSizeMax = 1 << 30
	// RecordMax bounds one batch record in bytes: the largest client frame.
	RecordMax = 64 << 20
	// ConsumersMax bounds the stored offsets of consumers and groups together.
	ConsumersMax = 1 << 16
	// ProducersMax bounds the clients whose numbered sends are remembered.
	ProducersMax = 1 << 12
	// ProducerRingMax bounds the numbers remembered of one client.
	ProducerRingMax = 1 << 10
	// SegmentsMax bounds the segments of a partition.
	SegmentsMax = 1 << 20
	// ReplyMax bounds the batch bytes of one poll: a frame of 64 MiB without its
	// header of 256 bytes and the 16 bytes that precede the batches. The frame
	// in which a record arrives has more bytes around it than these, so every
	// record fits into a reply.
	ReplyMax = 64<<20 - 256 - 16
)

// Defaults of settings that are zero in a Config.
const (
	defaultSegmentSize    = 1 << 30
	defaultMessagesToSave = 1024
	defaultBytesToSave    = 1 << 20
	defaultIndexInterval  = 32 << 10
	defaultTailBytes      = 4 << 20
	defaultConsumers      = ConsumersMax
	defaultProducers      = 1024
	defaultProducerRing   = 64
	indexIntervalMin      = 64
)

// Config names a partition and says how it is stored. SegmentSize, IndexInterval
// and the limits Consumers, Producers and ProducerRing affect the replicated
// state: they must be equal on all replicas and never change for a group.
type Config struct {
	Group       uint64 // the consensus group, never reused
	Incarnation uint64 // metadata revision that created the partition
	Stream      uint32
	Topic       uint32
	Partition   uint32
	Dir         string // of the group's files; "" is groups/<group, 20 digits>
	Disk        disk.Disk
	Files       *FileCache    // shared with other partitions; nil: this one has its own
	Vault       *cipher.Vault // encrypts the messages in segment files; nil: not encrypted

	SegmentSize    uint64 // bytes; the batch that reaches it is the last of its segment; 0 is 1 GiB
	MessagesToSave uint32 // unwritten messages that make a write due; 0 is 1024
	BytesToSave    uint64 // unwritten bytes that make a write due; 0 is 1 MiB
	Preallocate    bool   // make a segment file in its full size, zeroed; a restart cuts it
	IndexInterval  uint32 // bytes of log between index entries; 0 is 32 KiB
	TailBytes      int    // written batches kept in memory for polls; 0 is 4 MiB, negative none
	DirectWriteMin int    // bytes from which a batch is placed, see place.go; 0: none is

	// DirectWrites are the batches of the operations above the checkpoint that the log names and
	// does not hold. It is for Open and Restore.
	DirectWrites []Extent
	// AllowMissing has Open go on if a segment is missing or too short. The host asks Machine.Lacks.
	AllowMissing bool

	Consumers    int // stored offsets, 1..ConsumersMax; 0 is ConsumersMax
	Producers    int // clients remembered, 1..ProducersMax; 0 is 1024
	ProducerRing int // numbers remembered of each, 1..ProducerRingMax; 0 is 64
}

// withDefaults fills what is zero and refuses what is out of range.
func (c Config) withDefaults() (Config, error) {
	c.SegmentSize = cmp.Or(c.SegmentSize, defaultSegmentSize)
	c.MessagesToSave = cmp.Or(c.MessagesToSave, defaultMessagesToSave)
	c.BytesToSave = cmp.Or(c.BytesToSave, defaultBytesToSave)
	c.IndexInterval = cmp.Or(c.IndexInterval, defaultIndexInterval)
	c.TailBytes = cmp.Or(c.TailBytes, defaultTailBytes)
	c.Consumers = cmp.Or(c.Consumers, defaultConsumers)
	c.Producers = cmp.Or(c.Producers, defaultProducers)
	c.ProducerRing = cmp.Or(c.ProducerRing, defaultProducerRing)
	c.Dir = cmp.Or(c.Dir, Dir(c.Group))
	c.TailBytes = max(c.TailBytes, 0)
	if c.Files == nil {
		c.Files = NewFileCache(c.Disk, FileCacheDefault)
	}
	return c, c.validate()
}

func (c *Config) validate() error {
	switch {
	case c.Group == 0:
		return fmt.Errorf("partition: group 0 is the metadata group, partitions count from 1")
	case c.Disk == nil:
		return fmt.Errorf("partition: group %d has no disk", c.Group)
	case c.SegmentSize > SegmentSizeMax:
		return fmt.Errorf("partition: group %d: segment size %d, limit %d", c.Group, c.SegmentSize, SegmentSizeMax)
	case c.IndexInterval < indexIntervalMin:
		return fmt.Errorf("partition: group %d: index interval %d, least %d", c.Group, c.IndexInterval, indexIntervalMin)
	case c.Consumers < 1 || c.Consumers > ConsumersMax:
		return fmt.Errorf("partition: group %d: %d consumers, want 1..%d", c.Group, c.Consumers, ConsumersMax)
	case c.Producers < 1 || c.Producers > ProducersMax:
		return fmt.Errorf("partition: group %d: %d producers, want 1..%d", c.Group, c.Producers, ProducersMax)
	case c.ProducerRing < 1 || c.ProducerRing > ProducerRingMax:
		return fmt.Errorf("partition: group %d: ring of %d numbers, want 1..%d", c.Group, c.ProducerRing, ProducerRingMax)
	}
	return nil
}
