package engine

import (
	"math"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/partition"
	"galgo/internal/replica/corruption"
	"galgo/internal/shard"
	"galgo/internal/shard/data"
	"galgo/internal/vsr"
)

// Scrub lets time pass for the scrub of every shard. Call it about once a second, also if the scrub is off.
func (e *Engine) Scrub(step shard.ScrubStep) {
	post := func(loop int, l Loop, scrub func(shard.ScrubStep)) {
		if _, waits := e.scrubs.LoadOrStore(loop, true); !waits { // steps must not pile up at a loop that hangs
			l.Post(func() { e.scrubs.Delete(loop); scrub(step) })
		}
	}
	post(0, e.metaLoop, e.meta.Scrub)
	for i, d := range e.data {
		post(i+1, e.dataLoops[i], d.Scrub)
	}
}

// pollMended plans a poll again when the batch at which it has failed is mended, or cannot be.
func (e *Engine) pollMended(req backend.PollRequest, r partition.PollRequest, done func(backend.PollReply)) {
	id := vsr.GroupID(req.Group)
	e.read(req.Group, func(d *data.Shard) {
		d.Repair(id, *req.Suspect, func(mended bool) {
			r.Lenient = !mended
			done(backend.PollReply{Code: d.Poll(id, r, req.Plan)})
		})
	}, func() { done(backend.PollReply{Code: galgo.CodeTransientNotAccepted}) })
}

// Mended reports a file that the node has mended outside of the shards.
func (e *Engine) Mended(f corruption.Finding) { e.metaLoop.Post(func() { e.meta.NoteRepaired(f) }) }

// Damage implements backend.Backend.
func (e *Engine) Damage(done func(backend.Damage)) {
	figures := make([]shard.Stats, 1+len(e.data))
	finish := countdown(len(figures), func() { done(damageOf(figures)) })
	e.onEachLoop(func(i int) {
		figures[i] = e.Figures(i)
		finish()
	}, finish)
}

func damageOf(figures []shard.Stats) backend.Damage {
	d, scrubbed := backend.Damage{Lately: []backend.Finding{}, Waiting: []backend.Finding{}}, uint64(math.MaxInt64)
	for i := range figures {
		f := &figures[i].Findings
		d.Lately, d.Waiting = appendFindings(d.Lately, f.Recent), appendFindings(d.Waiting, f.Unrepaired)
		for _, n := range f.Repaired {
			d.Mended += n
		}
		if s := figures[i].Scrub; s.Begun {
			scrubbed = min(scrubbed, s.Ended)
		}
	}
	if scrubbed > 0 && scrubbed < math.MaxInt64 {
		d.Scrubbed = time.UnixMicro(int64(scrubbed)).UTC()
	}
	return d
}

func appendFindings(to []backend.Finding, all []corruption.Finding) []backend.Finding {
	for _, f := range all {
		to = append(to, backend.Finding{Kind: string(f.Kind), Group: uint64(f.Group), File: f.File, Detail: f.Detail})
	}
	return to
}
