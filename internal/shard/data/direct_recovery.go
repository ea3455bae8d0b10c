package data

import (
	"errors"
	"fmt"
	"slices"

	"galgo/internal/partition"
	"galgo/internal/shard"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// openMachine opens the files of a group at startup, and resolves its direct writes that the WAL
// does not mark as synced. Only memory-durability topics have those. The group's log is cut before
// the first batch that a power loss has torn, and the batches before it are made durable.
func (rc *recovery) openMachine(s shard.GroupSpec, c *partition.Checkpoint, checkpoint vsr.Op, alone bool) (*partition.Machine, error) {
	cfg, direct := rc.bodies.configAbove(s, checkpoint), rc.log.DirectOpsAbove(s.ID, checkpoint)
	logFrom := rc.logFrom(s.ID, checkpoint)
	first := slices.IndexFunc(direct, func(p wal.DirectOp) bool { return !p.Synced })
	if first < 0 {
		first = len(direct)
	}
	if err := rc.checkDirectOps(cfg, direct[:first], alone); err != nil {
		return nil, err
	}
	doubtful := direct[first:]
	whole, err := rc.rewriteDirectOps(cfg, doubtful, cfg.DirectWrites[first:])
	if err != nil {
		return nil, err
	}
	// Cut the files before the WAL, because only the WAL explains the bytes that they have after
	// the checkpoint.
	cfg.DirectWrites = cfg.DirectWrites[:first+whole]
	cfg.AllowMissing = !alone || rc.mayLackSegments(s, c)
	machine, err := partition.Open(cfg, c, logFrom)
	if err != nil {
		return nil, err
	}
	return machine, rc.dropTorn(s.ID, doubtful[whole:])
}

// checkDirectOps fails if a synced direct write is corrupt, before any file of the group is
// changed. If peers can supply the batches, it only ensures that the files exist, and the replay
// turns corrupt batches into holes.
func (rc *recovery) checkDirectOps(cfg partition.Config, durable []wal.DirectOp, alone bool) error {
	if rc.cfg.RepairLogs && !alone {
		return segment.EnsureExtentFiles(cfg.Config)
	}
	for _, p := range durable {
		if _, err := rc.log.Read(vsr.GroupID(cfg.Group), p.Op); err != nil {
			return err
		}
	}
	return nil
}

func (rc *recovery) rewriteDirectOps(cfg partition.Config, ops []wal.DirectOp, at []segment.Extent) (whole int, err error) {
	headers := make([]vsr.Header, len(ops))
	for i, p := range ops {
		if headers[i], err = rc.log.Header(vsr.GroupID(cfg.Group), p.Op); err != nil {
			return 0, err
		}
	}
	return segment.RewriteExtents(cfg.Config, at, func(i int, b []byte) error { return headers[i].CheckBody(b) })
}

// dropTorn removes ops, the direct writes that a power loss has torn, and all later ops of the
// group from the WAL.
func (rc *recovery) dropTorn(id vsr.GroupID, ops []wal.DirectOp) error {
	if len(ops) == 0 {
		return nil
	}
	if hs := rc.cfg.Histories; hs != nil && hs.NoteLoss != nil {
		hs.NoteLoss()
	}
	last, _ := rc.log.Last(id)
	rc.note("the last messages of a topic with durability=memory were not synced to disk before the node stopped, and are lost on this node; in a cluster, it fetches those that other replicas still have", "group", id, "from op", ops[0].Op, "to op", last)
	if err := rc.log.Write([]wal.Record{{Kind: wal.KindTruncate, Group: id, Op: ops[0].Op - 1}}, true); err != nil {
		return fmt.Errorf("group %d: cannot truncate the write-ahead log before the ops that a power loss has torn: %w", id, err)
	}
	return nil
}

// resume takes over the direct writes that openMachine has kept, all of which are durable. It
// queues the record that marks them as synced ahead of any new op. It does not wait for that
// record, so a node with a full WAL can start.
func (p *directWriter) resume(checkpoint vsr.Op) {
	direct := p.dw.log.DirectOpsAbove(p.g.spec.ID, checkpoint)
	if len(direct) == 0 {
		return
	}
	p.dw.noteWrite(p.g)
	last := direct[len(direct)-1]
	p.highest = last.Op
	if !last.Synced {
		p.markSynced(last.Op)
	}
}

// mayLackSegments reports whether the only replica of a partition may start with missing segments. It
// refuses to start if the partition's whole directory is missing. That points to a failed restore
// or mount, and new messages would then conflict with the old ones.
func (rc *recovery) mayLackSegments(s shard.GroupSpec, c *partition.Checkpoint) bool {
	if c == nil {
		return true
	}
	_, err := rc.cfg.Disk.List(segment.Dir(uint64(s.ID)))
	return !errors.Is(err, disk.ErrNotExist)
}
