package data

import (
	"galgo"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// RevertOffset takes back an auto-commit through the group's log.
func (d *Shard) RevertOffset(req partition.WriteHeader, revert partition.RevertOffset, allowed Allowed, done func(partition.OffsetReply)) {
	var reversal struct{ partition.WriteBody } // It is known only when the request has its place in the log.
	check := func(g *dataGroup) galgo.Code {
		reversal.WriteBody = partition.ReversalOf(g.machine, revert)
		outdated := reversal.WriteBody == nil || g.purgedSince(&req)
		g.replica.Core().Uncommitted(func(h *vsr.Header, p *vsr.Prepare) {
			var body []byte
			if p != nil {
				body = p.Body
			}
			outdated = outdated || revert.ConflictsWith(h.Operation, body)
		})
		if outdated {
			return galgo.CodeInvalidOffset
		}
		if store, ok := reversal.WriteBody.(partition.StoreOffset); ok {
			g.machine.Frontier().NoteStore(store.Offset)
		}
		return galgo.CodeOK
	}
	d.write(req, &reversal, allowed, check, done)
}
