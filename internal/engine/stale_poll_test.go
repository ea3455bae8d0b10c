package engine

import (
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// twoShared is a cluster with a topic of two partitions and a consumer group. Each node knows
// which members are connected to it. g is the second partition.
func twoShared(t *testing.T) (c *cluster, g uint64) {
	t.Helper()
	c = newCluster(t, 3, worldConfig())
	c.separateHomes()
	admin, group := c.begin()
	c.call(admin, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Name: "t", Partitions: 2}.Append(nil))
	g = group("t", 1)
	c.call(admin, schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t"), Name: "g"}.Append(nil))
	return c, g
}

// A member's poll is delayed while the member loses the partition and gets it back. The poll is
// refused. The node may lack what another member has committed in between, and would deliver it
// again.
func TestPollAsOfAnEarlierTenure(t *testing.T) {
	c, g := twoShared(t)
	away := (c.leader(g) + 1) % 3
	slow, other := c.signInAt(20, away), c.signInAt(21, c.leader(g))
	tenure := func(node int, s *session) uint64 {
		cg, _ := c.nodes[node].engine.View().ConsumerGroupAt(0, 0, 0)
		since, _ := cg.OwnerEpoch(s.id, 1)
		return since
	}
	c.send(g, "x")
	c.all(g, 1)
	c.call(slow, schema.OperationJoinConsumerGroup, namedGroup())
	c.until("it has the partition", func() bool { return tenure(away, slow) != 0 })
	var plan partition.Plan
	// The request as the broker sends it: claimed, and then delayed before the node handles it.
	late := backend.PollRequest{Group: g, Kind: galgo.ConsumerGroup, Member: slow.id, OwnerEpoch: tenure(away, slow), Strategy: galgo.FromNext(), Count: 9, Plan: &plan}
	c.call(other, schema.OperationJoinConsumerGroup, namedGroup())
	done := c.nodes[away].groups().NewScanner()
	c.until("another has it", func() bool {
		for _, h := range done() {
			c.metadata(metadata.Request{Operation: schema.OperationCompleteGroupRevocation, Body: h.Encode()})
		}
		return tenure(c.leader(g), other) != 0
	})
	c.lost = func(m vsr.Message) bool { return uint64(m.Group) == g && int(m.To) == away }
	c.asking("the other commits the message", func(w *world, done func(bool)) {
		w.engine.Write(partition.WriteHeader{Group: g, Member: other.id}, partition.StoreOffset{Kind: galgo.ConsumerGroup, OwnerEpoch: tenure(c.leader(g), other)}, func(r partition.OffsetReply) { done(r.Code == galgo.CodeOK) })
	})
	c.call(other, schema.OperationLeaveConsumerGroup, namedGroup())
	c.until("it has it again", func() bool { return tenure(away, slow) != 0 })
	code, over := galgo.CodeOK, false
	c.nodes[away].engine.Poll(late, func(r backend.PollReply) { late.Handle, code, over = r.Handle, r.Code, true })
	c.until("the poll is over", func() bool { return over })
	if code == galgo.CodeOK {
		got, err := payloadsOf(&plan, 0)
		if err != nil {
			t.Fatal(err)
		}
		if c.nodes[away].engine.Polled(late, 0, len(got) > 0) && len(got) > 0 {
			t.Errorf("given %q, which another has committed", got)
		}
	}
}
