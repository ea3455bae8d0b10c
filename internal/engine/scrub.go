package engine

import (
	"galgo"
	"galgo/internal/broker"
	"galgo/internal/partition"
	"galgo/internal/shard"
	"galgo/internal/vsr"
)

// Scrub lets time pass for the scrub of every shard. Call it about once a second, also if the scrub is off.
func (e *Engine) Scrub(step shard.ScrubStep) {
	for i, d := range e.data {
		e.dataLoops[i].Post(func() { d.Scrub(step) })
	}
}

// pollMended plans a poll again when the batch at which it has failed is mended, or cannot be.
func (e *Engine) pollMended(req broker.PollRequest, r partition.PollRequest, done func(broker.PollReply)) {
	id := vsr.GroupID(req.Group)
	e.read(req.Group, func(d *shard.Data) {
		d.Mend(id, *req.Suspect, func(mended bool) {
			r.Lenient = !mended
			done(broker.PollReply{Code: d.Poll(id, r, req.Plan)})
		})
	}, func() { done(broker.PollReply{Code: galgo.CodeTransientNotAccepted}) })
}
