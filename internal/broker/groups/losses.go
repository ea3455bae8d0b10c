package groups

import (
	"context"
	"log/slog"

	"galgo"
	"galgo/internal/broker/audit"
	"galgo/internal/broker/memo"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

// reportedLosses has, for each consumer, one more than the first offset of the loss that this node has last reported to it.
// To forget that costs only a second report.
type reportedLosses = memo.Map[polledOffset, uint64]

// reportLoss returns CodeInvalidOffset if a poll from the stored offset has passed over deleted messages. first is where the
// partition began for that poll.
//
// Such a consumer does not know where it is, and a response has no field for a loss, so only an error can tell it. The error
// comes once, because Iggy's clients have no setting like Kafka's auto.offset.reset, and would stay stuck.
func (c *Consumer) reportLoss(ctx context.Context, view *metadata.View, consumer galgo.Consumer, from pollSource, first uint64) galgo.Code {
	if first == 0 {
		return galgo.CodeOK
	}
	p := from.partition
	stored := c.awaitOffset(ctx, func(done func(partition.OffsetReply)) { c.offsets.read(p.Group, consumer.Kind, from.key, done) })
	if stored.Code != galgo.CodeOK {
		return galgo.CodeTransientNotAccepted
	}
	stats, _ := c.cfg.Backend.Stats(p.Group)
	intact, count := stats.IntactFrom(first), uint64(0)
	switch {
	case stored.Found && stored.Stored+1 < intact:
		count = first - (stored.Stored + 1)
	case !stored.Found && from.group != nil:
		count = c.missedBefore(view, from.group, p, first, intact)
	}
	key, offset := polledOffset{p.Group, consumer.Kind, from.key}, first-count
	if count == 0 || c.losses.Get(key) == offset+1 {
		return galgo.CodeOK
	}
	c.losses.Set(key, offset+1)
	c.cfg.Warn("a consumer has lost messages, which were deleted before it read them; to keep such messages, give the topic keep.unread=true",
		append(audit.Offset(view, consumer, galgo.NumericID(p.Stream), galgo.NumericID(p.Topic), p.ID), slog.Uint64("from", offset), slog.Uint64("count", count))...)
	return galgo.CodeInvalidOffset
}
