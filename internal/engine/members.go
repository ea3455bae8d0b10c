package engine

import (
	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/vsr"
)

// Polled implements backend.Backend.
func (e *Engine) Polled(req backend.PollRequest, last uint64, delivered bool) bool {
	return e.members.Polled(req, last, delivered)
}

// removeOffsetsOf removes the offsets of a deleted consumer group from every partition of its
// topic. finish is called after the last partition.
func (e *Engine) removeOffsetsOf(c metadata.Change, finish func()) {
	view := e.View()
	t, err := view.Topic(galgo.NumericID(c.Stream), galgo.NumericID(c.Topic))
	if err != nil {
		finish() // the offsets were deleted with the topic
		return
	}
	shards := make([][]vsr.GroupID, len(e.data))
	for p := range view.Partitions(t) {
		e.members.ForgetGroup(p.Group, c.ConsumerGroup)
		i := e.shardOf(p.Group)
		shards[i] = append(shards[i], vsr.GroupID(p.Group))
	}
	finish = countdown(int(t.Partitions)+1, finish)
	for i, d := range e.data {
		e.dataLoops[i].Post(func() {
			for _, id := range shards[i] {
				d.ForgetGroup(id, c.ConsumerGroup, e.Locator.afterForgetting(uint64(id), c.ConsumerGroup, finish))
			}
		})
	}
	finish()
}
