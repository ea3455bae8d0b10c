package fetch

import (
	"context"

	"galgo"
	"galgo/internal/broker/await"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr/membership"
)

// Route says which node is the primary of a partition. Any node serves the partition, but the primary does it sooner.
type Route struct {
	Partition  *metadata.Partition
	Partitions uint32 // of its topic
	Op         uint64 // of the metadata from which the route was read
	Primary    partition.Primary
}

// Route finds the primary of a partition for a user who may send to it or poll it. It waits for the end of a view change.
func (f *Fetcher) Route(ctx context.Context, who schema.Actor, stream, topic galgo.Identifier, id uint32) (r Route, code galgo.Code) {
	code = f.waiter.Retry(ctx, func() galgo.Code {
		if !f.backend.Current() {
			return galgo.CodeTransientNotAccepted
		}
		view := f.View()
		t, code := FindServedTopic(view, stream, topic)
		if code != galgo.CodeOK {
			return code
		}
		p, exists := view.Partition(t, id)
		switch {
		case !view.Allows(who, metadata.RuleSend, t.Stream, t.ID) && !view.Allows(who, metadata.RulePoll, t.Stream, t.ID):
			return galgo.CodeUnauthorized
		case !exists:
			return galgo.CodePartitionNotFound
		}
		known := await.True(ctx, f.waiter, func(done func(bool)) {
			f.backend.Leader(p.Group, func(_ membership.NodeID, known bool) { done(known) })
		})
		stats, _ := f.backend.Stats(p.Group)
		if !known || !stats.Primary.Known {
			return galgo.CodeTransientNotAccepted
		}
		r = Route{p, t.Partitions, view.Op(), stats.Primary}
		return galgo.CodeOK
	})
	return r, code
}
