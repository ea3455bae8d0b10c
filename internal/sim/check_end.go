package sim

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// waitsFor describes why the cluster has not converged, such as a pending request or a lagging
// node. It returns "" once it has converged.
func (w *world) waitsFor() string {
	for _, c := range slices.Concat(w.clientSet.clients, w.clientSet.producers, w.clientSet.apps, w.clientSet.transactors) {
		if c.open > 0 {
			return fmt.Sprintf("%v waits for %d responses", c, c.open)
		}
	}
	if left := w.rebalances.waitsFor(); left != "" {
		return left
	}
	if left := w.model.transactions.unfinished(w.model); left != "" {
		return left
	}
	for _, n := range w.nodes {
		switch {
		case n.engine == nil:
			return fmt.Sprintf("%v is down", n)
		case n.replaced:
			return fmt.Sprintf("%v was replaced and has not recovered: %s", n, n.missing())
		case n.backend.open > 0:
			return fmt.Sprintf("the router of %v waits for %d responses", n, n.backend.open)
		case n.compacting() != "":
			return n.compacting()
		}
	}
	if left := w.growth.waitsFor(); left != "" {
		return left
	}
	w.memoryFaults.whenIdle()
	if left := w.memoryFaults.waitsFor(); left != "" {
		return left
	}
	for _, n := range w.nodes {
		if left := w.agrees(n); left != "" {
			return left
		}
	}
	return w.atlas.waitsFor()
}

func (w *world) statuses(n *node) (all []replica.Status) {
	for i := range n.loops {
		all = append(all, n.engine.Statuses(i)...)
	}
	slices.SortFunc(all, func(a, b replica.Status) int { return int(int64(a.Group) - int64(b.Group)) })
	return all
}

// agrees compares the groups of a node with those of their first members and with the model.
func (w *world) agrees(n *node) string {
	all, want := w.statuses(n), 1
	for p := range w.model.metadata.View().AllPartitions() {
		if n.isMember(vsr.GroupID(p.Group)) {
			want++
		}
	}
	if len(all) != want {
		return fmt.Sprintf("%v has %d groups, the metadata %d", n, len(all), want)
	}
	for _, s := range all {
		first := w.membersOf(s.Group)[0]
		switch f, _ := first.status(s.Group); {
		case s.CommitMin < w.model.group(s.Group).head():
			return fmt.Sprintf("%v group %d: %s; op %d was applied", n, s.Group, statusString(s), w.model.group(s.Group).head())
		case s.CommitMin != s.Head || n.isMember(s.Group) && !follows(&s) || !n.isMember(s.Group) && !s.Readable:
			return fmt.Sprintf("%v group %d: %s", n, s.Group, statusString(s))
		case s.Group != f.Group || s.Head != f.Head || s.HeadIdentity != f.HeadIdentity || s.State.Term() != f.State.Term():
			return fmt.Sprintf("%v group %d: %s; %v: %s", n, s.Group, statusString(s), first, statusString(f))
		}
	}
	return ""
}

// finish runs the final checks on the idle cluster.
func (w *world) finish() {
	w.history.close(w.model)
	if err := w.history.check(); err != nil {
		w.fail("linearizability", "%v", err)
		return
	}
	w.cover.Linearized += len(w.history.ops)
	// A pass of the cleaner that waits for its retry looks like none.
	for until := w.now + convergeTimeout; w.settleFiles() && w.failure == nil; {
		if w.now > until || !w.runUntil(convergeTimeout, func() bool { return w.waitsFor() == "" }) {
			w.fail("compaction", "the cleaners of an idle cluster do not come to rest")
		}
	}
	w.checks.contacts.quiesces()
	w.checkStagedRemoved()
	w.checkMovedRemoved()
	if w.plan.faults[faultRestore] {
		w.backups.restores.check.leavesNoFiles()
	}
	w.checkFeeds()
	w.atlas.forge()
	w.atlas.corruptRunningLog()
	if w.failure == nil && !w.excused(excuseOnlyCopy, len(w.nodes) == 1 && (len(w.atlas.ranges) > 0 || w.nodes[0].corrupt)) {
		w.compareFiles()
	}
	if w.failure == nil {
		w.readAll()
	}
}

// settleFiles waits until the nodes should have only the files that they need, and reports whether a cleaner has been busy.
func (w *world) settleFiles() (cleaned bool) {
	before := w.cleanerStats()
	w.checkpointAll()
	w.checkpointAll() // The first call may have joined a checkpoint that was already running.
	if w.retainsLog() && !w.runUntil(convergeTimeout, func() bool { return !w.retainsLog() }) {
		w.fail("transfer", "a node keeps its log for a peer that has long stopped requesting it")
	}
	if w.backups != nil {
		w.backups.cuts.awaitUnpinned()
	}
	if w.writesDirectly() { // A write that began on a slow disk may still keep the files of a removed replica.
		w.runUntil(convergeTimeout, func() bool { return !w.writesDirectly() })
	}
	for until := w.now + 3*second; w.now < until && w.step(); {
		continue // Let the nodes remove obsolete and spare files.
	}
	return !slices.Equal(before, w.cleanerStats()) || slices.ContainsFunc(before, func(s shard.CleanerStats) bool { return s.Partitions > 0 })
}

func (w *world) cleanerStats() (all []shard.CleanerStats) {
	for _, n := range w.nodes {
		for i := 1; i < len(n.loops) && n.engine != nil; i++ {
			all = append(all, n.engine.ShardStats(i).Cleaner)
		}
	}
	return all
}

// writesDirectly reports whether a node has a direct write in flight.
func (w *world) writesDirectly() bool {
	return slices.ContainsFunc(w.nodes, func(n *node) bool {
		return slices.ContainsFunc(n.loops, func(l *loop) bool {
			return slices.ContainsFunc(l.queues[sched.QueueDirectWrite:sched.QueueDirectSync], func(q ioQueue) bool { return q.busy })
		})
	})
}

// retainsLog reports whether a replica keeps log below its checkpoint for a peer.
func (w *world) retainsLog() bool {
	return slices.ContainsFunc(w.nodes, func(n *node) bool {
		return slices.ContainsFunc(w.statuses(n), func(s replica.Status) bool { return s.Retaining })
	})
}

// checkStagedRemoved checks that the partitions of a cluster that has converged have no staged files,
// and that no node reports a transfer.
func (w *world) checkStagedRemoved() {
	for _, n := range w.nodes {
		if s := n.engine.Transfers(); s.Partitions != 0 || s.Left != 0 {
			w.fail("transfer", "%v has caught up, but reports %+v", n, s)
		}
		for _, name := range n.disk.Names() {
			var group vsr.GroupID
			if _, err := fmt.Sscanf(name, "groups/%d/", &group); err == nil && w.model.exists(group) && isStagedSegment(name) && !w.excused(excuseLeftFile, n.faulted) {
				w.fail("transfer", "%v has caught up, but still has %s", n, name)
			}
		}
	}
}

// checkpointAll checkpoints all groups on all nodes.
func (w *world) checkpointAll() {
	left := map[string]bool{}
	for _, n := range w.nodes {
		for _, l := range n.loops {
			name := fmt.Sprintf("%v loop %d", n, l.index)
			left[name] = true
			w.checkpoint(l, func() { delete(left, name) })
		}
	}
	for until := w.now + convergeTimeout; len(left) > 0 && w.now < until && w.step(); {
	}
	if len(left) > 0 && w.failure == nil {
		w.fail("checkpoint", "checkpoints do not complete: %v", slices.Sorted(maps.Keys(left)))
	}
}

// checkpoint checkpoints the groups of an event loop. It retries if the checkpoint finds a corrupt
// batch in memory.
func (w *world) checkpoint(l *loop, done func()) {
	l.Post(func() {
		l.driver.Checkpoint(func(err error) {
			switch {
			case errors.Is(err, segment.ErrTailCorrupt):
				w.after(100*millisecond, func() { w.checkpoint(l, done) })
			case err != nil:
				w.fail("checkpoint", "node %d loop %d: %v", l.node.id, l.index, err)
			default:
				done()
			}
		})
	})
}

// compareFiles checks that the segments of all members of a group are equal byte for byte or, if they are
// encrypted, batch for batch.
func (w *world) compareFiles() {
	for p := range w.model.metadata.View().AllPartitions() {
		members := w.membersOf(vsr.GroupID(p.Group))
		first := w.segments(members[0], p.Group)
		for _, n := range members[1:] {
			files := w.segments(n, p.Group)
			for i := range max(len(first), len(files)) {
				w.cover.FilesCompared++
				switch {
				case i >= len(first) || i >= len(files) || first[i].name != files[i].name:
					w.fail("segments", "the segment files differ: %v has %v, %v has %v", members[0], namesOf(first), n, namesOf(files))
					return
				case !bytes.Equal(first[i].content, files[i].content):
					w.fail("segments", "%s has %d bytes at %v and %d bytes at %v; the copies differ at position %d", first[i].name, len(first[i].content),
						members[0], len(files[i].content), n, differenceAt(first[i].content, files[i].content))
					return
				}
			}
		}
	}
}

type segmentFile struct {
	name    string
	content []byte
}

// segments returns the segment files of a group.
func (w *world) segments(n *node, group uint64) (files []segmentFile) {
	for _, name := range n.disk.Names() {
		if !strings.HasPrefix(name, segment.Dir(group)+"/") || !strings.HasSuffix(name, ".log") {
			continue
		}
		content, err := segment.DecryptLog(n.disk.Bytes(name), group, name, n.vault())
		if err != nil {
			w.fail("segments", "node %d: %v", n.id, err)
		}
		files = append(files, segmentFile{name, content})
	}
	return files
}

func namesOf(files []segmentFile) (names []string) {
	for _, f := range files {
		names = append(names, fmt.Sprintf("%s (%d)", f.name, len(f.content)))
	}
	return names
}

func differenceAt(a, b []byte) int {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return i
		}
	}
	return min(len(a), len(b))
}

// readAll reads every partition on every node from the start and compares it with the model, which
// contains every acknowledged batch (see sendRecord.acknowledged).
func (w *world) readAll() {
	w.model.transactions.checkComplete(w)
	for _, n := range w.nodes {
		w.readAllAt(n)
	}
}

func (w *world) readAllAt(n *node) {
	for p := range n.engine.View().AllPartitions() {
		q := &pollCheck{plan: new(partition.Plan), n: n, process: n.process, group: vsr.GroupID(p.Group), count: 1 << 30}
		for more := true; more; more = q.resumeAt > 0 {
			q.readNow()
		}
	}
}
