package sim

import (
	"strings"

	"galgo/internal/storage/disk/memdisk"
)

// crashPoints are disk calls after which a node may crash within the next few calls: one step of an operation
// is done, and the next step, which records it, is not.
var crashPoints = []struct {
	name   string
	op     memdisk.Op
	part   string // of the file name
	suffix string
	most   int // calls until the crash, at most
}{
	{"gathered", memdisk.OpSync, "transfer/", ".part", 40},
	{"snapshot", memdisk.OpRename, "metadata/snapshot", "", 12},
	{"pairing", memdisk.OpRename, "superblock", "", 8},
	{"table", memdisk.OpRename, "checkpoint", "", 10},
	{"release", memdisk.OpRename | memdisk.OpRemove, ".wal", "", 6},
	{"birth", memdisk.OpMkdirAll, "groups/", "", 10},
}

// crashAfter is told of each disk call that was done, and may have the node crash soon after it.
func (s *nemesis) crashAfter(t *tap, op memdisk.Op, name string) {
	if !s.mayUseCrashPoint(t) {
		return
	}
	for i := range crashPoints {
		a := &crashPoints[i]
		if a.op&op == 0 || !strings.Contains(name, a.part) || !strings.HasSuffix(name, a.suffix) {
			continue
		}
		if oneIn(s.crashPointRand, 4) {
			n := s.w.nodes[t.node]
			t.crash = &plannedCrash{ops: ^memdisk.Op(0), left: 1 + s.crashPointRand.IntN(a.most), rng: s.crashPointRand, point: a.name}
			n.plannedEnding = pick(s.crashPointRand, endKill, endPower, endPower)
		}
		return
	}
}

func (s *nemesis) mayUseCrashPoint(t *tap) bool {
	return !s.w.faultsEnded && !s.mustNotDisturb() && t.crash == nil && !t.dead && s.w.plan.faults[faultAmbush]
}

// overwrite is the name of the ambush of crashAfterOverwrite.
const overwrite = "overwrite"

// crashAfterOverwrite is told of each write that was done. If it went over a batch of a segment, the node may
// crash at its next call: the log must not need the old batch any more.
func (s *nemesis) crashAfterOverwrite(t *tap, name string, off int64) {
	if !isSegment(name) {
		return
	}
	at := extent{name: name, off: off}
	if t.begun[at] && s.mayUseCrashPoint(t) && oneIn(s.crashPointRand, 2) {
		t.crash = &plannedCrash{ops: ^memdisk.Op(0), left: 1, rng: s.crashPointRand, point: overwrite}
		s.w.nodes[t.node].plannedEnding = pick(s.crashPointRand, endKill, endPower, endPower)
	}
	t.begun[at] = true
}

// delayTruncation is told that a group of a loop has dropped ops. The log of a data shard may then be slow to
// write that, so that the ops which replace them come first.
func (s *nemesis) delayTruncation(l *loop) {
	if l.index > 0 && s.mayUseCrashPoint(l.node.tap) && oneIn(s.crashPointRand, 2) {
		l.stall = lagging
	}
}

// crashPointNames returns the names of all ambushes, for the coverage.
func crashPointNames() (keys []string) {
	for i := range crashPoints {
		keys = append(keys, crashPoints[i].name)
	}
	return append(keys, overwrite)
}
