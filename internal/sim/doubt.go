package sim

import (
	"fmt"
	"path"
	"strings"

	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

// doubtName makes the directory sync fail that follows the renaming of a log file, from time to time. No
// later sync makes that name durable, so a power loss takes the file with all that was promised in it,
// unless the node renames it again.
func (s *nemesis) doubtName(t *tap, name string) {
	n := s.w.nodes[t.node]
	if s.w.faultsEnded || s.mustNotDisturb() || !s.w.plan.faults[faultDoubt] || !strings.HasSuffix(name, ".wal") || !oneIn(s.doubtRand, 8) || s.doubted(n) {
		return
	}
	n.doubted = name
	s.w.cover.countFault(faultDoubt)
	s.w.logf("the name %s of n%d will be in doubt", name, n.id)
	s.inject(n, memdisk.Fault{Class: memdisk.SyncFailure, Ops: memdisk.OpSyncDir, Match: memdisk.Named(path.Dir(name)), KeepCache: true})
}

// doubtBytes is told of a call that is about to happen. From time to time it makes the sync of a segment of a
// memory topic fail. The next life can read the batches that were placed there, and a power loss takes them
// unless it writes them again.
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
	s.w.logf("the bytes of %s of n%d will be in doubt", name, n.id)
	s.inject(n, memdisk.Fault{Class: memdisk.SyncFailure, Ops: memdisk.OpSync, Match: memdisk.Named(name), KeepCache: true})
}

// doubted reports whether the node has a file whose name or bytes are in doubt.
func (s *nemesis) doubted(n *node) bool {
	return n.doubted != "" && n.disk.Bytes(n.doubted) != nil
}

// losePowerAfterSync cuts the power soon after a file that is in doubt was written and synced. All
// that was not synced is lost.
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
