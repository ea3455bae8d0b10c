package data

import (
	"fmt"

	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// rereadFailuresMax is the number of consecutive failed WAL reads after which the group's state is
// marked as corrupt.
const rereadFailuresMax = 8

// BatchesInMemory stands for the file in the report of a corrupt tail.
const BatchesInMemory = "(batches in memory)"

// rereading counts the WAL reads that replace batches which have become corrupt in memory.
type rereading struct{ underWay, failures int }

// repair replaces the batches of a tail that a reader or a write has found corrupt in memory.
func (tc *tailCache) repair(g *dataGroup) {
	if g.rereading.underWay > 0 {
		return
	}
	dropped, ops := g.machine.Store().CheckTail()
	if dropped > 0 {
		tc.repaired(g, fmt.Sprintf("corrupt batches dropped from memory, to be read from their segments: %d", dropped))
		tc.measure(g)
	}
	for _, op := range ops {
		tc.reread(g, vsr.Op(op))
	}
}

func (tc *tailCache) repaired(g *dataGroup, how string) {
	tc.findings.Repaired(corruption.Finding{Kind: corruption.InState, Group: g.spec.ID, File: BatchesInMemory, Detail: how})
}

// reread reads a batch from the WAL again. After a failure, the next write or poll triggers a
// retry.
func (tc *tailCache) reread(g *dataGroup, op vsr.Op) {
	var p vsr.Prepare
	id := g.spec.ID
	g.rereading.underWay++
	tc.exec.Go(sched.QueueTransfer, func() (err error) {
		p, err = tc.log.Read(id, op)
		return err
	}, func(err error) {
		g.rereading.underWay--
		switch {
		case g.gone:
		case err != nil:
			g.rereading.failures++
			if g.rereading.failures >= rereadFailuresMax {
				g.replica.MarkCorrupt(fmt.Sprintf("the batch of op %d is corrupt in memory and cannot be read from the write-ahead log: %v", op, err))
			}
		default:
			entry := entryOf(&p)
			g.machine.Store().Refresh(entry.Batch())
			g.rereading.failures = 0
			tc.repaired(g, fmt.Sprintf("the batch of op %d was corrupt in memory and was read from the write-ahead log again", op))
		}
	})
}
