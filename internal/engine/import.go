package engine

import (
	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/shard/data"
	"galgo/internal/vsr"
)

// imports is the part of the engine that restores and mirrors use. Any goroutine may call its methods.
type imports struct{ engine *Engine }

// Leads reports whether this node was the primary of a partition when its shard last looked.
func (im imports) Leads(group uint64) bool {
	s := im.engine.Locator.localStats(group)
	if s == nil {
		return false
	}
	primary := s.Snapshot().Primary
	return primary.Known && primary.Node == im.engine.node
}

// CheckImportSpace is data.Importer.CheckSpace. All shards share one disk.
func (im imports) CheckImportSpace(n uint64) error {
	return data.Importer{Shard: im.engine.data[0]}.CheckSpace(n)
}

// Import is data.Importer.Import. Requests for one partition keep their order.
func (im imports) Import(req partition.ImportRequest, done func(error)) {
	im.engine.onData(req.Group, func(d *data.Shard) { data.Importer{Shard: d}.Import(req, done) }, func() {
		done(galgo.Errorf(galgo.CodeTransientNotAccepted, "the node is stopping"))
	})
}

// CopyOf is data.Importer.CopyOf. It does not wait for the requests that are queued.
func (im imports) CopyOf(group uint64, done func(c partition.Copy, ok bool)) {
	im.engine.onData(group, func(d *data.Shard) { done(data.Importer{Shard: d}.CopyOf(vsr.GroupID(group))) }, func() { done(partition.Copy{}, false) })
}

// HoldFrom lets retention by age and size delete the messages of a mirrored partition below the first offset of its source.
// A restart or a state transfer forgets it.
func (im imports) HoldFrom(group, sourceFirst uint64) {
	if s := im.engine.Locator.localStats(group); s != nil {
		s.SourceFirst.Store(sourceFirst)
	}
}

// KeepRemains lets retention thin a mirrored partition as its source has. It is forgotten like HoldFrom.
func (im imports) KeepRemains(group uint64, r *partition.Remains) {
	if s := im.engine.Locator.localStats(group); s != nil {
		s.SourceRemains.Store(r)
	}
}

// Point implements backend.Backend.
func (im imports) Point(group, op uint64, done func(*partition.Point)) {
	view := im.engine.View() // Taken first, so that it still has the transactions that are open in the partition.
	outcome := func(begun uint64) (committed, known bool) { return view.WasCommitted(begun, op) }
	im.engine.read(group, func(d *data.Shard) { done(data.PointOf(d, vsr.GroupID(group), op, outcome)) }, func() { done(nil) })
}

// isPromotedAtPoint searches all mirrored topics, which only a copy that has lost its end needs.
func isPromotedAtPoint(view *metadata.View, group uint64) bool {
	p, exists := view.PartitionOf(group)
	for m := range view.Mirrors().All() {
		for t := range view.Mirrors().Topics(m.ID) {
			if exists && t.AtPoint && t.Stream == p.Stream && t.Topic == p.Topic {
				if _, same := view.TopicOfMirror(t); same {
					return true
				}
			}
		}
	}
	return false
}
