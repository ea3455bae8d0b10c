package data

import "slices"

// restTicks is after how long without a placed batch a group gives up what it keeps for them:
// spare files, and bytes behind the end of its newest segment.
const restTicks = 100

// spareTicks bounds how long a group keeps them while it goes on placing, five minutes.
// They hold messages that retention has dropped.
const spareTicks = 30_000

// placingRun is a time in which a group places batches with short pauses.
type placingRun struct {
	listed bool // in Data.placing
	quiet  int  // ticks since the last batch
	age    int  // ticks since the run began
}

// notePlacing is called for each batch that a group places. A memory topic reuses no files: to
// write a part of a block that is not in memory, the system has to read it first.
func (dw *directWrites) notePlacing(g *dataGroup) {
	if g.sync {
		g.machine.KeepSpares()
	}
	if !g.run.listed {
		dw.placing = append(dw.placing, g)
	}
	g.run.listed, g.run.quiet = true, 0
}

// tickPlacing lets groups rest that place nothing any more. All give up their spares when the
// disk may be full.
func (dw *directWrites) tickPlacing(diskTrouble bool) {
	dw.placing = slices.DeleteFunc(dw.placing, func(g *dataGroup) bool {
		g.run.quiet, g.run.age = g.run.quiet+1, g.run.age+1
		switch {
		case g.gone:
			return true
		case (g.run.quiet >= restTicks || g.run.age >= spareTicks) && g.placer.settled():
			g.machine.Quiesce()
			g.run = placingRun{}
			dw.groups.activate(g)
		case g.run.age%spareTicks == 0 || diskTrouble:
			g.machine.DropSpares()
			dw.groups.activate(g)
		}
		return !g.run.listed
	})
}

// settled reports whether the log names no placed batch that is not applied, and will not.
func (p *placer) settled() bool {
	g := p.g
	if g.install.active || p.writing > 0 {
		return false
	}
	return p.highest <= g.head.Op || !g.group.Writing() && len(p.dw.log.DirectOpsAbove(g.spec.ID, g.head.Op)) == 0
}
