package fetch

import (
	"cmp"
	"context"

	"galgo"
	"galgo/internal/broker/memo"
	"galgo/internal/message/record"
	"galgo/internal/metadata"
)

// Jobs are the messages of a partition from the first that a queue has not finished, or that it is about to take on.
type Jobs struct {
	Partition *metadata.Partition
	Epoch     uint64 // of the queue there, see queue.Status; 0 if it does not have them yet
	From      uint64
	Below     uint64 // 0 if they go on to the end
}

// jobChecks has the offsets whose keys agree with a placement, so that a search goes on where the last one has stopped.
type jobChecks = memo.Map[jobPlacement, checkedRange]

type jobPlacement struct {
	placement
	queueEpoch uint64
}

type checkedRange struct {
	from, below uint64
	hidden      offsetRange // encloses the messages that may hide a key, if their topic does
	strays      offsetRange // likewise, those of them for which IsStrayCopy holds
	early       offsetRange // likewise, those other than copies that were stored before movedAt
	movedAt     uint64      // see schema.TopicOptions.HiddenKeysMovedAt
}

type offsetRange struct{ from, below uint64 }

func (r *offsetRange) add(offset uint64) {
	if r.below == 0 {
		r.from = offset
	}
	r.from, r.below = min(r.from, offset), max(r.below, offset+1)
}

func (r offsetRange) meets(from, below uint64) bool { return r.from < below && from < r.below }

func (c *checkedRange) note(offset, storedAt uint64, id galgo.MessageID, r *record.Record, partitions uint32) {
	if !MayHideKey(r.Key, id) {
		return
	}
	c.hidden.add(offset)
	switch {
	case IsStrayCopy(r, partitions):
		c.strays.add(offset)
	case storedAt < c.movedAt && r.LastHeader(HeaderCopiedFrom) == nil:
		c.early.add(offset)
	}
}

// JobKeys is what a search has found out about the keys of some jobs.
type JobKeys struct {
	// Offset is that of a Misplaced job, or else how far the search has come.
	Offset           uint64
	Misplaced, Ended bool
	StrayCopy        bool // the Misplaced job is one; see IsStrayCopy
	// MovedAt, unless it is 0, is the time in µs before which the Misplaced job has hidden a key for another number of partitions.
	MovedAt uint64
	// Hidden means that a job has no key, and may be from one of Iggy's SDKs. HiddenAt is the last such job.
	Hidden   bool
	HiddenAt uint64
}

// FindMisplaced continues the search for a job whose key has another partition under a hash. It checks no permission.
func (f *Fetcher) FindMisplaced(ctx context.Context, t *metadata.Topic, hash galgo.KeyHash, jobs Jobs) (found JobKeys) {
	p, end := jobs.Partition, cmp.Or(jobs.Below, noEnd)
	at := jobPlacement{placement{p.Group, p.PurgeGeneration, t.Partitions, hash}, jobs.Epoch}
	checked := f.service.jobKeys.Get(at)
	movedAt := t.Options.HiddenKeysMovedAt()
	if jobs.From < checked.from || jobs.From > checked.below || movedAt != checked.movedAt {
		checked = checkedRange{from: jobs.From, below: jobs.From, movedAt: movedAt}
	}
	c := keyChecker{KeyCheck: KeyCheck{Partitions: t.Partitions, KeyHash: hash}, fetcher: f, topic: t, left: keyCheckBytes, jobs: &checked}
	checked.below, found.Ended = c.read(ctx, p, checked.below, end, func([]byte, bool) {})
	f.service.jobKeys.Set(at, checked)
	found.Offset, found.Misplaced = checked.below, c.Mixed && checked.below < end
	found.Hidden, found.HiddenAt = t.Options.Configs.MayHideKeys() && checked.hidden.meets(jobs.From, end), checked.hidden.below-1
	if found.Hidden && !found.Misplaced && checked.strays.meets(jobs.From, end) {
		found.Offset, found.Misplaced, found.StrayCopy = checked.strays.below-1, true, true
	}
	if found.Hidden && !found.Misplaced && checked.early.meets(jobs.From, end) {
		found.Offset, found.Misplaced, found.MovedAt = checked.early.below-1, true, movedAt
	}
	return found
}
