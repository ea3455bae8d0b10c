package engine

import (
	"slices"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/shard/data"
	"galgo/internal/vsr"
)

// Cutter implements backup.Replicas, whose methods it passes to the cutters of all shards. Calls take effect in the
// order in which they are made. done is not called once the node is stopping.
type Cutter struct{ e *Engine }

// Cutter returns the part of the engine that serves backups.
func (e *Engine) Cutter() Cutter { return Cutter{e} }

// shardCutter is what meta.Cutter and data.Cutter have in common.
type shardCutter interface {
	Hold() []replica.Head
	Release()
	Views() []replica.GroupView
	Mark([]replica.Head)
}

// onEach runs f on every event loop, numbered as in Drivers, and then done.
func (c Cutter) onEach(f func(loop int, s shardCutter), done func()) {
	finish := countdown(1+len(c.e.data), done)
	c.e.onEachLoop(func(loop int) {
		if loop == 0 {
			f(loop, &c.e.meta.Cutter)
		} else {
			f(loop, c.e.data[loop-1].Cutter)
		}
		finish()
	}, func() {})
}

// Hold implements backup.Replicas.
func (c Cutter) Hold(done func([]replica.Head)) {
	heads := make([][]replica.Head, 1+len(c.e.data))
	c.onEach(func(i int, s shardCutter) { heads[i] = s.Hold() }, func() { done(slices.Concat(heads...)) })
}

// Release implements backup.Replicas.
func (c Cutter) Release() { c.onEach(func(_ int, s shardCutter) { s.Release() }, func() {}) }

// Views implements backup.Replicas.
func (c Cutter) Views(done func([]replica.GroupView)) {
	views := make([][]replica.GroupView, 1+len(c.e.data))
	c.onEach(func(i int, s shardCutter) { views[i] = s.Views() }, func() { done(slices.Concat(views...)) })
}

// Mark implements backup.Replicas.
func (c Cutter) Mark(heads []replica.Head, done func()) {
	byLoop := make([][]replica.Head, 1+len(c.e.data))
	for _, h := range heads {
		loop := 0
		if h.Group != vsr.MetadataGroup {
			loop = 1 + c.e.shardOf(uint64(h.Group))
		}
		byLoop[loop] = append(byLoop[loop], h)
	}
	c.onEach(func(i int, s shardCutter) { s.Mark(byLoop[i]) }, done)
}

// MarkedMetadata implements backup.Replicas.
func (c Cutter) MarkedMetadata(done func(view *metadata.View, pending bool)) {
	c.e.metaLoop.Post(func() { done(c.e.meta.Cutter.Marked()) })
}

// Marked implements backup.Replicas.
func (c Cutter) Marked(groups []uint64, done func(states []*partition.Export, pending []bool)) {
	states, pending := make([]*partition.Export, len(groups)), make([]bool, len(groups))
	c.forGroups(groups, func(i int, s *data.Cutter) { states[i], pending[i] = s.Marked(vsr.GroupID(groups[i])) }, func() { done(c.atLevel(states), pending) })
}

// Current implements backup.Replicas.
func (c Cutter) Current(groups []uint64, done func([]*partition.Export)) {
	states := make([]*partition.Export, len(groups))
	c.forGroups(groups, func(i int, s *data.Cutter) { states[i] = s.Current(vsr.GroupID(groups[i])) }, func() { done(c.atLevel(states)) })
}

// atLevel leaves out of the states what a node of the previous release could not read.
func (c Cutter) atLevel(states []*partition.Export) []*partition.Export {
	for i, x := range states {
		if x != nil && x.Thinned > 0 && !c.e.View().Level().Has(schema.RestoredLosses) {
			states[i] = new(*x)
			states[i].Thinned = 0
		}
	}
	return states
}

// forGroups calls f with the index of each group, on the event loop that owns it, and then done.
func (c Cutter) forGroups(groups []uint64, f func(int, *data.Cutter), done func()) {
	c.onEach(func(loop int, _ shardCutter) {
		for i, group := range groups {
			if shard := c.e.shardOf(group); loop == 1+shard {
				f(i, c.e.data[shard].Cutter)
			}
		}
	}, done)
}

// Repair implements backup.Replicas.
func (c Cutter) Repair(group uint64, at partition.Position) {
	c.e.onData(group, func(d *data.Shard) { d.Repair(vsr.GroupID(group), at, func(bool) {}) }, func() {})
}

// Contest implements backup.Replicas.
func (c Cutter) Contest(group uint64, from partition.Position, until uint64) {
	c.e.onData(group, func(d *data.Shard) { d.Cutter.Contest(vsr.GroupID(group), from, until) }, func() {})
}
