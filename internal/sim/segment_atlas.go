package sim

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/partition"
	"galgo/internal/replica/corruption"
	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// segmentAtlas records which stored batches are corrupt on which node, so that faults always leave
// a valid copy of each. It also drives the scrub, which must find the corruption.
type segmentAtlas struct {
	w       *world
	rng     *rand.Rand
	period  time.Duration                // of the scrub; 0: no scrub until all faults end
	apart   func(*membership.Frame) bool // if set, selects frames to drop; see forge
	ranges  []corruptRange
	indexes []corruptIndex
	saved   [membership.NodesMax]map[vsr.GroupID]vsr.Op // lower bounds of the checkpoints on each disk
	touched [membership.NodesMax]bool                   // the disk was corrupted at some time
	givenUp [membership.NodesMax][]string               // segments that a transfer has removed to make room
	doubted []doubtedFile
}

// doubtedFile is a segment that a replaced state has left without a copy to compare. The progress of the scrub keeps the
// doubt, so a later process of the node reports it again, in other words.
type doubtedFile struct {
	n           *node
	process     int
	group, name string
}

// storedBatch is a batch in a segment.
type storedBatch struct {
	group vsr.GroupID
	file  string
	segment.Extent
	first, end uint64 // offsets
}

// corruptRange is a batch that is corrupt on a node, or whose repair is not durable yet. right has
// the correct bytes.
type corruptRange struct {
	storedBatch
	n       *node
	process int
	right   []byte
}

// corruptIndex is a corrupt byte in the index of a segment.
type corruptIndex struct {
	corruptRange
	at int
}

const scrubStep = 250 * time.Millisecond

func newSegmentAtlas(w *world) *segmentAtlas {
	a := &segmentAtlas{w: w, rng: stream(w.seed, partAtlas)}
	a.period = pick(a.rng, 0, 3*time.Second, 20*time.Second)
	for i := range a.saved {
		a.saved[i] = map[vsr.GroupID]vsr.Op{}
	}
	w.after(scrubStep.Microseconds(), a.scrub)
	return a
}

func (a *segmentAtlas) scrub() {
	for _, n := range a.w.nodes {
		step := shard.ScrubStep{Elapsed: scrubStep, Period: a.period}
		if a.w.faultsEnded && a.mayBeCorrupt(n) {
			step.Period = 3 * time.Second
		}
		if n.engine != nil && !n.paused {
			n.engine.Scrub(step)
		}
	}
	a.w.after(scrubStep.Microseconds(), a.scrub)
}

// mayBeCorrupt reports whether a fault explains corruption in a node's segments.
func (a *segmentAtlas) mayBeCorrupt(n *node) bool {
	a.touched[n.id] = a.touched[n.id] || n.corrupt || n.holed
	return a.touched[n.id]
}

// survey updates the checkpoints of the running nodes, and forgets the corrupt ranges that are
// repaired or deleted.
func (a *segmentAtlas) survey() {
	for _, n := range a.w.nodes {
		if n.engine != nil {
			for _, s := range a.w.statuses(n) {
				a.saved[n.id][s.Group] = max(a.saved[n.id][s.Group], s.Saved)
			}
		}
		maps.DeleteFunc(a.saved[n.id], func(group vsr.GroupID, _ vsr.Op) bool { return !n.hasReplica(group) })
		if slices.ContainsFunc(a.ranges, func(s corruptRange) bool { return s.n == n }) {
			durable := n.disk.Durable()
			a.ranges = slices.DeleteFunc(a.ranges, func(s corruptRange) bool {
				return s.n == n && (a.dropped(s) || s.repaired(durable) || a.w.isCold(s.storedBatch, durable))
			})
		}
	}
}

// keeps reports whether the last known checkpoint of a node includes a batch.
func (a *segmentAtlas) keeps(n *node, b storedBatch) bool {
	return a.w.retains(b, a.saved[n.id][b.group])
}

// dropped reports whether the checkpoints of a node no longer include a batch. After a
// delete-records op, a batch stays as long as its segment does.
func (a *segmentAtlas) dropped(s corruptRange) bool {
	return !a.keeps(s.n, s.storedBatch) && !(a.w.model.exists(s.group) && a.w.model.group(s.group).recordsDeleted && s.n.disk.Bytes(s.file) != nil)
}

// retains reports whether a partition has a batch as of an op.
func (w *world) retains(b storedBatch, op vsr.Op) bool {
	if !w.model.exists(b.group) {
		return false
	}
	g := w.model.group(b.group)
	_, next := g.at(op)
	return g.generationAt(op) == b.Generation && g.lowAt(op) < b.end && b.end <= next && g.compaction.editionAt(op, b.Generation, b.Base) == b.Edition
}

func (b storedBatch) read(n *node, d *memdisk.Disk) []byte {
	got, err := segment.ReadExtent(segment.Config{Group: uint64(b.group), Disk: d, Vault: n.vault()}, b.Extent, func([]byte) error { return nil })
	if err != nil {
		return nil
	}
	return got
}

func (s *corruptRange) repaired(d *memdisk.Disk) bool { return bytes.Equal(s.read(s.n, d), s.right) }

// spare reports whether a batch may be corrupted on a node: the node's checkpoint must include it,
// and another node must have a valid copy.
func (a *segmentAtlas) spare(n *node, b storedBatch) bool {
	sound := func(at *node) bool {
		return a.keeps(at, b) && !slices.ContainsFunc(a.ranges, func(s corruptRange) bool { return s.n == at && s.storedBatch == b })
	}
	if a.w.plan.grows && slices.ContainsFunc(a.ranges, func(s corruptRange) bool { return s.storedBatch == b }) {
		return false // The nodes with the other copies may leave the group.
	}
	return sound(n) && (len(a.w.nodes) == 1 || slices.ContainsFunc(a.w.nodes, func(o *node) bool { return o != n && sound(o) }))
}

// needs reports whether another node may need this node's segments for a repair.
func (a *segmentAtlas) needs(n *node) bool {
	if len(a.ranges) > 0 {
		a.survey()
	}
	return slices.ContainsFunc(a.ranges, func(s corruptRange) bool { return s.n != n })
}

func (a *segmentAtlas) replaced(n *node) {
	clear(a.saved[n.id])
	a.ranges = slices.DeleteFunc(a.ranges, func(s corruptRange) bool { return s.n == n })
	a.indexes = slices.DeleteFunc(a.indexes, func(s corruptIndex) bool { return s.n == n })
	a.doubted = slices.DeleteFunc(a.doubted, func(d doubtedFile) bool { return d.n == n })
}

// removed forgets a replica that another has followed on the same disk.
func (a *segmentAtlas) removed(n *node, group vsr.GroupID) {
	delete(a.saved[n.id], group)
	a.ranges = slices.DeleteFunc(a.ranges, func(s corruptRange) bool { return s.n == n && s.group == group })
	a.indexes = slices.DeleteFunc(a.indexes, func(s corruptIndex) bool { return s.n == n && s.group == group })
	a.doubted = slices.DeleteFunc(a.doubted, func(d doubtedFile) bool { return d.n == n && d.group == fmt.Sprint(group) })
}

// noted checks a node's log messages about corruption. It depends on the attributes that
// corruption.Finding logs (kind, group, file, detail), and on some of the texts.
func (a *segmentAtlas) noted(n *node, msg string, args []any) {
	if len(args) == 8 && strings.HasSuffix(fmt.Sprint(args[7]), "frees the file") && !a.mayBeCorrupt(n) && !n.faulted {
		a.w.fail("mending", "node %d reports corruption in a WAL that no fault has corrupted: %v", n.id, args)
	}
	if len(args) < 6 || args[1] != any(string(corruption.InSegment)) {
		return
	}
	file := fmt.Sprint(args[5])
	if strings.Contains(fmt.Sprint(args), "this replica's state was replaced") { // The file is only doubted, for a verdict that has its own check.
		a.doubted = append(a.doubted, doubtedFile{n, n.process, fmt.Sprint(args[3]), file})
		return
	}
	wasDoubted := slices.ContainsFunc(a.doubted, func(d doubtedFile) bool { return d.n == n && d.process < n.process && d.name == file })
	a.touched[n.id] = a.mayBeCorrupt(n) || n.faulted && n.disk.Fired() > 1 || a.w.excused(excuseMadeRoom, slices.Contains(a.givenUp[n.id], file))
	if !a.touched[n.id] && !wasDoubted {
		a.w.fail("mending", "node %d reports corruption in a segment that no fault has corrupted: %v", n.id, args)
	}
	if strings.Contains(fmt.Sprint(args), "polls read the object store") {
		a.w.cover.TierDamaged++
	}
	if msg != "corruption repaired" {
		return
	}
	a.w.cover.SegmentsMended++
	for _, s := range a.ranges {
		if s.n == n && s.process == n.process && !n.faulted && any(s.file) == args[5] && s.repaired(n.disk.Clone()) && !s.repaired(n.disk.Durable()) {
			a.w.fail("mending", "node %d reports %s as repaired, but a power loss would undo that", n.id, s.file)
		}
	}
}

// writes checks that a repair overwrites no valid batch: a write that starts at a corrupt range
// must end at one. The check applies only if nothing else has changed the file, because a crash
// tears repairs, and a peer's checkpoint rewrites whole files.
func (a *segmentAtlas) writes(t *tap, file string, off int64, size int) {
	if len(a.ranges) == 0 || off == 0 {
		return
	}
	n, begins, ends := a.w.nodes[t.node], false, false
	for _, s := range a.ranges {
		if s.n == n && s.file == file && n.keys == nil && n.engine != nil && !n.faulted {
			status, _ := n.status(s.group)
			begins = begins || int64(s.Pos) == off && !status.Transferring && !a.w.plan.faults[faultHoles] && !n.corrupt
			ends = ends || int64(s.Pos+s.Size) == off+int64(size) || !a.keeps(n, s.storedBatch) || a.w.model.group(s.group).lowAt(status.CommitMin) > s.Base
		}
	}
	if begins && !ends {
		a.w.fail("mending", "node %d writes %d bytes at %d of %s, over valid batches", n.id, size, off, file)
	}
}

// waitsFor describes corruption that is not repaired yet or, on a single node, not reported yet. It
// returns "" if there is none.
func (a *segmentAtlas) waitsFor() string {
	waiting := map[string]bool{}
	for _, n := range a.w.nodes {
		for i := 1; i < len(n.loops); i++ {
			for _, f := range n.engine.ShardStats(i).Findings.Unrepaired {
				waiting[f.File] = true
			}
		}
	}
	if len(a.w.nodes) > 1 && len(waiting) > 0 {
		return fmt.Sprintf("unrepaired corruption in %v", slices.Sorted(maps.Keys(waiting)))
	}
	for _, s := range a.ranges {
		if a.w.retains(s.storedBatch, s.n.commitMin(s.group)) && !waiting[s.file] && !s.repaired(s.n.disk) && !a.w.isCold(s.storedBatch, s.n.disk) {
			return fmt.Sprintf("%v has corruption in %s at byte %d", s.n, s.file, s.Pos)
		}
	}
	for _, s := range a.indexes {
		got := s.n.disk.Bytes(indexOf(s.file))
		if a.w.retains(s.storedBatch, s.n.commitMin(s.group)) && !waiting[s.file] && (len(got) <= s.at || got[s.at] != s.right[s.at]) && !a.w.isCold(s.storedBatch, s.n.disk) {
			return fmt.Sprintf("%v has corruption in the index of %s at byte %d", s.n, s.file, s.at)
		}
	}
	return ""
}

// pollAgain repeats a poll, as the broker does after a read has found corruption.
func (q *pollCheck) pollAgain(suspect *segment.Position) {
	again := &pollCheck{plan: new(partition.Plan), n: q.n, process: q.process, group: q.group, count: q.count, bytes: q.bytes, repeated: suspect != nil}
	again.strategy, again.uncommitted = galgo.FromOffset(q.first()), q.uncommitted
	q.n.engine.Poll(backend.PollRequest{
		Uncommitted: q.uncommitted,
		Group:       uint64(q.group), Strategy: again.strategy, Count: q.count, Bytes: q.bytes, Plan: again.plan, Suspect: suspect,
	}, func(r backend.PollReply) {
		again.op, again.remote = q.n.readOp(q.group)
		if r.Code == galgo.CodeOK {
			q.n.w.after(millisecond, again.read)
		}
	})
}

// first returns the offset at or after which the response must begin.
func (q *pollCheck) first() uint64 {
	g := q.n.w.model.group(q.group)
	_, next := g.at(q.op)
	if q.skipRemains {
		return max(q.from(next), g.afterRemains(q.op))
	}
	return max(q.from(next), g.lowAt(q.op))
}

// mayFail reports whether injected corruption explains the error of a poll. On a single node, which
// cannot repair, a lenient poll may fail only if it starts in a corrupt range.
func (a *segmentAtlas) mayFail(q *pollCheck, err error) bool {
	if _, damage := errors.AsType[*segment.CorruptionError](err); !damage || !a.mayBeCorrupt(q.n) {
		return false
	}
	if len(a.w.nodes) > 1 || q.n.corrupt || !q.plan.Lenient() {
		return true
	}
	first, wanted := q.first(), append(q.offsets(), 0)[0]
	return slices.ContainsFunc(a.ranges, func(s corruptRange) bool { return s.group == q.group && s.first <= max(first, wanted) && first < s.end }) || !a.w.model.exists(q.group)
}

// explains reports whether injected corruption explains the code of a poll that another node has read.
func (a *segmentAtlas) explains(group vsr.GroupID, code galgo.Code) bool {
	return code == galgo.CodeCannotReadMessage && slices.ContainsFunc(a.w.nodes, func(n *node) bool {
		return (a.w.growth.mayHaveMoved() || n.isMember(group)) && (a.mayBeCorrupt(n) || n.faulted || a.w.tier != nil && a.w.tier.reads.unreadable)
	})
}
