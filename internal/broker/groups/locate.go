package groups

import (
	"context"
	"math"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

// unknown is the value of Location.Commit and Location.Lost if there is none.
const unknown = math.MaxUint64

// Location describes the partition of a Target.
type Location struct {
	Incarnation uint64
	First, End  uint64 // see fetch.Span
	Offset      uint64 // of the message at which the target begins; End if there is none
	Commit      uint64 // the offset after the one that a group has stored
	Lost        uint64 // see wire.Location
	Generation  uint64 // of the group
	Aborted     uint64 // see partition.Snapshot.AbortedBefore
}

// targets resolves the targets of a request that reads no messages.
func (c *Consumer) targets(who Caller, request *Fetch) (*fetching, galgo.Code) {
	n := len(request.Targets)
	f := &fetching{Fetch: request, c: c, who: who, cursors: make([]cursor, n), sections: make(Sections, n)}
	return f, f.resolve()
}

// Locate finds where the targets of a fetch begin; galgo.PollLast means the end. A member fences the partitions that it
// may poll, so the commits that it gets for them are the last ones of their previous owners.
func (c *Consumer) Locate(ctx context.Context, who Caller, request *Fetch) ([]Location, galgo.Code) {
	f, code := c.targets(who, request)
	if code == galgo.CodeOK && request.Consumer.Kind == galgo.ConsumerGroup && !who.isSuperseded(f.view) {
		f.fenceTogether(ctx)
	}
	all := make([]Location, len(request.Targets))
	if code != galgo.CodeOK {
		return all, code
	}
	return all, c.fetcher.Overlap(ctx, len(all), func(i int) (code galgo.Code) {
		all[i], code = f.locateTarget(ctx, i)
		return code
	})
}

// fenceTogether lets the fences of all targets share their syncs. locateTarget repeats one that fails, and reports that.
func (f *fetching) fenceTogether(ctx context.Context) {
	epochs, needed := make([]uint64, len(f.cursors)), make([]bool, len(f.cursors))
	for i := range f.cursors {
		if from := &f.cursors[i]; from.group != nil {
			epochs[i], needed[i] = f.who.Fences.Needed(from.group, f.who.Member, from.partition)
		}
	}
	replies := f.c.writeAll(ctx, len(f.sections), func(i int, done func(partition.OffsetReply)) {
		if from := &f.cursors[i]; needed[i] {
			f.c.offsets.write(f.who.writeHeader(from.partition.Group), partition.Fence{Key: from.group.ID, OwnerEpoch: epochs[i]}, done)
		} else {
			done(partition.OffsetReply{})
		}
	})
	for i := range f.cursors {
		if from := &f.cursors[i]; needed[i] && replies[i].Code == galgo.CodeOK {
			f.who.Fences.Record(f.view, from.group, f.who.Member, from.partition, epochs[i])
		}
	}
}

func (f *fetching) locateTarget(ctx context.Context, i int) (l Location, code galgo.Code) {
	t, p, g := &f.Targets[i], f.cursors[i].partition, f.cursors[i].group
	if p == nil {
		return l, galgo.CodePartitionNotFound
	}
	l.Incarnation, l.Commit = p.Incarnation(), unknown
	var stored partition.OffsetReply
	if g != nil {
		l.Generation = g.Generation
		if _, code := f.c.fence(ctx, &f.who, f.view, g, p); code != galgo.CodeOK && code != galgo.CodeConsumerGroupPartitionNotOwned {
			return l, code
		}
	}
	if g != nil || p.PurgeGeneration > 0 {
		stored = f.c.readOffset(ctx, p, f.Consumer.Kind, f.cursors[i].key)
	}
	switch {
	case stored.Code != galgo.CodeOK:
		return l, stored.Code
	case stored.Found && g != nil:
		l.Commit = stored.Stored + 1
	}
	// Compaction may have removed the message at an offset, and only a read finds the next one.
	spot, span, code := f.c.fetcher.Peek(ctx, p, t.Strategy, t.Strategy.Kind == galgo.PollFromOffset)
	if code == galgo.CodeOK && t.Strategy.Kind == galgo.PollLast && t.Strategy.Value > 0 {
		spot.Offset, span, code = f.c.fetcher.CountBack(ctx, p, span, span.End, t.Strategy.Value)
	}
	if code == galgo.CodeOK && span.Generation != p.PurgeGeneration {
		code = galgo.CodeTransientNotAccepted
	}
	stats, _ := f.c.cfg.Backend.Stats(p.Group)
	l.First, l.End, l.Offset, l.Aborted = span.First, span.End, spot.Offset, span.First-stats.IntactFrom(span.First)
	if old := t.Expect.Incarnation; old != 0 && old != l.Incarnation {
		l.Lost = f.c.purgedFrom(p, old, t.Strategy.Value)
	} else if !stored.Found && code == galgo.CodeOK && (g == nil || g.Owns(f.who.Member, p.ID)) {
		l.Lost = f.c.missedBefore(f.view, g, p, stored.Missed, l.First, l.First-l.Aborted)
	}
	if !stored.Found && g != nil && hasCommitAtStart(g, p) { // Without a commit the reader may be the first, and begin at the end.
		l.Commit = l.First - min(l.First, l.Lost)
	}
	return l, code
}

// hasCommitAtStart reports whether the metadata has the commit 0, which a stored offset cannot express.
func hasCommitAtStart(g *metadata.ConsumerGroup, p *metadata.Partition) bool {
	if !g.KeepsOffsets() {
		return false
	}
	o, found := g.Subscription.Offset(p.ID)
	return found && o.Next == 0
}

// purgedFrom counts the messages that an earlier incarnation had from an offset on. A replica remembers only its last purge
// that deleted any.
func (c *Consumer) purgedFrom(p *metadata.Partition, incarnation, offset uint64) uint64 {
	stats, _ := c.cfg.Backend.Stats(p.Group)
	if stats.Purged == nil {
		return unknown
	}
	then := metadata.Partition{Group: p.Group, PurgeGeneration: stats.Purged.Generation}
	if then.Incarnation() == incarnation {
		return stats.Purged.CountFrom(offset)
	}
	return unknown
}

// Release lets the revoked partitions among the targets move at once. Their owner has discarded the messages that it has
// received and not committed, so the commit that the handover waits for would never come.
func (c *Consumer) Release(who Caller, request *Fetch) galgo.Code {
	f, code := c.targets(who, request)
	if code != galgo.CodeOK || who.isSuperseded(f.view) {
		return code
	}
	for i := range f.cursors {
		if g, p := f.cursors[i].group, f.cursors[i].partition; g != nil && g.Owns(who.Member, p.ID) && !g.MayPoll(who.Member, p.ID) {
			c.cfg.Backend.Stored(p.Group, partition.StoreOffset{Kind: galgo.ConsumerGroup, Key: g.ID, Offset: math.MaxUint64})
		}
	}
	return galgo.CodeOK
}
