package engine

import (
	"slices"
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// A client asks to join a consumer group while an earlier change of that group is being committed.
// By that change a member at another node gets a partition, and is given messages of it. The join
// must not move that partition at once: the primary listed the busy partitions before the change.
func TestJoinBehindAChangeOfTheGroup(t *testing.T) {
	c, g := twoShared(t)
	leader := c.leader(0)
	away, third := (leader+1)%3, (leader+2)%3
	stays, leaves, joins := c.signInAt(20, away), c.signInAt(21, leader), c.signInAt(22, third)
	c.send(g, "x")
	c.call(stays, schema.OperationJoinConsumerGroup, namedGroup())
	c.call(leaves, schema.OperationJoinConsumerGroup, namedGroup())
	may := func(node int, s *session, p uint32) bool {
		cg, ok := c.nodes[node].engine.View().ConsumerGroupAt(0, 0, 0)
		return ok && cg.MayPoll(s.id, p)
	}
	done := c.nodes[away].groups().NewScanner()
	c.until("the first has to give one up", func() bool { return c.nodes[away].engine.View().IsRevoking() })
	c.metadata(metadata.Request{Operation: schema.OperationCompleteGroupRevocation, Body: done()[0].Encode()})
	c.until("each has one", func() bool { return may(leader, stays, 0) && may(leader, leaves, 1) })

	// The second member leaves and a third joins at the same time. The join is committed later.
	before := c.nodes[leader].engine.CommitOp()
	c.lost = func(m vsr.Message) bool {
		return m.Group == vsr.MetadataGroup && m.Prepare != nil && uint64(m.Prepare.Op) > before+1
	}
	joined := false
	ask := func(s *session, op schema.Operation, then func(metadata.Response)) {
		s.request++
		c.nodes[leader].engine.Metadata(metadata.Request{Operation: op, Client: s.id, Session: s.epoch, Request: s.request, Body: namedGroup()}, then)
	}
	ask(leaves, schema.OperationLeaveConsumerGroup, func(metadata.Response) {})
	ask(joins, schema.OperationJoinConsumerGroup, func(r metadata.Response) { joined = r.Outcome == metadata.OutcomeReply })
	c.until("the first has both", func() bool { return may(away, stays, 1) })
	poll := func(node int, s *session) (given int) {
		var plan partition.Plan
		req := backend.PollRequest{Group: g, Kind: galgo.ConsumerGroup, Member: s.id, Strategy: galgo.FromNext(), Count: 9, Plan: &plan}
		code := galgo.CodeTransientNotAccepted
		c.nodes[node].engine.Poll(req, func(r backend.PollReply) { req.Handle, code = r.Handle, r.Code })
		c.round()
		if code != galgo.CodeOK {
			return 0
		}
		got, err := payloadsOf(&plan, 0)
		if err != nil {
			t.Fatal(err)
		}
		if !c.nodes[node].engine.Polled(req, 0, len(got) > 0) {
			return 0
		}
		return len(got)
	}
	c.until("the first is given the message", func() bool { return poll(away, stays) == 1 })
	c.lost = func(vsr.Message) bool { return false }
	c.until("the third has joined", func() bool { return joined })
	for range 50 {
		c.round()
	}
	if n := poll(third, joins); n != 0 {
		t.Errorf("the third is given %d messages that the first has and has not committed", n)
	}
	cg, _ := c.nodes[leader].engine.View().ConsumerGroupAt(0, 0, 0)
	if m, _ := cg.Member(stays.id); !slices.Contains(m.Partitions, 1) {
		t.Errorf("partition 1 was taken from its owner at once: %+v", cg.Members)
	}
}
