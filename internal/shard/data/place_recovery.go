package data

import (
	"errors"
	"fmt"
	"slices"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

func placement(p wal.BodyRef, size uint32) partition.Extent {
	return partition.Extent{Generation: p.Generation, Base: p.Base, Pos: p.Position, Size: uint64(size)}
}

// placementOf asks the log where the batch of an op lies; zero if the log holds it.
func (d *Shard) placementOf(p *vsr.Prepare) partition.Extent {
	if place, ok := d.log.BodyRefOf(p.Group, p.Op); ok {
		return placement(place, p.Size)
	}
	return partition.Extent{}
}

// readPlaced is wal.Options.Bodies. It runs on any goroutine.
func (d *Shard) readPlaced(h *vsr.Header, p wal.BodyRef) ([]byte, error) {
	return partition.ReadExtent(d.machineConfig(shard.GroupSpec{ID: h.Group}), placement(p, h.Size), h.CheckBody)
}

// configAbove is the configuration of a machine that begins at a checkpoint: the batches that are
// placed above it stay in its files.
func (d *Shard) configAbove(s shard.GroupSpec, checkpoint vsr.Op) partition.Config {
	cfg := d.machineConfig(s)
	for _, p := range d.log.DirectOpsAbove(s.ID, checkpoint) {
		cfg.DirectWrites = append(cfg.DirectWrites, placement(p.BodyRef, p.Size))
	}
	return cfg
}

// openMachine opens the files of a group at a start, and settles the placed batches for which
// nothing vouches. Only memory topics have such. The group ends before the first one that a
// power loss has torn, and the others are made durable.
func (d *Shard) openMachine(s shard.GroupSpec, c *partition.Checkpoint, checkpoint vsr.Op) (*partition.Machine, error) {
	cfg, placed := d.configAbove(s, checkpoint), d.log.DirectOpsAbove(s.ID, checkpoint)
	logFrom := d.logFrom(s.ID, checkpoint)
	first := slices.IndexFunc(placed, func(p wal.DirectOp) bool { return !p.Synced })
	if first < 0 {
		first = len(placed)
	}
	if err := d.checkPlaced(cfg, placed[:first]); err != nil {
		return nil, err
	}
	doubtful := placed[first:]
	whole, err := d.rewritePlaced(cfg, doubtful, cfg.DirectWrites[first:])
	if err != nil {
		return nil, err
	}
	// The files are cut before the log: it explains what they have behind the checkpoint.
	cfg.DirectWrites = cfg.DirectWrites[:first+whole]
	cfg.AllowMissing = d.mayLackSegments(s, c)
	machine, err := partition.Open(cfg, c, logFrom)
	if err != nil {
		return nil, err
	}
	return machine, d.dropTorn(s.ID, doubtful[whole:])
}

// checkPlaced refuses damage to durable batches before any file of the group is changed. Where other
// replicas can supply them, the replay finds them as holes.
func (d *Shard) checkPlaced(cfg partition.Config, durable []wal.DirectOp) error {
	if d.cfg.RepairLogs {
		return partition.EnsureExtentFiles(cfg)
	}
	for _, p := range durable {
		if _, err := d.log.Read(vsr.GroupID(cfg.Group), p.Op); err != nil {
			return err
		}
	}
	return nil
}

func (d *Shard) rewritePlaced(cfg partition.Config, ops []wal.DirectOp, at []partition.Extent) (whole int, err error) {
	headers := make([]vsr.Header, len(ops))
	for i, p := range ops {
		if headers[i], err = d.log.Header(vsr.GroupID(cfg.Group), p.Op); err != nil {
			return 0, err
		}
	}
	return partition.RewriteExtents(cfg, at, func(i int, b []byte) error { return headers[i].CheckBody(b) })
}

// dropTorn ends the log of a group before the first of these ops.
func (d *Shard) dropTorn(id vsr.GroupID, ops []wal.DirectOp) error {
	if len(ops) == 0 {
		return nil
	}
	last, _ := d.log.Last(id)
	d.cfg.Note("the last messages of a topic with durability memory were not synced, and are lost", "group", id, "from op", ops[0].Op, "to op", last)
	if err := d.log.Write([]wal.Record{{Kind: wal.KindTruncate, Group: id, Op: ops[0].Op - 1}}, true); err != nil {
		return fmt.Errorf("group %d: drop the ops that a power loss has torn: %w", id, err)
	}
	return nil
}

// resume goes on from what openMachine has left, all of which is durable. The record that says so
// comes before any new op, and does not keep a node with a full log from starting.
func (p *placer) resume(checkpoint vsr.Op) {
	placed := p.d.log.DirectOpsAbove(p.g.spec.ID, checkpoint)
	if len(placed) == 0 {
		return
	}
	p.d.notePlacing(p.g)
	last := placed[len(placed)-1]
	if p.highest = last.Op; !last.Synced {
		p.vouch(last.Op)
	}
}

// writeMended puts the body of an op where the log has it, or says that it is.
func (d *Shard) writeMended(p *vsr.Prepare) error {
	if place, ok := d.log.BodyRefOf(p.Group, p.Op); ok {
		return partition.RepairExtent(d.machineConfig(shard.GroupSpec{ID: p.Group}), placement(place, p.Size), p.Body)
	}
	return d.log.Repair(p)
}

// damagedFile returns the name of the log or segment file in which reading an op found corruption. It returns "" for
// any other error.
func damagedFile(err error) string {
	if file := replica.CorruptLogFile(err); file != "" {
		return file
	}
	if e, ok := errors.AsType[*partition.CorruptionError](err); ok && !errors.Is(e, cipher.ErrKeyUnknown) {
		return e.File
	}
	return ""
}
