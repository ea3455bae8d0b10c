package groups

import (
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// missedBefore returns how many offsets before the first one a group has lost in a partition where it has no offset. intact is
// as for partition.Snapshot.IntactFrom. A start that the creation of the group could not find out begins now.
func (c *Consumer) missedBefore(view *metadata.View, g *metadata.ConsumerGroup, p *metadata.Partition, first, intact uint64) uint64 {
	start, isKept := view.StartOf(g, p)
	switch {
	case !isKept || g.KeepsOffsets(): // The commits of Kafka's groups also expire, and are deleted in other ways.
	case start == metadata.UnknownStart:
		c.moveStart(g, p, first, func() {})
	case start < intact:
		return first - start
	}
	return 0
}

// restart makes a group whose offset is deleted begin at the first message, and so keeps it from being told of those that it
// has read. The op also renews its hold on them. done must not block.
func (c *Consumer) restart(partition uint64, group uint32, done func()) {
	view := c.cfg.Backend.View()
	g, p := groupAt(view, partition, group)
	if g == nil || !view.Level().Has(schema.ReportedLosses) {
		done()
		return
	}
	stats, _ := c.cfg.Backend.Stats(partition)
	first := stats.AfterRemains()
	if stats.Unknown || stats.Behind {
		first = metadata.UnknownStart
	}
	c.moveStart(g, p, first, done)
}

// moveStart ignores a failure, which costs no more than a report.
func (c *Consumer) moveStart(g *metadata.ConsumerGroup, p *metadata.Partition, offset uint64, done func()) {
	change := metadata.StartChange{Partition: p.Group, Group: g.ID, Start: metadata.Start{Incarnation: p.Incarnation(), Offset: offset}}
	c.cfg.Backend.Metadata(metadata.Request{Operation: schema.OperationMoveGroupStart, Body: change.Encode()}, func(metadata.Response) { done() })
}
