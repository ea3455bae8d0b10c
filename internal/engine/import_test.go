package engine

import (
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// A small restore ends within an election timeout, so a replica that has missed all of it still counts as current.
func TestAReplicaThatLacksItsImportIsNotEmpty(t *testing.T) {
	c := newCluster(t, 3, worldConfig())
	_, group := c.begin()
	c.metadata(metadata.Request{Operation: schema.OperationRaiseLevel, Body: metadata.RaiseLevel{Level: schema.Level3, ID: metadata.ClusterID{1}}.Encode()})
	step := func(o metadata.RestoreOp) {
		o.Number = 1
		c.metadata(metadata.Request{Operation: schema.OperationRestore, Body: o.Encode()})
	}
	step(metadata.RestoreOp{Step: metadata.RestoreBegin, Source: metadata.RestoreSource{Stream: "s", Topic: "t"}})
	step(metadata.RestoreOp{Step: metadata.RestoreAdd, Batch: metadata.RestoreBatch{
		Topics: []metadata.RestoredTopic{{Stream: "s", Name: "t", Options: schema.DefaultTopicOptions(), Epochs: []uint32{0}}},
	}})
	step(metadata.RestoreOp{Step: metadata.RestoreImport, Index: 1})
	g := group("t", 0)
	primary := c.leader(g)
	late := (primary + 1) % 3
	e := c.nodes[late].engine
	c.until("the backup hears its primary", func() bool { s, _ := e.Stats(g); return s.Primary.Known })

	c.lost = func(m vsr.Message) bool { return m.Group == vsr.GroupID(g) && int(m.To) == late }
	b := batchOf("restored")
	batch.Batch(b).Stamp(0, 0, 5)
	for _, req := range []partition.ImportRequest{{Group: g, Batches: b}, {Group: g, After: 1, End: &partition.ImportEnd{Next: 1, Time: 5}}} {
		c.nodes[primary].engine.Import(req, func(err error) {
			if err != nil {
				t.Error(err)
			}
		})
	}
	c.until("the primary has imported", func() bool { s, _ := c.nodes[primary].engine.Stats(g); return s.Imported })
	step(metadata.RestoreOp{Step: metadata.RestoreOpen})
	c.until("the backup opens the topic", func() bool { return !e.View().IsRestoringGroup(g) })

	if s, _ := e.Stats(g); !s.Behind {
		t.Errorf("the statistics show %d messages as current", s.Messages)
	}
	var plan partition.Plan
	var reply *backend.PollReply
	e.Poll(backend.PollRequest{Group: g, Strategy: galgo.FromOffset(0), Count: 1, Plan: &plan}, func(r backend.PollReply) { reply = &r })
	c.round()
	c.lost = func(vsr.Message) bool { return false }
	c.until("the poll ends", func() bool { return reply != nil })
	if got, err := payloadsOf(&plan, 0); reply.Code != galgo.CodeOK || err != nil || len(got) != 1 {
		t.Errorf("the poll returns %v, %q, %v; want the restored message", reply.Code, got, err)
	}
}
