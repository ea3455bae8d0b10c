package groups

import (
	"context"
	"sync/atomic"

	"galgo"
	"galgo/internal/api/position"
	"galgo/internal/broker/await"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

// remoteOffsets has the offsets of a consumer group in the partitions that are on other nodes. They are read together when
// the first is needed, so that each node gets one request.
type remoteOffsets struct {
	view    *metadata.View
	replies []atomic.Pointer[partition.OffsetReply] // by partition id; nil if there is none
}

func (r *remoteOffsets) read(ctx context.Context, c *Consumer, g *metadata.ConsumerGroup) {
	view, t := r.view, r.view.TopicOfGroup(g)
	replies := make([]atomic.Pointer[partition.OffsetReply], t.Partitions)
	r.replies = replies
	await.Call(ctx, c.waiter, func(done func(struct{})) {
		pending := new(atomic.Int64)
		finish := func() {
			if pending.Add(-1) == 0 {
				done(struct{}{})
			}
		}
		pending.Add(1)
		defer finish()
		for p := range view.Partitions(t) {
			if stats, _ := c.cfg.Backend.Stats(p.Group); stats.Remote {
				pending.Add(1)
				c.offsets.read(p.Group, galgo.ConsumerGroup, g.ID, func(reply partition.OffsetReply) {
					replies[p.ID].Store(&reply)
					finish()
				})
			}
		}
	}, nil)
}

// position is Consumer.position for a partition on other nodes. The read of the offset has renewed its statistics, which
// replace stats, with the op of that read.
func (r *remoteOffsets) position(ctx context.Context, c *Consumer, p *metadata.Partition, g *metadata.ConsumerGroup, stats *partition.Snapshot) (PartitionLag, fetch.Span, galgo.Code) {
	if r.replies == nil {
		r.read(ctx, c, g)
	}
	o := r.replies[p.ID].Load()
	*stats, _ = c.cfg.Backend.Stats(p.Group)
	if o == nil || o.Code != galgo.CodeOK || stats.Unknown || stats.Applied < o.Op {
		return PartitionLag{}, fetch.Span{}, galgo.CodeTransientNotAccepted
	}
	stats.Applied = o.Op
	spot := position.Spot{Offset: stats.AfterRemains(), End: stats.EndOffset}
	if o.Found {
		spot.Offset = min(max(o.Stored+1, spot.Offset), spot.End)
	}
	span := fetch.Span{Generation: stats.Generation, First: stats.AfterRemains(), End: stats.EndOffset}
	return PartitionLag{Known: true, Spot: spot, Stored: o.Stored, HasStored: o.Found}, span, galgo.CodeOK
}
