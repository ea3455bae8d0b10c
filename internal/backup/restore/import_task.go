package restore

import "galgo/internal/backup/archive"

// Source is a partition in a backup.
type Source struct {
	Series    *archive.Series
	Partition *archive.Partition
}

// Task says what to import into a new partition, which must have the number that it had in its topic. Every node must
// derive the same tasks, because a new primary continues the work of the old one.
//
// For a point in time, the partition gets all of Earlier, and then the batches of From up to Until. It ends sooner, at
// the first message that a purge, retention or compaction had removed before From was taken. So it never skips a
// message that it had at that time. Without Earlier it gets what From has up to Until, and no stored offsets.
type Task struct {
	Group uint64 // of the new partition
	// From is the partition in the backup. For a point in time it is the one in the first backup after that time, and
	// Earlier the one in the last backup before it. Either is nil if its backup lacks the partition, but not both.
	From, Earlier *Source
	Until         uint64 // the point in time in µs, or 0 for all of From
}

// Committed returns the partition from whose backup the offsets of consumers must be taken, or nil if there are none to
// restore. The new partition has its first offset and all its messages. So a commit that belongs to its Generation and
// is at most its Next is never ahead of the restored messages.
func (t *Task) Committed() *archive.Partition {
	switch {
	case t.Earlier != nil:
		return t.Earlier.Partition
	case t.Until == 0:
		return t.From.Partition
	}
	return nil
}
