package engine

import (
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// A node that leads a partition learns from a snapshot of the metadata that a consumer group was
// deleted. It removes the offsets of the group, as it does when it learns that from the log, and
// the deletion is answered.
func TestDeletionOfAGroupThatComesWithASnapshot(t *testing.T) {
	c := newCluster(t, 3, worldConfig())
	admin, group := c.begin()
	c.call(admin, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Name: "t", Partitions: 3}.Append(nil))
	c.call(admin, schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t"), Name: "g"}.Append(nil))
	decides := c.leader(0)
	g, behind := uint64(0), decides
	for p := uint32(0); behind == decides; p++ {
		g = group("t", p)
		c.send(g, "x")
		behind = c.leader(g)
	}
	member := c.signInAt(20, decides)
	c.call(member, schema.OperationJoinConsumerGroup, namedGroup())
	c.asking("an offset is stored", func(w *world, done func(bool)) {
		w.engine.Write(partition.WriteHeader{Group: g, Member: member.id}, partition.StoreOffset{Kind: galgo.ConsumerGroup, OwnerEpoch: 1}, func(r partition.OffsetReply) { done(r.Code == galgo.CodeOK) })
	})
	c.until("it is known where the deletion is decided", func() (found bool) {
		c.nodes[decides].engine.Offset(g, galgo.ConsumerGroup, 0, func(r partition.OffsetReply) { found = r.Found })
		c.round()
		return found
	})
	c.lost = func(m vsr.Message) bool {
		return m.Group == vsr.MetadataGroup && (int(m.To) == behind || int(m.From) == behind)
	}
	answered := false
	admin.request++
	c.nodes[decides].engine.Metadata(metadata.Request{
		Operation: schema.OperationDeleteConsumerGroup, Client: admin.id, Session: admin.epoch, Request: admin.request, Body: namedGroup(),
	}, func(r metadata.Response) { answered = r.Outcome == metadata.OutcomeReply })
	c.until("the group is deleted", func() bool {
		_, ok := c.nodes[decides].engine.View().ConsumerGroupAt(0, 0, 0)
		return !ok
	})
	other := c.signInAt(21, decides)
	for i := range 300 {
		c.call(other, schema.OperationCreateStream, schema.CreateStreamRequest{Name: fmt.Sprint("x", i)}.Append(nil))
	}
	c.checkpoints()
	if first := c.nodes[decides].engine.meta.LogFirst(); first < 100 {
		t.Fatalf("the log still begins with op %d", first)
	}
	if at := c.leader(g); at != behind {
		t.Fatalf("node %d leads the partition, not %d", at, behind)
	}
	c.lost = func(vsr.Message) bool { return false }
	c.until("the snapshot has come", func() bool {
		_, ok := c.nodes[behind].engine.View().ConsumerGroupAt(0, 0, 0)
		return !ok
	})
	c.until("the deletion is answered", func() bool { return answered })
	for range 20 {
		c.round()
	}
	for i := range c.nodes {
		if offset, ok := c.nodes[i].offsetOf(g, galgo.ConsumerGroup, 0); ok {
			t.Errorf("node %d: offset %d of the deleted group is still there", i, offset)
		}
	}
}
