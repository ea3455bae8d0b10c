package data

import "slices"

// quiesceTicks is after how long without a placed batch a group gives up what it keeps for them:
// spare files, and bytes behind the end of its newest segment.
const quiesceTicks = 100

// spareTicks bounds how long a group keeps them while it goes on placing, five minutes.
// They hold messages that retention has dropped.
const spareTicks = 30_000

// directRun is a time in which a group places batches with short pauses.
type directRun struct {
	listed bool // in Data.placing
	quiet  int  // ticks since the last batch
	age    int  // ticks since the run began
}

// noteWrite is called for each batch that a group places. A memory topic reuses no files: to
// write a part of a block that is not in memory, the system has to read it first.
func (dw *directWrites) noteWrite(g *dataGroup) {
	if g.sync {
		g.machine.Store().KeepSpares()
	}
	if !g.run.listed {
		dw.recent = append(dw.recent, g)
	}
	g.run.listed, g.run.quiet = true, 0
}

// tickRuns lets groups rest that place nothing any more. All give up their spares when the
// disk may be full.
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

// settled reports whether the log names no placed batch that is not applied, and will not.
func (p *directWriter) settled() bool {
	g := p.g
	if g.install.active || p.writing > 0 {
		return false
	}
	return p.highest <= g.head.Op || !g.replica.Writing() && len(p.dw.log.DirectOpsAbove(g.spec.ID, g.head.Op)) == 0
}
