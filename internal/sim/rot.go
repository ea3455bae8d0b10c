package sim

import (
	"errors"
	"slices"
	"strings"

	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// flipBit flips a bit in a file of a node that is down. From then on its disk counts as damaged, and is
// replaced sooner or later.
func (s *nemesis) flipBit() bool {
	n := s.any(false)
	if n == nil || n.replaced || !s.w.mayLose(n) || s.w.plan.replicas == 1 && oneIn(s.rng, 2) {
		return false
	}
	held := s.w.heldBy(n)
	name, off, ok := s.byteOf(n)
	if !ok {
		return false
	}
	bit := uint(s.rng.IntN(8))
	n.disk.FlipBit(name, off, bit)
	n.corrupt, n.had = true, held
	n.lossy = n.lossy || isSegment(name) // it may look like a torn write: see heads
	s.w.logf("bit %d of byte %d of %s of n%d flips", bit, off, name, n.id)
	return true
}

// byteOf draws a byte of a disk; in half of the cases it is of a log. There it is in a record that a later
// record says was synced: damage to the last write before a crash cannot be told from a torn write.
func (s *nemesis) byteOf(n *node) (name string, off int64, ok bool) {
	if oneIn(s.rng, 2) {
		dirs := logDirs(s.w.plan.config.System.Shards)
		if name, off, ok = s.syncedByte(n, dirs[s.rng.IntN(len(dirs))]); ok {
			s.w.cover.LogsRotten++
			return name, off, true
		}
	}
	var names []string
	for _, name := range n.disk.Names() {
		if len(n.disk.Bytes(name)) > 0 && !strings.Contains(name, "wal/") && !s.w.atlas.covers(name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return "", 0, false
	}
	name = names[s.rng.IntN(len(names))]
	return name, s.rng.Int64N(int64(len(n.disk.Bytes(name)))), true
}

// syncedByte draws a byte of a record of a log that a later record says was synced.
func (s *nemesis) syncedByte(n *node, dir string) (name string, off int64, ok bool) {
	records := syncedRecords(n, dir)
	if len(records) == 0 {
		return "", 0, false
	}
	r := records[s.rng.IntN(len(records))]
	if oneIn(s.rng, 2) { // one of the newest, which other replicas may not have
		r = records[len(records)-1-s.rng.IntN(min(len(records), 3))]
	}
	return r.File, r.At.Offset + s.rng.Int64N(r.Size), true
}

// syncedRecords are the records of a log that a later one says were synced.
func syncedRecords(n *node, dir string) []wal.Item {
	var records []wal.Item
	var synced wal.Position
	_ = wal.Inspect(n.disk, dir, nil, func(i wal.Item) error {
		if i.Record && i.Problem == nil {
			records = append(records, wal.Item{File: i.File, At: i.At, Size: i.Size})
			if synced.Less(i.Synced) {
				synced = i.Synced
			}
		}
		return nil
	})
	for len(records) > 0 {
		last := &records[len(records)-1]
		if end := (wal.Position{File: last.At.File, Offset: last.At.Offset + last.Size}); !synced.Less(end) {
			break
		}
		records = records[:len(records)-1]
	}
	return records
}

// heldBy returns the last op of each group that the logs on a node's disk hold durably.
func (w *world) heldBy(n *node) map[vsr.GroupID]vsr.Op {
	held, durable := w.heads(n, n.disk), w.heads(n, n.disk.Clone().PowerLoss(nil))
	for id, op := range held { // order-free: each group by itself
		held[id] = min(op, durable[id])
	}
	return held
}

// heads reads the last op of each group from the logs of a disk. A memory topic counts only up to its first
// placed batch that nothing vouches for: damage there cannot be told from a torn write, and a start cuts it.
func (w *world) heads(n *node, d *memdisk.Disk) map[vsr.GroupID]vsr.Op {
	held, doubtful := map[vsr.GroupID]vsr.Op{}, unsyncedDirectOps{}
	for _, dir := range logDirs(w.plan.config.System.Shards) {
		damage := wal.Inspect(d, dir, n.vault(), func(i wal.Item) error {
			if !i.Record || i.Problem != nil {
				return nil
			}
			doubtful.follow(&i)
			switch i.Kind {
			case wal.KindPrepare, wal.KindDirect, wal.KindReset, wal.KindFloor, wal.KindTruncate:
				held[i.Group] = i.Op
			case wal.KindForget:
				delete(held, i.Group)
			}
			return nil
		})
		if errors.Is(damage, wal.ErrDamaged) {
			return nil // what lies behind it may have cut any group
		}
	}
	for id, ops := range doubtful { // order-free: each group by itself
		if len(ops) > 0 {
			held[id] = ops[0] - 1
		}
	}
	return held
}

// unsyncedDirectOps has, in order, the ops of each group whose placed batches the log does not know to be durable.
type unsyncedDirectOps map[vsr.GroupID][]vsr.Op

// follow takes the next record of a log.
func (u unsyncedDirectOps) follow(i *wal.Item) {
	switch i.Kind {
	case wal.KindDirect:
		if !i.BodyRef.Synced {
			u[i.Group] = append(u[i.Group], i.Op)
		}
	case wal.KindDirectSynced, wal.KindFloor:
		u[i.Group] = slices.DeleteFunc(u[i.Group], func(op vsr.Op) bool { return op <= i.Op })
	case wal.KindTruncate:
		u[i.Group] = slices.DeleteFunc(u[i.Group], func(op vsr.Op) bool { return op > i.Op })
	case wal.KindReset, wal.KindForget:
		delete(u, i.Group)
	}
}

// startedCorrupt checks a node that starts from a damaged disk: it must have all ops that it had before.
func (k *checks) startedCorrupt(n *node) {
	for i := range n.loops {
		for _, s := range n.engine.Statuses(i) {
			if had := n.had[s.Group]; s.Head < had {
				k.w.fail("rot", "node %d starts from a damaged disk with op %d of group %d; its log had op %d", n.id, s.Head, s.Group, had)
			}
		}
	}
	n.had = nil // what comes now may drop some of it
}

// corruptStaged flips a bit in a piece of a checkpoint that was just received from a peer. The peer still has
// the sound copy.
func (s *nemesis) corruptStaged(t *tap, name string, off int64, size int) {
	if s.w.faultsEnded || size == 0 || !s.w.plan.faults[faultStray] || !strings.HasSuffix(name, ".part") || !oneIn(s.strayRand, 6) {
		return
	}
	at := off + s.strayRand.Int64N(int64(size))
	if at >= int64(len(t.d.Bytes(name))) {
		return
	}
	t.d.FlipBit(name, at, uint(s.strayRand.IntN(8)))
	s.w.cover.countFault(faultStray)
	s.w.logf("a bit of byte %d of %s of n%d flips", at, name, t.node)
}
