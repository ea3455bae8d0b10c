package fetch

import (
	"cmp"
	"context"

	"galgo"
	"galgo/internal/broker/memo"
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

type checkedRange struct{ from, below uint64 }

// FindMisplaced continues the search for a job whose key has another partition under a hash, and returns its offset. If it finds
// none, it returns how far it has come, and whether that is the end. It checks no permission.
func (f *Fetcher) FindMisplaced(ctx context.Context, t *metadata.Topic, hash galgo.KeyHash, jobs Jobs) (offset uint64, found, ended bool) {
	p, end := jobs.Partition, cmp.Or(jobs.Below, noEnd)
	at := jobPlacement{placement{p.Group, p.PurgeGeneration, t.Partitions, hash}, jobs.Epoch}
	checked := f.service.jobKeys.Get(at)
	if jobs.From < checked.from || jobs.From > checked.below {
		checked = checkedRange{jobs.From, jobs.From}
	}
	c := keyChecker{KeyCheck: KeyCheck{Partitions: t.Partitions, KeyHash: hash}, fetcher: f, topic: t, left: keyCheckBytes}
	checked.below, ended = c.read(ctx, p, checked.below, end, func([]byte, bool) {})
	f.service.jobKeys.Set(at, checked)
	return checked.below, c.Mixed && checked.below < end, ended
}
