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
)

// atlas has, for each op, the nodes at which its body was ever damaged: bit i for node i.
type atlas map[opOfGroup]uint32

type opOfGroup struct {
	group vsr.GroupID
	op    vsr.Op
}

// allows reports whether the body of an op may rot at a node. Either fewer than a replication quorum have lost
// it, so that it has a good copy or was never committed; or a node that has applied it keeps it.
func (a atlas) allows(n *node, key opOfGroup) bool {
	lost := a[key] | 1<<n.id
	return bits.OnesCount32(lost) < vsr.QuorumsOf(n.w.plan.replicas).Replication ||
		slices.ContainsFunc(n.w.nodes, func(o *node) bool { return lost&(1<<o.id) == 0 && o.applied[key.group] >= key.op })
}

// beginHoles ends one, two or all nodes from time to time, and damages their logs. They must start, and mend
// themselves.
func (s *nemesis) beginHoles(a atlas) {
	rng := s.damageRand
	s.w.after(between(rng, 100*millisecond, 4*second), func() {
		if s.w.faultsEnded {
			return
		}
		s.beginHoles(a)
		if s.scenario != nil || !s.w.healthy() {
			return
		}
		all := len(s.w.nodes)
		for _, i := range rng.Perm(all)[:pick(rng, 1, 2, all, all)] {
			n := s.w.nodes[i]
			if n.holed = true; n.engine != nil {
				n.crash(s.ending())
				s.revive(n)
			}
			if n.corrupt { // by the crash
				return
			}
			n.goals = s.w.model.goals()
			durable := n.disk.Clone().PowerLoss(nil)
			for _, dir := range logDirs(s.w.plan.config.System.Shards) {
				s.corruptLog(a, n, durableRecords(n, durable, dir))
			}
		}
	})
}

// healthy reports whether no node has damage that it needs the others for.
func (w *world) healthy() bool {
	return !w.atlas.needs(nil) && !slices.ContainsFunc(w.nodes, func(n *node) bool { return n.corrupt || n.replaced || n.holed })
}

// logged is a record of a log.
type logged struct {
	wal.Item
	batch extent // of a placed op that the log still needs
}

// durableRecords returns the records of a sound log that a power loss would leave with a witness.
func durableRecords(n *node, durable *memdisk.Disk, dir string) (records []logged) {
	var synced wal.Position
	var last wal.Item
	now := wal.Inspect(n.disk, dir, n.vault(), func(i wal.Item) error {
		if !i.Record || i.Problem != nil {
			return nil
		}
		r := logged{Item: i}
		switch {
		case i.Kind == wal.KindDirect:
			name := segment.Extent{Generation: i.BodyRef.Generation, Base: i.BodyRef.Base}.File(uint64(i.Group))
			r.batch = extent{name, int64(i.BodyRef.Position), int64(i.Header.Size)}
		case i.Kind == wal.KindTruncate || i.Kind == wal.KindReset || i.Group == ^vsr.GroupID(0): // the last names a checkpoint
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

// corruptLog damages up to three places of a log: a byte, or a range that becomes zeros.
func (s *nemesis) corruptLog(a atlas, n *node, records []logged) {
	rng := s.damageRand
	for range min(len(records), rng.IntN(4)) {
		r := records[len(records)-1-rng.IntN(min(len(records), pick(rng, 2, 8, 30, len(records))))]
		key := opOfGroup{r.Group, r.Op}
		if r.batch.size > 0 && r.batch.off+r.batch.size <= int64(len(n.disk.Bytes(r.batch.name))) && a.allows(n, key) {
			a[key] |= 1 << n.id
			s.w.cover.PlacedRotten++
			s.corruptExtent(n, extent{r.batch.name, r.batch.off + rng.Int64N(r.batch.size), 1})
			continue
		}
		e := extent{r.File, r.At.Offset + rng.Int64N(r.Head+r.Body), pick(rng, int64(1), 1, 100, 2*sector)}
		if e.size = s.repairable(a, n, records, e); e.size > 0 {
			s.corruptExtent(n, e)
		}
	}
}

// repairable returns how much of an extent of a log may rot, and notes that in the atlas.
func (s *nemesis) repairable(a atlas, n *node, records []logged, e extent) (size int64) {
	copies := strings.TrimSuffix(e.name, ".wal") + ".heads"
	content, heads := n.disk.Bytes(e.name), n.disk.Bytes(copies)
	hits := func(from, to int64) bool { return max(from, e.off) < min(to, e.off+e.size) }
	for _, r := range records {
		at, key := r.At.Offset, opOfGroup{r.Group, r.Op}
		if r.File != e.name || !hits(at, at+r.Size) {
			continue
		}
		head, body := hits(at, at+r.Head), hits(at+r.Head, at+r.Head+r.Body)
		if head && !bytes.Contains(heads, content[at:at+r.Head]) || body && !a.allows(n, key) {
			break
		}
		if head {
			// Name and bytes become durable: rot takes longer than the system keeps them to itself.
			n.disk.Delete(copies)
			n.disk.Put(copies, heads)
			s.w.cover.HeadsRotten++
		}
		if body {
			a[key] |= 1 << n.id
			s.w.cover.BodiesRotten++
		}
		size = min(e.size, at+r.Size-e.off)
	}
	return size
}

// corruptExtent flips a bit of a single byte, or clears a longer extent.
func (s *nemesis) corruptExtent(n *node, e extent) {
	s.w.cover.countFault(faultHoles)
	s.w.logf("n%d: %d bytes at %d of %s rot", n.id, e.size, e.off, e.name)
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

// holeIsNotHeld checks that a replica with a hole neither leads nor is read from.
func (k *checks) holeIsNotHeld(n *node, s replica.Status) {
	if s.Holes > 0 && (s.Primary || s.Readable) {
		k.w.fail("holes", "node %d serves group %d with %d damaged ops: %s", n.id, s.Group, s.Holes, statusString(s))
	}
}

// holesCut notes a view that has dropped damaged ops. A power loss brings them back until its log is durable.
func (n *node) holesCut(was, s *replica.Status) {
	if s.Holes < was.Holes && s.Head < was.Head {
		n.cuts = append(n.cuts, cut{s.Group, s.State.View})
	}
}

type cut struct {
	group vsr.GroupID
	view  vsr.View
}

// holesFilled counts a node as whole again when it has all that was applied before its logs rotted.
func (k *checks) holesFilled(n *node) {
	n.cuts = slices.DeleteFunc(n.cuts, func(c cut) bool { return k.durable[n.id][c.group].LogView >= c.view || !k.w.model.exists(c.group) })
	if !n.holed || len(n.cuts) > 0 || n.missing() != "" || slices.ContainsFunc(k.w.statuses(n), func(s replica.Status) bool { return s.Holes > 0 }) {
		return
	}
	n.holed = false
	k.w.cover.HolesFilled++
	k.w.logf("n%d has mended its logs", n.id)
}

// holeHasACause checks that a start finds a hole only where something has rotted since the node was last whole.
// A sync that failed may have left a mended body in the cache alone.
func (k *checks) holeHasACause(n *node, s replica.Status) {
	if p := &k.w.plan; s.Holes > 0 && !n.holed && !n.corrupt && !p.faults[faultSync] && !p.faults[faultDecay] {
		k.w.fail("holes", "node %d starts with %d damaged ops of group %d, and nothing has rotted", n.id, s.Holes, s.Group)
	}
}

// nacksNothingHeld checks that a replica with holes does not say "never had it" of an op in its log.
func (k *checks) nacksNothingHeld(n *node, m *vsr.Message) {
	if m.Kind != vsr.MessageDoViewChange || m.Unknown {
		return
	}
	if s, _ := n.status(m.Group); s.Holes > 0 && max(m.Op, m.Doubt) < min(s.Head, k.seen[n.id][m.Group].Head) {
		k.w.fail("vote", "node %d has op %d, and votes %s", n.id, s.Head, describe(m))
	}
}
