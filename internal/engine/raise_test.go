package engine

import (
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// The metadata has a purge that the partition lacks, so its next primary has an op of its own to propose.
func TestNothingIsProposedBeforeTheRaise(t *testing.T) {
	c, admin, g := topicOf(t)
	c.send(g, "old")
	c.all(g, 1)
	c.lost = func(m vsr.Message) bool { return m.Group != vsr.MetadataGroup }
	c.until("the partition has lost its primary", func() bool {
		return !c.status(0, g).Primary && !c.status(1, g).Primary && !c.status(2, g).Primary
	})
	purge := schema.TopicRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t")}.Append(nil)
	request := metadata.Request{Operation: schema.OperationPurgeTopic, Client: admin.id, Session: admin.epoch, Request: admin.request + 1, Body: purge}
	c.nodes[c.leader(0)].engine.Metadata(request, func(metadata.Response) {})
	c.idle(20)
	c.killAll()
	c.lost, c.levelServed = func(vsr.Message) bool { return false }, schema.LevelServed
	c.startAll()
	primary := c.leader(g)
	head, op := c.status(primary, g).Head, c.status(c.leader(0), 0).Head
	var sent partition.SendReply
	var changed metadata.Response
	c.nodes[primary].engine.Send(partition.SendRequest{Group: g, Batch: batchOf("early")}, func(r partition.SendReply) { sent = r })
	c.nodes[c.leader(0)].engine.Metadata(metadata.Request{Operation: schema.OperationSweepTokens}, func(r metadata.Response) { changed = r })
	c.idle(100)
	if sent.Code != galgo.CodeTransientNotAccepted || changed.Code != galgo.CodeTransientNotAccepted || head != 2 || c.status(primary, g).Head != head || c.status(0, 0).Head != op {
		t.Fatalf("a send gets %v, and a change %v; the partition is at op %d, and the metadata has gone from op %d to %d", sent.Code, changed.Code, c.status(primary, g).Head, op, c.status(0, 0).Head)
	}
	c.raise()
	c.all(g, 0)
}

func TestWhenGatheredWritesAreExcused(t *testing.T) {
	c := newCluster(t, 3, worldConfig())
	for level, excused := range []bool{schema.Level4: false, schema.Level5: true, schema.Level6: true, schema.Level7: false} {
		if level < int(schema.Level4) {
			continue
		}
		c.raiseTo(schema.Level(level))
		c.idle(10)
		if got := !c.nodes[0].engine.neverGathered(); got != excused {
			t.Errorf("at level %d: %t", level, got)
		}
	}
}
