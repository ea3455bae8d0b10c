package engine

import (
	"slices"

	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/replica"
	"galgo/internal/vsr"
)

// Statuses returns the status of each consensus group of one shard. loop is its index in Drivers.
// Call it on that shard's event loop.
func (e *Engine) Statuses(loop int) []replica.Status {
	if loop == 0 {
		return []replica.Status{e.meta.Status()}
	}
	return e.data[loop-1].Statuses()
}

// AppendStatuses is Statuses without an allocation, for a caller that calls it after each turn.
func (e *Engine) AppendStatuses(all []replica.Status, loop int) []replica.Status {
	if loop == 0 {
		return append(all, e.meta.Status())
	}
	return e.data[loop-1].AppendStatuses(all)
}

// Status describes one group. It must be called on the event loop of that group.
func (e *Engine) Status(group vsr.GroupID) (replica.Status, bool) {
	if group == vsr.MetadataGroup {
		return e.meta.Status(), true
	}
	return e.data[e.shardOf(uint64(group))].Status(group)
}

// Groups implements backend.Backend.
func (e *Engine) Groups(done func(replica uint8, groups []backend.GroupStatus)) {
	view := e.View()
	found := make([][]backend.GroupStatus, 1+len(e.data))
	finish := countdown(len(found), func() { done(e.replica, slices.Concat(found...)) })
	e.onEachLoop(func(i int) {
		for _, s := range e.Statuses(i) {
			found[i] = append(found[i], groupStatus(view, s))
		}
		finish()
	}, finish)
}

func groupStatus(v *metadata.View, s replica.Status) backend.GroupStatus {
	g := backend.GroupStatus{
		Group: uint64(s.Group), View: uint32(s.State.View), LogView: uint32(s.State.LogView), Head: uint64(s.Head),
		CommitMin: uint64(s.CommitMin), CommitMax: uint64(s.CommitMax), State: uint8(s.Status), Leader: s.Leader,
		Primary: s.Primary, Led: s.Led, Readable: s.Readable, Transferring: s.Transferring,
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
