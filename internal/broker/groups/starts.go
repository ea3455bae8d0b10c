package groups

import (
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// missedBefore returns how many offsets before the first one a consumer has lost in a partition where it has no offset. Those of
// purged incarnations count as lying before offset 0, so the result may be above first. g is nil for a single consumer, and
// intact is as for partition.Snapshot.IntactFrom.
func (c *Consumer) missedBefore(view *metadata.View, g *metadata.ConsumerGroup, p *metadata.Partition, purged partition.Missed, first, intact uint64) uint64 {
	start := uint64(0)
	if g != nil && (g.KeepsOffsets() || !purged.Known) {
		start, purged = c.startOf(view, g, p, first)
	}
	if !purged.Known || purged.Count == 0 && start >= intact {
		return 0
	}
	return purged.Count + first - min(first, start)
}

// startOf returns the offset from which a group needs the messages of a partition, and what it has missed before that. A start
// that the creation of the group could not find out begins now.
func (c *Consumer) startOf(view *metadata.View, g *metadata.ConsumerGroup, p *metadata.Partition, first uint64) (uint64, partition.Missed) {
	start, isKept := view.StartOf(g, p)
	switch {
	case !isKept:
		return 0, partition.Missed{}
	case start.Generation() < p.PurgeGeneration:
		return 0, partition.Missed{Known: true, Count: c.purgedSince(p, start)}
	case start.Offset == metadata.UnknownStart:
		c.moveStart(g, p, first, func() {})
		return 0, partition.Missed{}
	}
	return start.Offset, partition.Missed{Known: true}
}

// purgedSince counts the offsets from a start on that the last purge of any messages has deleted.
func (c *Consumer) purgedSince(p *metadata.Partition, start metadata.Start) uint64 {
	stats, _ := c.cfg.Backend.Stats(p.Group)
	switch last := stats.Purged; {
	case last == nil || last.Generation < start.Generation():
		return 0
	case last.Generation > start.Generation() || start.Offset == metadata.UnknownStart:
		return last.End
	default:
		return last.CountFrom(start.Offset)
	}
}

// PurgedOf returns what a group that commits in the metadata has lost to purges in a partition where its commit is 0.
func (c *Consumer) PurgedOf(view *metadata.View, name string, p *metadata.Partition) uint64 {
	g := groupNamed(view, p, name)
	if g == nil || !g.KeepsOffsets() {
		return 0
	}
	start, isKept := view.StartOf(g, p)
	if !isKept {
		return 0
	}
	return c.purgedSince(p, start)
}

// restart makes a group whose offset is deleted begin at the first message, and so keeps it from being told of those that it
// has read. The op also renews its hold on them. done must not block.
func (c *Consumer) restart(id uint64, group uint32, done func()) {
	view := c.cfg.Backend.View()
	g, p := groupAt(view, id, group)
	if g == nil || !view.Level().Has(schema.ReportedLosses) {
		done()
		return
	}
	stats, _ := c.cfg.Backend.Stats(id)
	first := stats.AfterRemains()
	if stats.Unknown || stats.Behind {
		first = metadata.UnknownStart
	}
	c.moveStart(g, p, first, done)
}

// advancePurgedStart moves a start that is in a purged incarnation to the beginning of the present one. A group needs that when its first
// commit since the purge is reverted: the partition has forgotten by then how far it had read, and it would be told of all.
func (c *Consumer) advancePurgedStart(id uint64, group uint32) {
	view := c.cfg.Backend.View()
	g, p := groupAt(view, id, group)
	if g == nil {
		return
	}
	start, isKept := view.StartOf(g, p)
	if isKept && start.Generation() < p.PurgeGeneration {
		c.moveStart(g, p, 0, func() {})
	}
}

// moveStart ignores a failure, which costs no more than a report.
func (c *Consumer) moveStart(g *metadata.ConsumerGroup, p *metadata.Partition, offset uint64, done func()) {
	change := metadata.StartChange{Partition: p.Group, Group: g.ID, Start: metadata.Start{Incarnation: p.Incarnation(), Offset: offset}}
	c.cfg.Backend.Metadata(metadata.Request{Operation: schema.OperationMoveGroupStart, Body: change.Encode()}, func(metadata.Response) { done() })
}
