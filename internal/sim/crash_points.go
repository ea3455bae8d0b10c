package sim

import (
	"strings"

	"galgo/internal/storage/disk/memdisk"
)

// crashPoints are disk calls that complete one step of an operation, before the next step records
// it. A node may crash within a few calls after each.
var crashPoints = []struct {
	name   string
	op     memdisk.Op
	part   string // A substring of the file name.
	suffix string
	most   int // The maximum number of calls until the crash.
}{
	{"gathered", memdisk.OpSync, "transfer/", ".part", 40},
	{"staged", memdisk.OpRename, "groups/", ".staged", 12},
	{install, memdisk.OpRename, "transfer/", ".install.tmp", 40},
	{"snapshot", memdisk.OpRename, "metadata/snapshot", "", 12},
	{"pairing", memdisk.OpRename, "superblock", "", 8},
	{"table", memdisk.OpRename, "checkpoint", "", 10},
	{"release", memdisk.OpRename | memdisk.OpRemove, ".wal", "", 6},
	{"birth", memdisk.OpMkdirAll, "groups/", "", 10},
}

// install is the name of a crash point that few runs reach, so a crash is always planned there.
const install = "install"

// crashAfter is called after each disk call. If the call is a crash point, it may plan a crash.
func (s *nemesis) crashAfter(t *tap, op memdisk.Op, name string) {
	if !s.mayUseCrashPoint(t) {
		return
	}
	for i := range crashPoints {
		a := &crashPoints[i]
		if a.op&op == 0 || !strings.Contains(name, a.part) || !strings.HasSuffix(name, a.suffix) {
			continue
		}
		if oneIn(s.crashPointRand, 4) || a.name == install {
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

// overwrite is the name of the crash point of crashAfterOverwrite.
const overwrite = "overwrite"

// crashAfterOverwrite is called after each write. If the write overwrote a batch in a segment, the
// node crashes at its next disk call. By then the WAL must no longer refer to the old batch.
func (s *nemesis) crashAfterOverwrite(t *tap, name string, off int64) {
	if !isSegment(name) {
		return
	}
	at := extent{name: name, off: off}
	if t.begun[at] && s.mayUseCrashPoint(t) {
		t.crash = &plannedCrash{ops: ^memdisk.Op(0), left: 1, rng: s.crashPointRand, point: overwrite}
		s.w.nodes[t.node].plannedEnding = pick(s.crashPointRand, endKill, endPower, endPower)
	}
	t.begun[at] = true
}

// delayTruncation is called when a group has truncated its log. It may stall the next WAL write of
// a data shard, so that the direct writes of the replacing ops reach the disk before the
// truncation.
func (s *nemesis) delayTruncation(l *loop) {
	if l.index > 0 && s.mayUseCrashPoint(l.node.tap) && oneIn(s.crashPointRand, 2) {
		l.stall = lagging
	}
}

// crashPointNames returns the keys of Coverage.Ambushes.
func crashPointNames() (keys []string) {
	for i := range crashPoints {
		keys = append(keys, crashPoints[i].name)
	}
	return append(keys, overwrite)
}
