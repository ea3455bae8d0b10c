package engine

import (
	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/shard/data"
)

// imports is the part of the engine that a restore uses. Any goroutine may call its methods.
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
	if level := im.engine.View().Level(); level < schema.Level3 {
		done(galgo.Errorf(galgo.CodeFeatureUnavailable, "a restore needs feature level %d, and the cluster has level %d", schema.Level3, level))
		return
	}
	im.engine.onData(req.Group, func(d *data.Shard) { data.Importer{Shard: d}.Import(req, done) }, func() {
		done(galgo.Errorf(galgo.CodeTransientNotAccepted, "the node is stopping"))
	})
}
