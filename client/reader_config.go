package client

import (
	"fmt"
	"math"
	"slices"
	"time"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

const commitIntervalDefault = time.Second

// ReaderConfig configures a [Reader]. Only Topics or Match is required.
//
// Its functions are called within the methods of the reader, on the goroutine that reads. They may call Commit, Lag and
// Seek.
type ReaderConfig struct {
	// Topics are full names, such as "shop.orders".
	Topics []string
	// Match adds the topics that the user may poll and whose full names it accepts. Unless the reader has an End, that includes
	// those which appear later, from their beginning. The reader drops such a topic without an error when it is deleted.
	// One that the user may no longer poll is dropped too, but may fail a read first.
	Match func(name string) bool
	// Group is the consumer group whose members share the partitions. It is created in each topic that lacks it. Without
	// a group the reader reads alone, and stores no offsets.
	Group string
	// Partitions limits a reader without a group to these partitions of each topic. Otherwise it reads all, also those
	// that are added later.
	Partitions []uint32
	// Start is where to begin; the default is [Beginning]. In a group it applies only to the first members, which
	// commit it at once. Later members continue at the commits, and read a partition without one from its beginning.
	// So does any reader with a partition that is added while it runs.
	Start Position
	// End is the position before which the reader stops; the default is never. A member of a group stops when it has
	// read its own partitions.
	End Position

	// ReuseRecords saves a copy of each record. A record and its bytes are then valid only until the reader is asked for
	// the next one; [galgo.Record.Clone] keeps one.
	ReuseRecords bool
	// VerifyChecksums makes the reader fail at messages that have changed on their way; see [Batch.Verify].
	VerifyChecksums bool

	// ManualCommit leaves all commits of records to [Reader.Commit]. Otherwise a member commits the handled records at
	// intervals, before it gives up a partition, and in [Reader.Close].
	ManualCommit bool
	// CommitInterval is that interval; 0 means 1 s.
	CommitInterval time.Duration

	// OnAssigned is called with partitions before their first records.
	OnAssigned func([]TopicPartition)
	// OnRevoked is called with partitions after their last records. If another member owns them already, as after a lost
	// connection, a commit has no effect.
	OnRevoked func([]TopicPartition)
	// OnLost is called if records were deleted before they were read. Without it, the reader returns the error.
	OnLost func(*LostError)
	// OnOutage is called each time that a call fails for the whole retry budget. The reader keeps retrying until the
	// context is done.
	OnOutage func(error)
	// OnStalled is called once when the servers have kept a partition waiting at an offset for 5 s, as they do without a primary,
	// or while the store of cold messages is away. The reader keeps retrying, and reads the other partitions.
	OnStalled func(p TopicPartition, offset uint64)
	// OnIdle is called before the reader waits for the server. A program that buffers its output can flush it here.
	OnIdle func()
}

func (c *ReaderConfig) check() error {
	switch {
	case len(c.Topics) == 0 && c.Match == nil:
		return badOption("the reader has no Topics, and no Match")
	case hasDuplicates(c.Topics) || hasDuplicates(c.Partitions):
		return badOption("the reader has a topic or a partition twice")
	case c.Group != "" && len(c.Partitions) > 0:
		return badOption("a group assigns the partitions of its members: set either Group or Partitions")
	case c.Group == "" && c.ManualCommit:
		return badOption("only a group stores offsets: set Group, or leave out ManualCommit")
	case c.CommitInterval < 0:
		return badOption("CommitInterval is %v, want 0 or more", c.CommitInterval)
	case c.Group != "" && galgo.ValidateName(c.Group) != nil:
		return badOption("the name of the group: %v", galgo.ValidateName(c.Group))
	}
	return nil
}

func hasDuplicates[T string | uint32](all []T) bool {
	return len(slices.Compact(slices.Sorted(slices.Values(all)))) < len(all)
}

// TopicPartition names a partition.
type TopicPartition struct {
	Topic     string
	Partition uint32
}

// Position is a place in each partition. The zero value selects the default.
type Position struct {
	kind  positionKind
	value uint64
}

type positionKind uint8

const (
	atBeginning positionKind = iota + 1
	beforeEnd                // by value records
	atTime                   // value is in µs
	atOffset
	atRecordTime // value is in µs
)

// Beginning is the oldest record that a partition retains.
func Beginning() Position { return Position{kind: atBeginning} }

// End is the place after the newest record, at the time when the reader starts or seeks.
func End() Position { return Last(0) }

// Last is n records before [End].
func Last(n uint64) Position { return Position{beforeEnd, n} }

// AtTime is the first record that the server stored at t or later. See also [AtRecordTime].
func AtTime(t time.Time) Position { return Position{atTime, uint64(max(t.UnixMicro(), 0))} }

// AtOffset is the record at an offset. A reader waits for an offset that the partition has not reached, and reports the
// records from an offset that is no longer retained as lost.
func AtOffset(offset uint64) Position { return Position{atOffset, offset} }

// never is an offset that no partition reaches.
const never = math.MaxUint64

// strategy is what the server must locate for offsetIn.
func (p Position) strategy() galgo.PollingStrategy {
	if p.kind == atTime {
		return galgo.FromTimestamp(p.value)
	}
	return galgo.FromFirst()
}

func (p Position) offsetIn(l *wire.Location) uint64 {
	switch p.kind {
	case beforeEnd:
		return l.End - min(p.value, l.End-l.First)
	case atOffset:
		return p.value
	}
	return l.Offset
}

// LostError reports records that were deleted before the reader got them. The reader can go on with the next record that
// the partition has.
type LostError struct {
	TopicPartition
	Offset uint64 // of the first lost record; 0 if the partition was purged before the reader began
	// Count is the number of lost offsets, which may include some of aborted transactions. It is 0 if the server cannot tell whether there were any.
	// Of several purges it may count only the last.
	Count uint64
	// Purged says that the partition was purged or created again, so its offsets have restarted at 0. Otherwise the
	// cause is retention, or a deletion of old records.
	Purged bool
}

// Error names the partition, the offsets and the cause.
func (e *LostError) Error() string {
	records, cause, were, they := "any records", "deleted, as by retention,", "were", "they were"
	switch {
	case e.Count == 1:
		records, were, they = "1 record", "was", "it was"
	case e.Count > 1:
		records = fmt.Sprint(e.Count, " records")
	}
	if e.Purged {
		cause = "purged"
	}
	if e.Offset > 0 || !e.Purged {
		records = fmt.Sprintf("%s from offset %d on", records, e.Offset)
	}
	return fmt.Sprintf("partition %d of %s: %s %s %s before %s read", e.Partition, e.Topic, records, were, cause, they)
}

// PartitionLag is how far a reader is behind in a partition.
type PartitionLag struct {
	TopicPartition
	Next uint64 // the offset at which the reader continues
	End  uint64 // the offset that the next record to be sent will get
	Lag  uint64 // the records in between; an upper bound where [Admin.Count] gives one, or fails
}
