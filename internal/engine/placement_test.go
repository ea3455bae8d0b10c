package engine

import (
	"slices"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr/membership"
)

// worldChooseNodes, if set, places the partitions of the nodes that a test opens.
var worldChooseNodes metadata.ChooseNodes

func chooseFirstNode(_ *metadata.View, topics []metadata.NewPartitions) (nodes [][]membership.NodeID) {
	for _, t := range topics {
		nodes = append(nodes, slices.Repeat([][]membership.NodeID{{0}}, t.Count)...)
	}
	return nodes
}

func TestPrimaryChoosesTheNodesOfNewPartitions(t *testing.T) {
	chosen := [][]membership.NodeID{{0}}
	worldChooseNodes = func(_ *metadata.View, topics []metadata.NewPartitions) [][]membership.NodeID {
		return slices.Repeat(chosen, topics[0].Count)
	}
	defer func() { worldChooseNodes = nil }()
	d := memdisk.New(memdisk.Options{})
	g := openGrouped(t, d, 1)
	chosen = nil
	b := topology.NodeInfo{Name: "b", Disk: topology.DiskID{2}}
	g.metadata(metadata.Request{Operation: schema.OperationNode, Body: topology.NodeOp{Step: topology.NodeAdmit, NodeInfo: b}.Encode()})

	s := g.members[0]
	create := metadata.Request{Operation: schema.OperationCreateTopic, Client: s.id, Session: s.epoch, Request: s.request + 1,
		Body: schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Partitions: 1, Name: "r"}.Append(nil)}
	wantRetry := func(when string) {
		t.Helper()
		if r, _ := g.metadata(create); r.Outcome != metadata.OutcomeResult || r.Code != galgo.CodeTransientNotAccepted {
			t.Fatalf("%s: %+v, want a retriable error", when, r)
		}
	}
	wantRetry("without a choice")
	chosen = [][]membership.NodeID{{1}}
	g.engine.Metadata(metadata.Request{Operation: schema.OperationNode, Body: topology.NodeOp{Step: topology.NodeRemove, NodeInfo: b}.Encode()}, func(metadata.Response) {})
	before := g.engine.View().Op()
	wantRetry("behind the removal of the chosen node")
	if ops := g.engine.View().Op() - before; ops != 2 {
		t.Fatalf("%d ops have committed, want the removal and the creation", ops)
	}
	chosen = [][]membership.NodeID{{0}}
	g.metadata(create)
	if a, _ := g.engine.View().Assignment(g.group("s", "r", 0)); a.Recorded.String() != "[{0 4}]" {
		t.Errorf("the retry has created %+v", a)
	}
}
