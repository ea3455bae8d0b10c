package data

import (
	"testing"

	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// clusterWithOps returns a cluster whose replica 1 has applied three ops, and a request of replica 0 for them.
func clusterWithOps(t *testing.T) (*idleCluster, vsr.Message) {
	c := newIdleCluster(t, 1)
	request := vsr.Message{Kind: vsr.MessageRequestPrepares, From: 0, To: 1, Group: 1, Boot: 1, Rest: &vsr.Rest{}}
	for range 3 {
		c.shards[1].store(1, 10)
		c.run(idleHeartbeat)
		core := c.shards[1].groups.byID[1].replica.Core()
		request.Refs = append(request.Refs, vsr.Ref{Op: core.Head(), Identity: core.HeadIdentity()})
	}
	return c, request
}

// take returns the number of messages of a kind, and forgets all messages.
func (s *sent) take(kind vsr.MessageKind) (n int) {
	for _, m := range s.messages {
		if m.Kind == kind {
			n++
		}
	}
	s.messages = nil
	return n
}

// Behind the ops that other peers request, the chunks of a slow disk would come too late. The peer would give up its
// transfer and request ops again, for ever.
func TestOpsAreNotReadOnTheQueueOfTransfers(t *testing.T) {
	c, request := clusterWithOps(t)
	source, exec := c.shards[1], c.execs[1]
	before := exec.started
	source.Deliver(membership.Frame{Message: request})
	source.Turn()
	if n := exec.started[sched.QueueTransfer] - before[sched.QueueTransfer]; n > 0 || len(exec.jobs) < len(request.Refs) {
		t.Errorf("%d of %d jobs are on the queue of transfers", n, len(exec.jobs))
	}
}

func TestReleasedOpsAreGoneWithoutIO(t *testing.T) {
	c, request := clusterWithOps(t)
	source, exec := c.shards[1], c.execs[1]
	if err := checkpointed(t, source, exec); err != nil {
		t.Fatal(err)
	}
	c.run(idleHeartbeat)
	source.Deliver(membership.Frame{Message: request})
	source.Turn()
	if gone := c.nets[1].take(vsr.MessageGone); gone != len(request.Refs) || len(exec.jobs) > 0 {
		t.Errorf("%d of %d ops are reported as gone, and %d jobs wait", gone, len(request.Refs), len(exec.jobs))
	}
}

// A peer repeats its requests when the disk is slow, and each repetition once made the disk slower still.
func TestRepeatedRequestIsReadOnce(t *testing.T) {
	c, request := clusterWithOps(t)
	source := c.shards[1]
	for round := range 2 { // The first responses may get lost.
		for range 3 {
			source.Deliver(membership.Frame{Message: request})
			source.Turn()
		}
		drive(source, c.execs[1])
		if n := c.nets[1].take(vsr.MessageRepairPrepare); n != len(request.Refs) {
			t.Errorf("round %d: %d responses for %d ops", round, n, len(request.Refs))
		}
	}
}
