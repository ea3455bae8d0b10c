package sim

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/metadata/topology"
	"galgo/internal/partition"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// beginDecay periodically corrupts a checkpointed segment on one, some or all nodes, running or
// stopped. The nodes must repair it without a disk replacement.
func (a *segmentAtlas) beginDecay() {
	a.w.after(between(a.rng, 50*millisecond, second), func() {
		if a.w.faultsEnded {
			return
		}
		if !a.w.nemesis.mustNotDisturb() && a.w.mayCorrupt() {
			a.decay()
		}
		a.beginDecay()
	})
}

func (a *segmentAtlas) decay() {
	nodes := a.w.nodes
	if slices.ContainsFunc(nodes, func(n *node) bool { return n.corrupt || n.replaced || n.holed }) {
		return
	}
	a.survey()
	file, hit := a.anySegment(pick(a.rng, nodes...)), false
	for _, i := range a.rng.Perm(len(nodes))[:1+a.rng.IntN(len(nodes))] {
		if a.damage(nodes[i], file) {
			a.touched[i], hit = true, true
			a.w.cover.countFault(faultDecay)
		}
	}
	for _, n := range nodes {
		if !hit && n.engine != nil { // Take checkpoints, so that the next attempt finds a target.
			for _, l := range n.loops[1:] {
				l.Post(func() { l.driver.Checkpoint(func(error) {}) })
			}
		}
	}
}

func (a *segmentAtlas) anySegment(n *node) string {
	names := slices.DeleteFunc(n.disk.Names(), func(name string) bool { return !isSegment(name) })
	if len(names) == 0 {
		return ""
	}
	return pick(a.rng, names...)
}

func indexOf(file string) string { return strings.TrimSuffix(file, ".log") + ".index" }

// batchesOf lists the batches of a segment up to the first corrupt one, each as a candidate
// corruptRange.
func batchesOf(n *node, file string) (all []corruptRange) {
	var group vsr.GroupID
	if _, err := fmt.Sscanf(file, "groups/%d/", &group); err != nil {
		return nil
	}
	d := n.disk.Clone() // The clone has no injected faults.
	name, _ := segment.ParseName(path.Base(file))
	_, _ = segment.Inspect(d, file, nil, func(r segment.RecordInfo) {
		at := segment.Extent{Generation: name.Generation, Base: name.Base, Pos: r.Pos, Size: r.Length, Edition: name.Edition}
		b := storedBatch{group, file, at, r.Base, r.Base + uint64(r.Count)}
		all = append(all, corruptRange{b, n, n.process, b.read(n, d)})
	})
	return all
}

// damage flips a bit in a segment or its index, or zeroes a sector. On a stopped node it may also
// truncate or remove the file.
func (a *segmentAtlas) damage(n *node, file string) bool {
	all := batchesOf(n, file)
	if len(all) == 0 || all[0].right == nil || len(a.w.nodes) == 1 && slices.ContainsFunc(a.ranges, func(s corruptRange) bool { return s.file == file }) {
		return false
	}
	was, aim := n.disk.Bytes(file), pick(a.rng, all...)
	now, at := bytes.Clone(was), int(aim.Pos+a.rng.Uint64N(pick(a.rng, 52, aim.Size)))
	sound := int(all[len(all)-1].Pos + all[len(all)-1].Size)
	switch how := a.rng.IntN(6); {
	case how == 0:
		return a.damageIndex(all[0])
	case how < 4 && n.engine == nil && sound == len(was):
		now = now[:pick(a.rng, 0, at)]
	case how%2 == 0:
		clear(now[at-at%sector : min(at-at%sector+sector, sound)])
	default:
		now[at] ^= 1 << a.rng.IntN(8)
	}
	hit := slices.DeleteFunc(all, func(s corruptRange) bool {
		end := s.Pos + s.Size
		return end <= uint64(len(now)) && bytes.Equal(was[s.Pos:end], now[s.Pos:end])
	})
	if len(hit) == 0 || slices.ContainsFunc(hit, func(s corruptRange) bool { return !a.spare(n, s.storedBatch) }) {
		return false
	}
	a.ranges = append(a.ranges, hit...)
	a.w.logf("%d batches from byte %d of %s of %v are corrupted; it has %d bytes of %d", len(hit), hit[0].Pos, file, n, len(now), len(was))
	rewrite(n, file, was, now)
	if n.engine != nil && oneIn(a.rng, 2) { // Clients would read the corrupt batch too rarely.
		q := pollCheck{plan: new(partition.Plan), n: n, process: n.process, group: aim.group, count: 1000, strategy: galgo.FromFirst()}
		q.pollAgain(nil)
	}
	return true
}

// rewrite changes a file without its node noticing.
func rewrite(n *node, file string, was, now []byte) {
	switch {
	case len(now) == 0:
		n.disk.Delete(file)
	case len(now) < len(was):
		n.disk.Put(file, now)
	default: // Flipping single bits does not make unsynced data durable.
		for i := range now {
			for bit := uint(0); (was[i]^now[i])>>bit != 0; bit++ {
				if (was[i]^now[i])>>bit&1 == 1 {
					n.disk.FlipBit(file, int64(i), bit)
				}
			}
		}
	}
}

// damageIndex flips a bit in the header or the first entry of the index of a segment, given its first batch.
func (a *segmentAtlas) damageIndex(s corruptRange) bool {
	const size = 64 + 32
	s.right = s.n.disk.Bytes(indexOf(s.file))
	if len(s.right) < size || !a.keeps(s.n, s.storedBatch) || slices.ContainsFunc(a.indexes, func(o corruptIndex) bool { return o.file == s.file }) {
		return false
	}
	at := a.rng.IntN(size)
	s.n.disk.FlipBit(indexOf(s.file), int64(at), uint(a.rng.IntN(8)))
	a.indexes = append(a.indexes, corruptIndex{s, at})
	a.w.logf("byte %d of the index of %s of %v is corrupted", at, s.file, s.n)
	return true
}

// forge replaces a batch on one node by a different one with valid checksums. At first only that
// node and one other can compare their copies, and neither may adopt the other's. Then all nodes
// can, and the majority must win. forge runs after the workload has ended, because a node serves
// the forged batch until the scrub finds it.
func (a *segmentAtlas) forge() {
	w := a.w
	n := w.nodes[len(w.nodes)-1]
	s, ok := a.forgeOn(n)
	if !ok {
		return
	}
	if w.plan.grows {
		a.ranges = append(a.ranges, s)
		a.moveForged(s)
		return
	}
	other, forged := w.membersOf(s.group)[0], s.read(n, n.disk)
	a.apart = func(m *membership.Frame) bool {
		return m.Kind.AboutRange() && (m.From() != n.id && m.From() != other.id)
	}
	w.runUntil(3*second, func() bool { return false })
	adopted := s.repaired(n.disk) || !bytes.Equal(s.read(other, other.disk), s.right)
	if w.model.uploaded(segmentOfFile(s.file)) != nil { // The upload outranks both files, so either may be recalled.
		adopted = bytes.Equal(s.read(other, other.disk), forged)
	}
	if adopted && w.retains(s.storedBatch, n.commitMin(s.group)) {
		w.fail("mending", "%v and %v differ in %s at byte %d, and one adopts the other's copy without a majority", n, other, s.file, s.Pos)
	}
	a.apart, a.ranges = nil, append(a.ranges, s)
	if !w.runUntil(convergeTimeout, func() bool { return a.waitsFor() == "" }) {
		w.fail("mending", "a batch that differs between replicas is not repaired: %s", a.waitsFor())
	}
}

// moveForged replaces the members that have the right batch one after the other, and then the one with the forged batch.
// Its copies must never outvote the others; world.readAll finds out if they do.
func (a *segmentAtlas) moveForged(s corruptRange) {
	w, g := a.w, a.w.growth
	first := w.membershipOf(s.group).Set()
	for _, leaving := range append(slices.Collect(first.Without(s.n.id).Nodes()), s.n.id) {
		before, _ := g.view().Assignment(uint64(s.group))
		outside := slices.Collect(membership.All(len(w.nodes)).Set().Minus(before.Recorded.Set()).Nodes())
		if len(outside) == 0 || first.Len() == 4 {
			break
		}
		entry := before.Entry(slices.Collect(before.Recorded.Set().Without(leaving).With(pick(a.rng, outside...)).Nodes())...)
		g.reassign(topology.ReassignRequest, []topology.ReassignEntry{entry})
		w.runUntil(convergeTimeout, func() bool {
			now, _ := g.view().Assignment(uint64(s.group))
			return now.Epoch > before.Epoch
		})
		w.cover.ForgedMoves++
	}
	if !w.runUntil(convergeTimeout, func() bool { return w.waitsFor() == "" }) {
		w.fail("mending", "after the moves of a group with a forged batch: %s", w.waitsFor())
	}
	w.tier.await(galgo.LocalRetentionOff)
	w.checkpointAll()
	w.settleFiles() // Retention went on during the moves.
}

// forgeOn replaces a batch of a node, if the run allows that and the node has one that others have too.
func (a *segmentAtlas) forgeOn(n *node) (s corruptRange, ok bool) {
	w := a.w
	if !w.plan.faults[faultDecay] || len(w.nodes) < 3 || n.keys != nil || w.failure != nil {
		return s, false
	}
	return a.forgeIn(n, a.anySegment(n))
}

func (a *segmentAtlas) forgeIn(n *node, file string) (s corruptRange, ok bool) {
	w := a.w
	a.survey()
	all := slices.DeleteFunc(batchesOf(n, file), func(s corruptRange) bool { return !a.spare(n, s.storedBatch) })
	if len(all) == 0 {
		return s, false
	}
	s = pick(a.rng, all...)
	was, now := n.disk.Bytes(s.file), n.disk.Bytes(s.file)
	alter(now[s.Pos : s.Pos+s.Size])
	rewrite(n, s.file, was, now)
	w.logf("the batch at byte %d of %s of %v is replaced by a forged one", s.Pos, s.file, n)
	w.cover.Forged++
	for _, o := range w.nodes {
		a.touched[o.id] = true
	}
	return s, true
}

// alter changes the ID of the first message of a batch, and updates the checksums.
func alter(b batch.Batch) {
	f := b[batch.HeaderSize:] // In a compressed batch, this changes the seed of the IDs.
	if frames := b.Frames(); frames.Next() {
		f = batch.Batch(frames.Frame())
	}
	f[8] ^= 1
	binary.LittleEndian.PutUint64(f, xxh3.Hash(f[8:]))
	b.Stamp(b.PartitionID(), b.BaseOffset(), b.BaseTimestamp())
}

// covers reports whether a file is reserved for faultDecay. Other corruption faults skip it,
// because they end with a disk replacement.
func (a *segmentAtlas) covers(name string) bool {
	return len(a.w.nodes) > 1 && strings.HasPrefix(name, "groups/")
}

// corruptRunningLog corrupts every synced record of one WAL on a running single node. The scrub
// must detect the corruption and cause the corrupt WAL files to be freed.
func (a *segmentAtlas) corruptRunningLog() {
	w, n := a.w, a.w.nodes[0]
	if !w.plan.faults[faultDecay] || len(w.nodes) > 1 || n.corrupt || w.failure != nil {
		return
	}
	dir := pick(a.rng, logDirs(n.shards)...)
	for _, r := range syncedRecords(n.disk, dir) {
		n.disk.FlipBit(r.File, r.At.Offset+a.rng.Int64N(64), 0) // in the record's header
	}
	a.touched[n.id] = true
	inspect := func() error { return wal.Inspect(n.disk, dir, n.vault(), func(wal.Item) error { return nil }) }
	if !w.runUntil(convergeTimeout, func() bool { return inspect() == nil }) {
		w.fail("mending", "the WAL is still corrupt after the scrub: %v", inspect())
	}
}

// runUntil runs events until a condition holds, for at most the given µs.
func (w *world) runUntil(most int64, holds func() bool) bool {
	for until := w.now + most; w.now < until && w.step(); {
		if w.steps%64 == 0 && holds() {
			return true
		}
	}
	return false
}
