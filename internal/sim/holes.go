package sim

import (
	"bytes"
	"math/bits"
	"slices"
	"strings"

	"galgo/internal/replica"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// atlas records, for each op, the nodes on which its body was ever corrupted: bit i for node i.
type atlas map[opOfGroup]uint32

type opOfGroup struct {
	group vsr.GroupID
	op    vsr.Op
}

// allows reports whether the body of an op may be corrupted on a node. The cluster can recover in
// two cases. If fewer nodes than a replication quorum have lost the op, the op still has a valid
// copy or was never committed. And if a node has applied the op and not lost it, that node can
// supply it.
func (a atlas) allows(n *node, key opOfGroup) bool {
	lost := a[key] | 1<<n.id
	if n.w.plan.grows { // The nodes with the other copies may leave the group.
		return lost == 1<<n.id
	}
	return bits.OnesCount32(lost) < vsr.QuorumsOf(n.w.membershipOf(key.group).Len()).Replication ||
		slices.ContainsFunc(n.w.nodes, func(o *node) bool { return lost&(1<<o.id) == 0 && o.applied[key.group] >= key.op })
}

// injectedHole is an op whose body was corrupted on a node.
type injectedHole struct {
	opOfGroup
	node *node
	view vsr.View // of the prepare
}

// mayHole adds a rule for diverged logs to atlas.allows. Nobody may be able to fill their holes, and each hides the later ops of
// its replica from a view change too (H4). With two such replicas, a group waits rather than guess.
func (s *nemesis) mayHole(n *node, r *logged) bool {
	return s.holes.allows(n, opOfGroup{r.Group, r.Op}) && !slices.ContainsFunc(s.injected, func(h injectedHole) bool {
		return h.group == r.Group && h.node != n && h.view != r.view && min(h.op, r.Op) > s.w.model.group(r.Group).head()
	})
}

func (s *nemesis) noteHole(n *node, r *logged) {
	key := opOfGroup{r.Group, r.Op}
	s.holes[key] |= 1 << n.id
	s.injected = append(s.injected, injectedHole{key, n, r.view})
}

// beginHoles periodically crashes one, two or all nodes, and corrupts their WALs. The nodes must
// start and repair the corrupt ops (holes).
func (s *nemesis) beginHoles() {
	rng := s.damageRand
	s.w.after(between(rng, 100*millisecond, 4*second), func() {
		if s.w.faultsEnded {
			return
		}
		s.beginHoles()
		if s.scenario != nil || !s.w.mayCorrupt() || !s.w.healthy() {
			return
		}
		all := len(s.w.nodes)
		for _, i := range rng.Perm(all)[:pick(rng, 1, 2, all, all)] {
			n := s.w.nodes[i]
			if !s.stopForHoles(n) {
				return
			}
			durable := n.disk.Durable()
			for _, dir := range logDirs(n.shards) {
				s.corruptLog(n, durableRecords(n, durable, dir))
			}
		}
	})
}

// stopForHoles crashes a node whose WALs are about to be corrupted. It returns false if the crash has corrupted the disk.
func (s *nemesis) stopForHoles(n *node) bool {
	n.holed = true
	if n.engine != nil {
		n.crash(s.ending())
		s.revive(n)
	}
	n.goals = s.w.model.goals()
	return !n.corrupt
}

// healthy reports whether no node depends on its peers for a repair.
func (w *world) healthy() bool {
	return !w.atlas.needs(nil) && !slices.ContainsFunc(w.nodes, func(n *node) bool { return n.corrupt || n.replaced || n.holed })
}

// logged is a WAL record.
type logged struct {
	wal.Item
	view  vsr.View // Of a prepare. The Header does not outlast the inspection.
	batch extent   // The batch of a direct write that the WAL still refers to.
}

// durableRecords returns the records of a valid WAL that a sync marker would still cover after a
// power loss.
func durableRecords(n *node, durable *memdisk.Disk, dir string) (records []logged) {
	var synced wal.Position
	var last wal.Item
	now := wal.Inspect(n.disk, dir, n.vault(), func(i wal.Item) error {
		if !i.Record || i.Problem != nil {
			return nil
		}
		r := logged{Item: i}
		if i.Header != nil {
			r.view = i.Header.View
		}
		switch {
		case i.Kind == wal.KindDirect:
			name := segment.Extent{Generation: i.BodyRef.Generation, Base: i.BodyRef.Base}.File(uint64(i.Group))
			r.batch = extent{name, int64(i.BodyRef.Position), int64(i.Header.Size)}
		case i.Kind == wal.KindTruncate || i.Kind == wal.KindReset || i.Group == ^vsr.GroupID(0): // The highest group ID marks the record of a checkpoint.
			for k := range records {
				records[k].batch = extent{}
			}
		}
		records, last = append(records, r), i
		return nil
	})
	then := wal.Inspect(durable, dir, nil, func(i wal.Item) error {
		if i.Record && i.Problem == nil && synced.Less(i.Synced) && !last.At.Less(i.At) {
			synced = i.Synced
		}
		return nil
	})
	if now != nil || then != nil {
		return nil
	}
	return slices.DeleteFunc(records, func(r logged) bool { return !r.At.Less(synced) })
}

// corruptLog corrupts up to three locations of a WAL, each by a bit flip or by zeroing a range.
func (s *nemesis) corruptLog(n *node, records []logged) {
	rng := s.damageRand
	for range min(len(records), rng.IntN(4)) {
		r := records[len(records)-1-rng.IntN(min(len(records), pick(rng, 2, 8, 30, len(records))))]
		if r.batch.size > 0 && r.batch.off+r.batch.size <= int64(len(n.disk.Bytes(r.batch.name))) && s.mayHole(n, &r) {
			s.noteHole(n, &r)
			s.w.cover.PlacedRotten++
			s.corruptExtent(n, extent{r.batch.name, r.batch.off + rng.Int64N(r.batch.size), 1})
			continue
		}
		e := extent{r.File, r.At.Offset + rng.Int64N(r.Head+r.Body), pick(rng, int64(1), 1, 100, 2*sector)}
		e.size = s.repairable(n, records, e)
		if e.size > 0 {
			s.corruptExtent(n, e)
		}
	}
}

// repairable returns how many bytes of a WAL extent may be corrupted so that a repair stays
// possible, and records the affected ops in the atlas.
func (s *nemesis) repairable(n *node, records []logged, e extent) (size int64) {
	copies := strings.TrimSuffix(e.name, ".wal") + ".heads"
	content, heads := n.disk.Bytes(e.name), n.disk.Bytes(copies)
	hits := func(from, to int64) bool { return max(from, e.off) < min(to, e.off+e.size) }
	for _, r := range records {
		at := r.At.Offset
		if r.File != e.name || !hits(at, at+r.Size) {
			continue
		}
		head, body := hits(at, at+r.Head), hits(at+r.Head, at+r.Head+r.Body)
		if head && !bytes.Contains(heads, content[at:at+r.Head]) || body && !s.mayHole(n, &r) {
			break
		}
		if head {
			// Make the file with the header copies durable. In reality the kernel writes it back
			// long before bit rot sets in.
			n.disk.Delete(copies)
			n.disk.Put(copies, heads)
			s.w.cover.HeadsRotten++
		}
		if body {
			s.noteHole(n, &r)
			s.w.cover.BodiesRotten++
		}
		size = min(e.size, at+r.Size-e.off)
	}
	return size
}

// corruptExtent flips a bit if the extent is one byte, and otherwise zeroes it.
func (s *nemesis) corruptExtent(n *node, e extent) {
	s.w.cover.countFault(faultHoles)
	s.w.logf("n%d: %d bytes at %d of %s are corrupted", n.id, e.size, e.off, e.name)
	if e.size == 1 {
		n.disk.FlipBit(e.name, e.off, uint(s.damageRand.IntN(8)))
		return
	}
	for i, b := range n.disk.Bytes(e.name)[e.off:][:e.size] {
		for ; b != 0; b &= b - 1 {
			n.disk.FlipBit(e.name, e.off+int64(i), uint(bits.TrailingZeros8(b)))
		}
	}
}

// holeIsNotHeld checks that a replica with corrupt ops is not primary and serves no reads.
func (k *checks) holeIsNotHeld(n *node, s *replica.Status) {
	if s.Holes > 0 && (s.Primary || s.Readable) {
		k.w.fail("holes", "node %d serves group %d with %d corrupt ops: %s", n.id, s.Group, s.Holes, statusString(*s))
	}
}

// holesCut records that a view change has truncated corrupt ops. Until the new view's log is
// durable, a power loss brings the corrupt ops back.
func (n *node) holesCut(was, s *replica.Status) {
	if s.Holes < was.Holes && s.Head < was.Head {
		n.cuts = append(n.cuts, cut{s.Group, vsr.TermOf(s.State.Epoch, s.State.View)})
	}
}

type cut struct {
	group vsr.GroupID
	term  vsr.Term
}

// holesFilled marks a node as repaired once it has every op that was applied before its WALs were
// corrupted.
func (k *checks) holesFilled(n *node) {
	n.cuts = slices.DeleteFunc(n.cuts, func(c cut) bool {
		durable := k.durable[n.id][c.group]
		return vsr.TermOf(durable.Epoch, durable.LogView) >= c.term || n.isRidOf(c.group)
	})
	if !n.holed || len(n.cuts) > 0 || n.missing() != "" || slices.ContainsFunc(k.w.statuses(n), func(s replica.Status) bool { return s.Holes > 0 }) {
		return
	}
	n.holed = false
	k.w.cover.HolesFilled++
	k.w.logf("n%d has repaired its logs", n.id)
}

// isRidOf reports whether a group has been deleted, or has left the node.
func (n *node) isRidOf(group vsr.GroupID) bool {
	return group != vsr.MetadataGroup && (!n.w.model.exists(group) || !n.hasReplica(group))
}

// holeHasACause checks that recovery finds corrupt ops only if the node's disk was corrupted since
// its last complete repair. A failed sync also explains them, since it may leave a repaired body
// only in the page cache. A replica that the node has yet to delete is never repaired.
func (k *checks) holeHasACause(n *node, s replica.Status) {
	if s.Holes > 0 && n.isRidOf(s.Group) {
		return
	}
	if p := &k.w.plan; s.Holes > 0 && !n.holed && !n.corrupt && !p.faults[faultSync] && !p.faults[faultDecay] {
		k.w.fail("holes", "node %d starts with %d corrupt ops of group %d, but no fault has corrupted its disk", n.id, s.Holes, s.Group)
	}
}

// nacksNothingHeld checks that a replica with corrupt ops does not nack an op of its log in a vote.
func (k *checks) nacksNothingHeld(n *node, m *membership.Frame) {
	if m.Kind != vsr.MessageDoViewChange || m.Unknown {
		return
	}
	if s, _ := n.status(m.Group); s.Holes > 0 && max(m.Op, m.Doubt) < min(s.Head, k.lastSeen(n, m.Group).Head) {
		k.w.fail("vote", "node %d has op %d, but its vote nacks an op of its own log: %s", n.id, s.Head, describe(m))
	}
}
