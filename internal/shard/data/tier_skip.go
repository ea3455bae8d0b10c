package data

import (
	"math"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// Skip rewrites a segment as one block without messages, which needs none of its bytes. A pass of the cleaner may end that
// rewrite, and is ended by it.
func (t *Tier) Skip(id vsr.GroupID, at segment.Position, u partition.Upload, done func(ok bool)) {
	g := t.settled(id)
	if !t.leads(g) {
		done(false)
		return
	}
	s, ok := g.tier().At(at)
	if !ok || s.Upload != u || s.Last-s.Base >= math.MaxUint32 {
		done(false)
		return
	}
	commit := func(req vsr.Request, then func(vsr.Op)) {
		g.takeOver()
		t.groups.push(g, queuedRequest{
			admit: func(ts uint64) (vsr.Request, bool) {
				req.Timestamp = ts
				return req, true
			},
			done: func(p *vsr.Prepare, r partition.Result) {
				if r.Code == galgo.CodeOK && t.leads(g) {
					then(p.Op)
				} else {
					done(false)
				}
			},
			refuse: func(galgo.Code) { done(false) },
		})
	}
	begin := partition.Rewrite{Generation: g.machine.Generation(), Base: s.Base, Inputs: []segment.Input{{Last: s.Last, Edition: s.Edition}}}
	gap := batch.NewGap(uint64(g.machine.Store().Config().Partition), s.Base, uint32(s.Last+1-s.Base), s.Time)
	commit(vsr.Request{Operation: partition.OpRewrite, Body: begin.Append(nil)}, func(edition vsr.Op) {
		commit(vsr.Request{Operation: partition.OpRewritten, Offset: uint64(edition), Body: gap}, func(vsr.Op) { done(true) })
	})
}
