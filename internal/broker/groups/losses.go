package groups

import (
	"context"

	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/memo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// reportedLosses has the loss that this node has last reported to each reader. To forget one costs only a second report.
type reportedLosses = memo.Map[lossReader, reportedLoss]

// lossReader includes the user, or one who may only look at a consumer's messages would use up its report.
type lossReader struct {
	polledOffset
	user schema.Actor
}

type reportedLoss struct {
	generation uint64
	from       int64 // below 0 after a purge
	reported   bool
	hasGoneOn  bool
	to         uint64 // where the poll after the report has gone on
}

// covers reports whether a poll needs no other report. The one after a report never does, however much more is gone by then,
// or a partition that deletes without a pause would never let it pass.
func (r reportedLoss) covers(generation uint64, from int64, to uint64) bool {
	return r.reported && r.generation == generation && r.from == from && (!r.hasGoneOn || r.to == to)
}

// reportLoss returns CodeInvalidOffset if a poll from the stored offset has passed over deleted messages.
//
// Such a consumer does not know where it is, and a response has no field for a loss, so only an error can tell it. The error
// comes once, because Iggy's clients have no setting like Kafka's auto.offset.reset, and would stay stuck.
func (c *Consumer) reportLoss(ctx context.Context, view *metadata.View, user schema.Actor, consumer galgo.Consumer, source pollSource, polled fetch.Span) galgo.Code {
	p := source.partition
	if polled.Generation != p.PurgeGeneration { // The partition can apply a purge before the local metadata does.
		return galgo.CodeTransientNotAccepted
	}
	count, code := c.countLost(ctx, view, consumer.Kind, source, polled.First)
	if count == 0 {
		return code
	}
	reader := lossReader{polledOffset{p.Group, consumer.Kind, source.key}, user}
	loss := reportedLoss{generation: polled.Generation, from: int64(polled.First - count), reported: true}
	if c.losses.Get(reader).covers(loss.generation, loss.from, polled.First) {
		loss.hasGoneOn, loss.to = true, polled.First
		c.losses.Set(reader, loss)
		return galgo.CodeOK
	}
	if ctx.Err() != nil { // Nobody is left to receive the report, so the next poll must get it.
		return galgo.CodeTransientNotAccepted
	}
	c.losses.Set(reader, loss)
	c.tellOperator(view, p, consumer, source.nameOf(consumer), count)
	return galgo.CodeInvalidOffset
}

// countLost returns how many offsets before the first one a consumer has not read; see missedBefore.
func (c *Consumer) countLost(ctx context.Context, view *metadata.View, kind galgo.ConsumerKind, source pollSource, first uint64) (uint64, galgo.Code) {
	p := source.partition
	if first == 0 && p.PurgeGeneration == 0 {
		return 0, galgo.CodeOK
	}
	stored := c.readOffset(ctx, p, kind, source.key)
	stats, _ := c.cfg.Backend.Stats(p.Group)
	intact := stats.IntactFrom(first)
	switch {
	case stored.Code != galgo.CodeOK:
		return 0, galgo.CodeTransientNotAccepted
	case stored.Found && stored.Stored+1 < intact:
		return first - (stored.Stored + 1), galgo.CodeOK
	case !stored.Found:
		return c.missedBefore(view, source.group, p, stored.Missed, first, intact), galgo.CodeOK
	}
	return 0, galgo.CodeOK
}
