package engine

import (
	"errors"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
	"galgo/internal/metadata/topology"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr/membership"
)

// worldChooseNodes lets the nodes that a test opens go to level 4.
var worldChooseNodes metadata.ChooseNodes

func raiseToLevel4(e *Engine) metadata.Request {
	raise := metadata.RaiseLevel{Level: schema.Level4, ID: metadata.ClusterID{1}, Founders: []topology.NodeInfo{{Name: "a", Disk: e.disk.Node}}}
	return metadata.Request{Operation: schema.OperationRaiseLevel, Body: raise.Encode()}
}

func TestPrimaryChoosesTheNodesOfNewPartitions(t *testing.T) {
	var chosen [][]membership.NodeID
	worldChooseNodes = func(*metadata.View, []metadata.NewPartitions) [][]membership.NodeID { return chosen }
	defer func() { worldChooseNodes = nil }()
	d := memdisk.New(memdisk.Options{})
	g := openGrouped(t, d, 1)
	g.metadata(raiseToLevel4(g.engine))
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
	if a, _ := g.engine.View().Assignment(g.group("s", "r", 0)); a.Recorded.String() != "[{0 2}]" {
		t.Errorf("the retry has created %+v", a)
	}

	worldChooseNodes = nil
	if _, err := open(t, d, worldConfig(), 2, 2_000_000); !errors.Is(err, stored.ErrVersion) {
		t.Errorf("a node that does not support level 4 opens the data: %v", err)
	}
}

func TestNodeRefusesALevelThatItDoesNotSupport(t *testing.T) {
	g := openGrouped(t, memdisk.New(memdisk.Options{}), 1)
	if r, _ := g.metadata(raiseToLevel4(g.engine)); r.Outcome != metadata.OutcomeStatus || g.engine.View().Level() == schema.Level4 {
		t.Errorf("the raise has the response %+v", r)
	}
}
