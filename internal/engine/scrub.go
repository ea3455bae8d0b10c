package engine

import (
	"math"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/partition"
	"galgo/internal/replica/corruption"
	"galgo/internal/shard"
	"galgo/internal/shard/data"
	"galgo/internal/vsr"
)

// Scrub advances the scrub of every shard. Call it about once a second, even if the scrub is off.
func (e *Engine) Scrub(step shard.ScrubStep) {
	post := func(loop int, l Loop, scrub func(shard.ScrubStep)) {
		if _, waits := e.scrubs.LoadOrStore(loop, true); !waits { // Steps must not pile up at an event loop that is stuck.
			l.Post(func() { e.scrubs.Delete(loop); scrub(step) })
		}
	}
	post(0, e.metaLoop, e.meta.Scrub)
	for i, d := range e.data {
		post(i+1, e.dataLoops[i], d.Scrub)
	}
}

// pollAfterRepair repairs the corrupt batch at which a poll has failed, and then plans the poll again,
// whether the repair succeeded or not.
func (e *Engine) pollAfterRepair(req backend.PollRequest, r partition.PollRequest, done func(backend.PollReply)) {
	id := vsr.GroupID(req.Group)
	e.read(req.Group, func(d *data.Shard) {
		d.Repair(id, *req.Suspect, func(repaired bool) {
			r.Lenient = !repaired
			done(backend.PollReply{Code: d.Poll(id, r, req.Plan)})
		})
	}, func() { done(backend.PollReply{Code: galgo.CodeTransientNotAccepted}) })
}

// NoteRepaired records a file that the node has repaired outside the shards.
func (e *Engine) NoteRepaired(f corruption.Finding) {
	e.metaLoop.Post(func() { e.meta.NoteRepaired(f) })
}

// Corruption implements backend.Backend.
func (e *Engine) Corruption(done func(adminapi.NodeDamage)) {
	stats := make([]shard.Stats, 1+len(e.data))
	finish := countdown(len(stats), func() { done(corruptionOf(stats)) })
	e.onEachLoop(func(i int) {
		stats[i] = e.ShardStats(i)
		finish()
	}, finish)
}

func corruptionOf(stats []shard.Stats) adminapi.NodeDamage {
	d, scrubbed := adminapi.NodeDamage{Lately: []adminapi.Finding{}, Waiting: []adminapi.Finding{}}, uint64(math.MaxInt64)
	for i := range stats {
		f := &stats[i].Findings
		d.Lately, d.Waiting = appendFindings(d.Lately, f.Recent), appendFindings(d.Waiting, f.Unrepaired)
		for _, n := range f.Repaired {
			d.Mended += n
		}
		if s := stats[i].Scrub; s.Begun {
			scrubbed = min(scrubbed, s.Ended)
		}
	}
	if scrubbed > 0 && scrubbed < math.MaxInt64 {
		d.Scrubbed = time.UnixMicro(int64(scrubbed)).UTC()
	}
	return d
}

func appendFindings(to []adminapi.Finding, all []corruption.Finding) []adminapi.Finding {
	for _, f := range all {
		to = append(to, adminapi.Finding{Kind: string(f.Kind), Group: uint64(f.Group), File: f.File, Detail: f.Detail})
	}
	return to
}
