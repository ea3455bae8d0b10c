package fetch

import (
	"context"
	"sync/atomic"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/partition"
)

// PrimarySpans returns the offsets of the logs of which this node is the primary, and so has all acknowledged messages. It waits
// for the shards once, however many logs there are. The others, and any that a shard refuses, get nil.
func (f *Fetcher) PrimarySpans(ctx context.Context, logs []*Log) []*Span {
	self, spans := f.service.cfg.Self, make([]*Span, len(logs))
	isPrimary := func(stats *partition.Snapshot) bool {
		return !stats.Remote && stats.Primary.Known && stats.Primary.Node == self
	}
	plans, served := make([]partition.Plan, len(logs)), make([]bool, len(logs))
	isComplete := await.True(ctx, f.waiter, func(done func(bool)) {
		pending := new(atomic.Int64)
		finish := func() {
			if pending.Add(-1) == 0 {
				done(true)
			}
		}
		pending.Add(1)
		defer finish()
		for i, l := range logs {
			if !isPrimary(&l.Stats) {
				continue
			}
			request := l.request(galgo.FromFirst(), 0, 0)
			request.Group, request.Kind, request.Plan = l.Group(), galgo.ConsumerSingle, &plans[i]
			pending.Add(1)
			f.backend.Poll(request, func(r backend.PollReply) {
				served[i] = r.Code == galgo.CodeOK
				finish()
			})
		}
	})
	for i := 0; isComplete && i < len(logs); i++ {
		l, plan := logs[i], &plans[i]
		// A node that was paused learns only while the poll waits that another has become the primary.
		if served[i] && plan.Generation == l.partition.PurgeGeneration && f.backend.Primary(l.Group()) == l.Stats.Primary {
			spans[i] = &Span{plan.Generation, l.Base() + plan.First, l.Base() + plan.End, plan.Beyond}
		}
	}
	return spans
}
