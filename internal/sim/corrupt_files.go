package sim

import (
	"errors"
	"path"
	"slices"
	"strings"

	"galgo/internal/replica"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// flipBit flips a bit in a file of a node that is down. The disk then counts as corrupt, and is
// eventually replaced.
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
	n.markerUnsynced = n.markerUnsynced || s.w.excused(excuseLostMarker, isInLastDurableWrite(n.disk, name, off))
	n.disk.FlipBit(name, off, bit)
	n.corrupt, n.had = true, held
	n.lossy = n.lossy || isSegment(name) // It may look like a torn write; see world.heads.
	s.w.logf("bit %d of byte %d of %s of n%d flips", bit, off, name, n.id)
	return true
}

// isInLastDurableWrite reports whether a byte is in a WAL, and no durable sync marker covers it.
func isInLastDurableWrite(d *memdisk.Disk, name string, off int64) bool {
	return strings.Contains(name, "wal/") && !slices.ContainsFunc(syncedRecords(d.Durable(), path.Dir(name)), func(r wal.Item) bool {
		return r.File == name && r.At.Offset <= off && off < r.At.Offset+r.Size
	})
}

// byteOf picks a random byte of a disk, in half of the cases from a WAL. In a WAL it chooses only
// records that a sync marker covers, because corruption of the last write before a crash looks like
// a torn write.
func (s *nemesis) byteOf(n *node) (name string, off int64, ok bool) {
	if oneIn(s.rng, 2) {
		dirs := logDirs(n.shards)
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

// syncedByte picks a random byte of syncedRecords.
func (s *nemesis) syncedByte(n *node, dir string) (name string, off int64, ok bool) {
	records := syncedRecords(n.disk, dir)
	if len(records) == 0 {
		return "", 0, false
	}
	r := records[s.rng.IntN(len(records))]
	if oneIn(s.rng, 2) { // Prefer the newest records, which other replicas may not have.
		r = records[len(records)-1-s.rng.IntN(min(len(records), 3))]
	}
	return r.File, r.At.Offset + s.rng.Int64N(r.Size), true
}

// syncedRecords returns the records of a WAL that a sync marker covers.
func syncedRecords(d *memdisk.Disk, dir string) []wal.Item {
	var records []wal.Item
	var synced wal.Position
	_ = wal.Inspect(d, dir, nil, func(i wal.Item) error {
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

// heldLog is the end of a group's log on a disk, and the member that has written it.
type heldLog struct {
	op     vsr.Op
	member uint64
}

// heldBy returns the last op of each group that the WALs on a node's disk hold durably.
func (w *world) heldBy(n *node) map[vsr.GroupID]heldLog {
	held, durable := w.heads(n, n.disk), w.heads(n, n.disk.Durable())
	for id, log := range held { // order-free: the groups are independent.
		held[id] = heldLog{min(log.op, durable[id].op), log.member}
	}
	return held
}

// heads reads the last op of each group from the WALs of a disk. For a topic with durability memory
// it stops before the first direct write that is not recorded as synced: corruption there looks
// like a torn write, and recovery truncates it.
func (w *world) heads(n *node, d *memdisk.Disk) map[vsr.GroupID]heldLog {
	held, doubtful := map[vsr.GroupID]heldLog{}, unsyncedDirectOps{}
	for _, dir := range logDirs(n.shards) {
		damage := wal.Inspect(d, dir, n.vault(), func(i wal.Item) error {
			if !i.Record || i.Problem != nil {
				return nil
			}
			doubtful.follow(&i)
			switch i.Kind {
			case wal.KindPrepare, wal.KindDirect, wal.KindReset, wal.KindFloor, wal.KindTruncate:
				held[i.Group] = heldLog{i.Op, held[i.Group].member}
			case wal.KindState:
				if p, err := replica.DecodePromise(i.State); err == nil {
					held[i.Group] = heldLog{held[i.Group].op, p.MemberID}
				}
			case wal.KindForget:
				delete(held, i.Group)
			}
			return nil
		})
		if errors.Is(damage, wal.ErrDamaged) {
			return nil // The unreadable records may have truncated any group.
		}
	}
	for id, ops := range doubtful { // order-free: the groups are independent.
		if len(ops) > 0 {
			held[id] = heldLog{ops[0] - 1, held[id].member}
		}
	}
	return held
}

// unsyncedDirectOps lists, for each group in order, the ops whose direct writes the WAL has not
// recorded as synced.
type unsyncedDirectOps map[vsr.GroupID][]vsr.Op

// follow applies the next WAL record.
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

// startedCorrupt checks that a node that starts from a corrupt disk has not silently lost any op.
func (k *checks) startedCorrupt(n *node) {
	for i := range n.loops {
		for _, s := range n.engine.Statuses(i) {
			had := n.had[s.Group]
			if isSuccessor := had.member != 0 && s.MemberID > had.member; s.Head < had.op && !isSuccessor { // A new member begins empty.
				k.w.fail("rot", "node %d starts from a corrupt disk with op %d of group %d, but its WAL had op %d before the corruption", n.id, s.Head, s.Group, had.op)
			}
		}
	}
	n.had, n.markerUnsynced = nil, false // From now on a view change may truncate these ops.
}

// corruptStaged sometimes flips a bit in a chunk of a checkpoint that was just received from a
// peer. The peer still has a valid copy.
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
