package groups

import (
	"context"

	"galgo"
	"galgo/internal/api/position"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// Move is the effect of a seek on one partition: the group continues at To instead of From.
type Move struct {
	Partition uint32
	From, To  uint64
	// Repeated and Skipped count messages.
	Repeated, Skipped position.Count
	ByServerClock     uint64 // what To would be by that clock

	// The offsets are valid only for this consumer group, consensus group and purge generation.
	consumerGroup     uint32
	group, generation uint64
}

// PlanSeek computes the moves of a group in the given partitions; galgo.PollLast means the end. It changes nothing and
// checks no permission.
func (c *Consumer) PlanSeek(ctx context.Context, view *metadata.View, g *metadata.ConsumerGroup, partitions []uint32, to galgo.PollingStrategy, clock position.Clock) ([]Move, galgo.Code) {
	moves := make([]Move, len(partitions))
	code := c.fetcher.Overlap(ctx, len(partitions), func(i int) galgo.Code {
		id := partitions[i]
		p, ok := view.PartitionAt(g.Stream, g.Topic, id)
		if !ok {
			return galgo.CodePartitionNotFound
		}
		from, _, code := c.position(ctx, p, g.ID)
		if code != galgo.CodeOK {
			return code
		}
		stored, span, code := c.fetcher.Peek(ctx, p, to, false)
		if code != galgo.CodeOK {
			return code
		}
		target, code := c.fetcher.ByClock(ctx, p, to, clock, stored, span)
		if code != galgo.CodeOK {
			return code
		}
		stats, _ := c.cfg.Backend.Stats(p.Group)
		repeated, skipped := c.fetcher.Count(ctx, p, &stats, target.Offset, from.Offset), c.fetcher.Count(ctx, p, &stats, from.Offset, target.Offset)
		moves[i] = Move{id, from.Offset, target.Offset, repeated, skipped, min(stored.Offset, target.End), g.ID, p.Group, span.Generation}
		return galgo.CodeOK
	})
	if code != galgo.CodeOK {
		return nil, code
	}
	return moves, galgo.CodeOK
}

// Move writes the offset of a planned move. The caller must be the member that owns the partition, or the code is
// CodeConsumerGroupPartitionNotOwned. CodeInvalidOffset means that the partition was purged since the plan, or that it
// or the group was deleted and created again.
func (c *Consumer) Move(ctx context.Context, who Caller, g schema.GroupRequest, m Move) galgo.Code {
	target, code := c.OffsetTarget(who, galgo.Consumer{Kind: galgo.ConsumerGroup, ID: g.Group}, g.Stream, g.Topic, codec.Partition(m.Partition))
	if code == galgo.CodeOK {
		p, exists := c.cfg.Backend.View().PartitionOf(target.Partition.Group)
		if !exists || p.Group != m.group || p.PurgeGeneration != m.generation || target.store.Key != m.consumerGroup {
			return galgo.CodeInvalidOffset
		}
		target.seek = true
		code = c.awaitOffset(ctx, func(done func(partition.OffsetReply)) {
			if offset, store := position.Before(m.To); store {
				c.StoreOffset(&target, offset, done)
			} else {
				c.DeleteOffset(&target, done)
			}
		}).Code
	}
	switch code {
	case galgo.CodeConsumerOffsetNotFound:
		return galgo.CodeOK
	case galgo.CodeResourceNotFound:
		return galgo.CodeConsumerGroupPartitionNotOwned
	}
	return code
}
