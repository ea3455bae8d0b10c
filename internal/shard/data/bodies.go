package data

import (
	"errors"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// bodyStore finds the body of an op, which is either in the WAL or, after a direct write, in a segment file.
type bodyStore struct {
	cfg *Config
	log *wal.Log
}

// openBodyStore opens a WAL that can read direct writes from their segments.
func openBodyStore(cfg *Config, dir string, o wal.Options) (_ *bodyStore, found *wal.Recovered, err error) {
	b := &bodyStore{cfg: cfg}
	o.Bodies = b.readDirect
	b.log, found, err = wal.Open(cfg.Disk, dir, o)
	return b, found, err
}

func extent(p wal.BodyRef, size uint32) segment.Extent {
	return segment.Extent{Generation: p.Generation, Base: p.Base, Pos: p.Position, Size: uint64(size)}
}

// extentOf returns the position of an op's direct write, or zero if the body is in the WAL.
func (b *bodyStore) extentOf(p *vsr.Prepare) segment.Extent {
	if place, ok := b.log.BodyRefOf(p.Group, p.Op); ok {
		return extent(place, p.Size)
	}
	return segment.Extent{}
}

// readDirect implements wal.Options.Bodies. It is safe for concurrent use.
func (b *bodyStore) readDirect(h *vsr.Header, p wal.BodyRef) ([]byte, error) {
	return segment.ReadExtent(b.cfg.machineConfig(shard.GroupSpec{ID: h.Group}).Config, extent(p, h.Size), h.CheckBody)
}

// isBodyRemoved implements replica.GroupConfig.BodyRemoved. Once a checkpoint covers an op, an eviction, retention or a transfer may
// remove its segment file, also during the read. The scrub reports a file that should be there.
func (g *dataGroup) isBodyRemoved(op vsr.Op, err error) bool {
	return op <= g.synced.head.Op && errors.Is(err, segment.ErrMissing)
}

// configAbove configures a state machine that starts from a checkpoint. It lists the direct writes
// after the checkpoint, which must stay in the segment files.
func (b *bodyStore) configAbove(s shard.GroupSpec, checkpoint vsr.Op) partition.Config {
	cfg := b.cfg.machineConfig(s)
	for _, p := range b.log.DirectOpsAbove(s.ID, checkpoint) {
		cfg.DirectWrites = append(cfg.DirectWrites, extent(p.BodyRef, p.Size))
	}
	return cfg
}

// rewrite overwrites the corrupt body of an op, in its segment or in the WAL.
func (b *bodyStore) rewrite(p *vsr.Prepare) error {
	if place, ok := b.log.BodyRefOf(p.Group, p.Op); ok {
		return segment.RepairExtent(b.cfg.machineConfig(shard.GroupSpec{ID: p.Group}).Config, extent(place, p.Size), p.Body)
	}
	return b.log.Repair(p)
}

// corruptFile returns the name of the WAL or segment file in which reading an op found corruption. It returns "" for
// any other error.
func corruptFile(err error) string {
	if file := replica.CorruptLogFile(err); file != "" {
		return file
	}
	if e, ok := errors.AsType[*segment.CorruptionError](err); ok && !errors.Is(e, cipher.ErrKeyUnknown) {
		return e.File
	}
	return ""
}
