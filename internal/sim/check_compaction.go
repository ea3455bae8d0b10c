package sim

import (
	"fmt"
	"slices"
	"strings"

	"galgo/internal/metadata/schema"
	"galgo/internal/storage/layout"
)

// mayCompact reports whether the partitions of a run must get compacted. A single node cannot repair a segment, and does
// not compact its partition.
func (w *world) mayCompact() bool {
	return w.plan.work.compaction.keys > 0 && w.model.metadata.View().Level() >= schema.Level3 && (len(w.nodes) > 1 || !w.atlas.mayBeCorrupt(w.nodes[0]))
}

// viewChangesMax is the number of view changes after which a group need not get compacted. A pass ends with its view, and
// under load the slowest disks of some runs cause a view change every second. Such a group is checked when it is idle.
const viewChangesMax = 10

// compacts checks that compaction removes all that is obsolete now, whether or not the load goes on.
func (w *world) compacts() {
	if !w.mayCompact() {
		return
	}
	type goal struct {
		g          *groupModel
		generation uint64
		views      int
		offsets    []uint64
	}
	var goals []goal
	for _, g := range w.model.order {
		all, newest := g.keyedMessages()
		one := goal{g: g, generation: g.generation(), views: len(g.viewStarts)}
		for _, m := range all {
			if m.key != noKey && (m.offset < newest[m.key] || m.tombstone && m.offset+1 < g.next) {
				one.offsets = append(one.offsets, m.offset)
			}
		}
		goals = append(goals, one)
	}
	w.awaitUnderLoad(func() string {
		for _, n := range w.nodes {
			n.retain()
		}
		for _, one := range goals {
			g := one.g
			remains := func(offset uint64) bool {
				return offset >= g.lowAt(g.head()) && offset < g.next && g.has(g.head(), offset)
			}
			if i := slices.IndexFunc(one.offsets, remains); i >= 0 && w.model.exists(g.id) && g.generation() == one.generation && len(g.viewStarts) <= one.views+viewChangesMax {
				return fmt.Sprintf("compaction has not removed offset %d of group %d", one.offsets[i], g.id)
			}
		}
		return ""
	})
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
		if slices.ContainsFunc(n.disk.Names(), spill) && !n.faulted {
			w.fail("compaction", "%v has the temporary file of a pass, but runs none", n)
		}
	}
}

// compacting describes a pass that is running or due, or returns "".
func (n *node) compacting() string {
	for i := 1; i < len(n.loops) && n.w.plan.work.compaction.keys > 0; i++ {
		if s := n.engine.ShardStats(i).Cleaner; s.Partitions > 0 {
			return fmt.Sprintf("%v is compacting: %+v", n, s)
		}
	}
	return ""
}
