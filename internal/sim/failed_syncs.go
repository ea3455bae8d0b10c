package sim

import (
	"fmt"
	"path"
	"strings"

	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

// doubtName sometimes fails the directory sync that follows the rename of a WAL file. No later sync
// makes that name durable, so unless the node renames the file again, a power loss removes it with
// all the ops that were acknowledged from it.
func (s *nemesis) doubtName(t *tap, name string) {
	n := s.w.nodes[t.node]
	if s.w.faultsEnded || s.mustNotDisturb() || !s.w.plan.faults[faultDoubt] || !strings.HasSuffix(name, ".wal") || !oneIn(s.doubtRand, 8) || s.doubted(n) {
		return
	}
	n.doubted = name
	s.w.cover.countFault(faultDoubt)
	s.w.logf("the name %s of n%d will not be made durable by the next sync", name, n.id)
	s.inject(n, memdisk.Fault{Class: memdisk.SyncFailure, Ops: memdisk.OpSyncDir, Match: memdisk.Named(path.Dir(name)), KeepCache: true})
}

// doubtBytes is called before each disk call. It sometimes fails the sync of a segment of a topic
// with durability memory. The next process can still read the direct writes from the page cache,
// but unless it rewrites them, a power loss removes them.
func (s *nemesis) doubtBytes(t *tap, op memdisk.Op, name string) {
	if op != memdisk.OpSync || s.w.faultsEnded || s.w.plan.replicas > 1 || !s.w.plan.faults[faultDoubt] || !isSegment(name) {
		return
	}
	var id vsr.GroupID
	n := s.w.nodes[t.node]
	if _, err := fmt.Sscanf(name, "groups/%d/", &id); err != nil || !s.w.model.group(id).volatile || !oneIn(s.doubtRand, 4) || s.doubted(n) {
		return
	}
	n.doubted = name
	s.w.cover.countFault(faultDoubt)
	s.w.logf("the bytes of %s of n%d will not be made durable by the next sync", name, n.id)
	s.inject(n, memdisk.Fault{Class: memdisk.SyncFailure, Ops: memdisk.OpSync, Match: memdisk.Named(name), KeepCache: true})
}

// doubted reports whether the node has a file whose name or contents are not durable because a sync
// failed.
func (s *nemesis) doubted(n *node) bool {
	return n.doubted != "" && n.disk.Bytes(n.doubted) != nil
}

// losePowerAfterSync cuts the power soon after the node has synced the file in node.doubted again.
// All unsynced data is lost.
func (s *nemesis) losePowerAfterSync(t *tap, op memdisk.Op, name string) {
	n := s.w.nodes[t.node]
	if op != memdisk.OpSync || name != n.doubted || s.w.faultsEnded || s.mustNotDisturb() {
		return
	}
	n.doubted = ""
	process := n.process
	s.w.after(between(s.doubtRand, millisecond, 300*millisecond), func() {
		if n.process == process && n.engine != nil && !s.w.faultsEnded {
			n.blackout()
			s.revive(n)
		}
	})
}
