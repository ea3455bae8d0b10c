package engine

import (
	"slices"

	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/replica"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Statuses returns the status of each consensus group of one shard. loop is its index in Drivers.
// Call it on that shard's event loop.
func (e *Engine) Statuses(loop int) []replica.Status { return e.AppendStatuses(nil, loop) }

// AppendStatuses is Statuses without an allocation, for a caller that calls it after each turn.
func (e *Engine) AppendStatuses(all []replica.Status, loop int) []replica.Status {
	if loop == 0 {
		return append(all, e.meta.Status())
	}
	return e.data[loop-1].AppendStatuses(all)
}

// VisitStatuses is Statuses for any goroutine. It calls visit on the shard's event loop, and then done. The shard takes
// turns in between, so the groups are described at different moments. A shard that has stopped has no groups; if it stops
// meanwhile, done may never be called.
func (e *Engine) VisitStatuses(loop int, visit func(replica.Status), done func()) {
	if loop > 0 {
		e.visitStatuses(loop-1, 0, visit, done)
	} else if !e.metaLoop.Post(func() { visit(e.meta.Status()); done() }) {
		done()
	}
}

func (e *Engine) visitStatuses(shard int, from vsr.GroupID, visit func(replica.Status), done func()) {
	posted := e.dataLoops[shard].Post(func() {
		if next := e.data[shard].VisitStatuses(from, visit); next != 0 {
			e.visitStatuses(shard, next, visit, done)
		} else {
			done()
		}
	})
	if !posted {
		done()
	}
}

// Status describes one group. It must be called on the event loop of that group.
func (e *Engine) Status(group vsr.GroupID) (replica.Status, bool) {
	if group == vsr.MetadataGroup {
		return e.meta.Status(), true
	}
	return e.data[e.shardOf(uint64(group))].Status(group)
}

// Groups implements backend.Backend.
func (e *Engine) Groups(done func(node membership.NodeID, groups []backend.GroupStatus)) {
	view := e.View()
	found := make([][]backend.GroupStatus, 1+len(e.data))
	finish := countdown(len(found), func() { done(e.node, slices.Concat(found...)) })
	for i := range found {
		e.VisitStatuses(i, func(s replica.Status) { found[i] = append(found[i], groupStatus(view, s)) }, finish)
	}
}

func groupStatus(v *metadata.View, s replica.Status) backend.GroupStatus {
	g := backend.GroupStatus{
		Group: uint64(s.Group), View: uint32(s.State.View), LogView: uint32(s.State.LogView), Head: uint64(s.Head),
		CommitMin: uint64(s.CommitMin), CommitMax: uint64(s.CommitMax), State: uint8(s.Status), Leader: s.Leader,
		Primary: s.Primary, Led: s.Led, Readable: s.Readable, Transferring: s.Transferring, Moving: s.Moving,
	}
	if p, ok := v.PartitionOf(g.Group); ok {
		g.Stream, g.Topic, g.Partition = p.Stream, p.Topic, p.ID
	}
	return g
}

// onEachLoop runs f on each event loop, with the loop's index. For a loop that has stopped it calls
// lost instead.
func (e *Engine) onEachLoop(f func(loop int), lost func()) {
	if !e.metaLoop.Post(func() { f(0) }) {
		lost()
	}
	for i, l := range e.dataLoops {
		if !l.Post(func() { f(i + 1) }) {
			lost()
		}
	}
}
