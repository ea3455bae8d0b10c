package data

import (
	"fmt"

	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// rereadFailuresMax is the number of consecutive failed log reads after which the group's state is
// marked as corrupt.
const rereadFailuresMax = 8

// rereading counts the log reads that replace batches which have become corrupt in memory.
type rereading struct{ underWay, failures int }

// repair replaces the batches of a tail that a poll or a write has found corrupt in memory.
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

// reread reads a batch from the log again. After a failure, the next write or poll triggers a
// retry.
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
			g.rereading.failures++
			if g.rereading.failures >= rereadFailuresMax {
				g.replica.MarkCorrupt(fmt.Sprintf("the batch of op %d has changed in memory, and the log does not yield it: %v", op, err))
			}
		default:
			g.machine.Store().Refresh(entryOf(&p).Batch())
			g.rereading.failures = 0
			u.repaired(g, fmt.Sprintf("the batch of op %d had changed, and was read from the log again", op))
		}
	})
}
