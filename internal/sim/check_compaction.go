package sim

import (
	"fmt"
	"slices"
	"strings"

	"galgo/internal/storage/layout"
	"galgo/internal/vsr"
)

// mayCompact reports whether the partitions of a run must get compacted. A single node cannot repair a segment, and does
// not compact its partition.
func (w *world) mayCompact() bool {
	return w.plan.work.compaction.keys > 0 && !w.excused(excuseOnlyCopy, len(w.nodes) == 1 && w.atlas.mayBeCorrupt(w.nodes[0]))
}

// viewChangesMax is the number of view changes of a group after which disks stop stalling. In some runs one job in fifty takes
// longer than the election timeout, whatever else the disk does, and no pass can end in the view in which it began.
const viewChangesMax = 10

// compacts checks that compaction removes all that is obsolete now, whether or not the load goes on.
func (w *world) compacts() {
	if !w.mayCompact() {
		return
	}
	defer func(stall int) { w.plan.nodes.stall = stall }(w.plan.nodes.stall)
	remaining := w.obsoleteMessages()
	before, _, _, _ := remaining()
	began, again := w.now, false
	waitsFor := func() string {
		count, viewChanges, reported, first := remaining()
		// On an idle cluster only the passes can cause view changes, so they must first remove something in spite of those,
		// or say that they cannot.
		if w.excused(excuseStalls, viewChanges > viewChangesMax && (!w.loadEnded || count < before) || w.loadEnded && reported) {
			w.plan.nodes.stall = 0
		}
		// With hundreds of segments a pass takes half the time while disks stall, so a few view changes use up all of it.
		late := count > 0 && w.now-began >= progressTimeout && w.plan.nodes.stall > 0
		if w.excused(excuseStalls, late && viewChanges > 0 && count < before) {
			w.plan.nodes.stall, again = 0, true
			return ""
		}
		return first
	}
	if w.awaitUnderLoad(waitsFor) && again {
		w.awaitUnderLoad(waitsFor)
	}
}

// obsoleteMessages returns a function that runs retention, counts the messages that are obsolete now and still remain,
// and describes the first. It also returns the most view changes that any of their groups has had since, and whether a
// node has told the operator of each group that those, or peers that stall, starve its compaction.
func (w *world) obsoleteMessages() func() (count, viewChanges int, reported bool, first string) {
	type goal struct {
		g          *groupModel
		generation uint64
		views      int
		offsets    []uint64
	}
	var goals []goal
	began := w.now
	for _, g := range w.model.order {
		all, newest := g.keyedMessages()
		one, end := goal{g: g, generation: g.generation(), views: len(g.viewStarts)}, g.readableEnd(g.head())
		pinned := g.pinnedKeys()
		for _, m := range all {
			if m.key != noKey && !pinned[m.key] && (m.offset < newest[m.key] || m.tombstone && m.offset+1 < end) {
				one.offsets = append(one.offsets, m.offset)
			}
		}
		goals = append(goals, one)
	}
	return func() (count, viewChanges int, reported bool, first string) {
		for _, n := range w.nodes {
			n.retain()
		}
		reported = true
		for _, one := range goals {
			g := one.g
			hasWorkers := g.queues.applied > 0 && !w.loadEnded // A pass leaves the segments from which they take messages.
			if hasWorkers || !w.model.exists(g.id) || g.generation() != one.generation || w.mayAwaitFullQueue(g) {
				continue
			}
			for _, offset := range one.offsets {
				if offset >= g.lowAt(g.head()) && offset < g.next && g.has(g.head(), offset) {
					peersStall := g.compaction.unconfirmedAt > began && w.now-began > progressTimeout/2
					reported = reported && (g.compaction.starvedAt > began || peersStall)
					count, viewChanges = count+1, max(viewChanges, len(g.viewStarts)-one.views)
					if first == "" {
						first = fmt.Sprintf("compaction has not removed offset %d of group %d", offset, g.id)
					}
				}
			}
		}
		return count, viewChanges, reported && count > 0, first
	}
}

// notedCompaction takes a line of a node's log.
func (w *world) notedCompaction(msg string, args []any) {
	if strings.HasPrefix(msg, "cannot compact") && strings.Contains(fmt.Sprint(args...), "primary changes more often") {
		w.model.group(args[1].(vsr.GroupID)).compaction.starvedAt = w.now
	}
	if strings.HasPrefix(msg, "cannot compact") && strings.Contains(fmt.Sprint(args...), "too few nodes") {
		w.model.group(args[1].(vsr.GroupID)).compaction.unconfirmedAt = w.now
	}
}

// compactsWhenIdle checks that idle partitions shrink to one message for each key, and that no pass leaves a file behind.
func (w *world) compactsWhenIdle() {
	if w.plan.work.compaction.keys == 0 {
		return
	}
	w.compacts()
	for _, n := range w.nodes {
		n.retain()
	}
	if w.runFor(2*second) && !w.runUntil(convergeTimeout, func() bool { return w.waitsFor() == "" }) {
		w.fail("liveness", "the cluster has not converged after compaction: %s", w.waitsFor())
	}
	for _, n := range w.nodes {
		spill := func(name string) bool {
			return strings.HasSuffix(name, strings.TrimPrefix(layout.ShardSpill(0), layout.Shard(0)))
		}
		if slices.ContainsFunc(n.disk.Names(), spill) && !w.excused(excuseLeftFile, n.faulted) {
			w.fail("compaction", "%v has the temporary file of a pass, but runs none", n)
		}
	}
}

// compacting describes a pass that is running or due, or returns "".
func (n *node) compacting() string {
	for i := 1; i < len(n.loops) && (n.w.plan.work.compaction.keys > 0 || n.w.queues != nil || n.w.mirrors != nil); i++ {
		if s := n.engine.ShardStats(i).Cleaner; s.Partitions > 0 {
			return fmt.Sprintf("%v is compacting: %+v", n, s)
		}
	}
	return ""
}
