package data

import (
	"fmt"

	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// rereadFailuresMax is after how many failed reads in a row the log counts as damaged too.
const rereadFailuresMax = 8

// rereading counts the reads of the log for batches that have changed in memory.
type rereading struct{ underWay, failures int }

// repair replaces batches that have changed in memory, if a reader or a write has met one.
func (u *tailCache) repair(g *dataGroup) {
	if g.rereading.underWay > 0 {
		return
	}
	dropped, ops := g.machine.Store().CheckTail()
	if dropped > 0 {
		u.repaired(g, fmt.Sprintf("batches that had changed are read from their segments again: %d", dropped))
		u.measure(g)
	}
	for _, op := range ops {
		u.reread(g, vsr.Op(op))
	}
}

func (u *tailCache) repaired(g *dataGroup, how string) {
	u.findings.Repaired(corruption.Finding{Kind: corruption.InState, Group: g.spec.ID, File: "(batches in memory)", Detail: how})
}

// reread takes a batch from the log again. After a failure the next write or poll comes back here.
func (u *tailCache) reread(g *dataGroup, op vsr.Op) {
	var p vsr.Prepare
	id := g.spec.ID
	g.rereading.underWay++
	u.exec.Go(sched.QueueTransfer, func() (err error) {
		p, err = u.log.Read(id, op)
		return err
	}, func(err error) {
		g.rereading.underWay--
		switch {
		case g.gone:
		case err != nil:
			if g.rereading.failures++; g.rereading.failures >= rereadFailuresMax {
				g.replica.MarkCorrupt(fmt.Sprintf("the batch of op %d has changed in memory, and the log does not yield it: %v", op, err))
			}
		default:
			g.machine.Store().Refresh(entryOf(&p).Batch())
			g.rereading.failures = 0
			u.repaired(g, fmt.Sprintf("the batch of op %d had changed, and was read from the log again", op))
		}
	})
}
