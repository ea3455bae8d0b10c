package data

import "slices"

// quiesceTicks is the time without a direct write after which a group quiesces: it deletes its
// spare files and cuts its newest segment file after the last batch.
const quiesceTicks = 100

// spareTicks limits how long a busy group keeps its spare files and the bytes after its last batch,
// to five minutes. Both contain messages that retention has dropped.
const spareTicks = 30_000

// directRun tracks a period in which a group makes direct writes with only short pauses.
type directRun struct {
	listed bool // the group is in directWrites.recent
	quiet  int  // ticks since the last direct write
	age    int  // ticks since the run started
}

// noteWrite records a direct write of a group. A memory-durability topic does not reuse files,
// because the kernel must read an uncached block before it can overwrite a part of it.
func (dw *directWrites) noteWrite(g *dataGroup) {
	if g.sync {
		g.machine.Store().KeepSpares()
	}
	if !g.run.listed {
		dw.recent = append(dw.recent, g)
	}
	g.run.listed, g.run.quiet = true, 0
}

// tickRuns quiesces the groups whose run has ended. With diskTrouble, all groups delete their spare
// files.
func (dw *directWrites) tickRuns(diskTrouble bool) {
	dw.recent = slices.DeleteFunc(dw.recent, func(g *dataGroup) bool {
		g.run.quiet, g.run.age = g.run.quiet+1, g.run.age+1
		switch {
		case g.gone:
			return true
		case (g.run.quiet >= quiesceTicks || g.run.age >= spareTicks) && g.directWriter.settled():
			g.machine.Store().Quiesce()
			g.run = directRun{}
			dw.groups.activate(g)
		case g.run.age%spareTicks == 0 || diskTrouble:
			g.machine.Store().DropSpares()
			dw.groups.activate(g)
		}
		return !g.run.listed
	})
}

// settled reports whether all direct writes of the group have been applied or dropped, so that the
// WAL refers to nothing after the end of the segment.
func (p *directWriter) settled() bool {
	g := p.g
	if g.install.ownsFiles() || p.writing > 0 {
		return false
	}
	return p.highest <= g.head.Op || !g.replica.Writing() && len(p.dw.log.DirectOpsAbove(g.spec.ID, g.head.Op)) == 0
}
