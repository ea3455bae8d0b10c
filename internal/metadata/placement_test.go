package metadata

import (
	"bytes"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

// creations has, for every operation that creates partitions, a function that returns it with two.
var creations = map[string]func(*rig) (schema.Operation, []byte){
	"topic": func(*rig) (schema.Operation, []byte) {
		return schema.OperationCreateTopic, createTopicBody(id(0), "t", 2)
	},
	"configured topic": func(*rig) (schema.Operation, []byte) {
		return schema.OperationCreateConfiguredTopic, ConfiguredTopic{Stream: id(0), Partitions: 2, Name: "t", Options: schema.DefaultTopicOptions()}.Append(nil)
	},
	"partitions": func(*rig) (schema.Operation, []byte) {
		return schema.OperationCreatePartitions, partitionsBody(id(0), id(0), 2)
	},
	"alteration": func(r *rig) (schema.Operation, []byte) {
		t := r.topic(id(0), id(0))
		return schema.OperationAlterTopic, t.Altered(t.Options, 2).Append(nil)
	},
	"bundle": func(*rig) (schema.Operation, []byte) {
		return schema.OperationBundle, schema.Bundle{topicPart("a", 1), topicPart("old", 3), streamPart("x"), topicPart("b", 1)}.Append(nil)
	},
	"restore": func(r *rig) (schema.Operation, []byte) {
		r.restore(RestoreOp{Step: RestoreBegin, Number: 1, Source: RestoreSource{Stream: "s", AsStream: "copy"}})
		topic := func(name string) RestoredTopic {
			return RestoredTopic{Stream: "copy", Name: name, ID: uint32(name[0]), Options: schema.DefaultTopicOptions(), Epochs: []uint32{0}}
		}
		add := RestoreOp{Step: RestoreAdd, Number: 1, Batch: RestoreBatch{Streams: []RestoredStream{{Name: "copy"}}, Topics: []RestoredTopic{topic("a"), topic("b")}}}
		if err := r.m.View().TryRestore(add); err != nil {
			r.t.Errorf("a trial without placement: %v", err)
		}
		return schema.OperationRestore, add.Encode()
	},
}

// admit returns the next request of client 1, without a placement.
func (r *rig) admit(op schema.Operation, body []byte) Input {
	r.t.Helper()
	if op == schema.OperationRestore {
		return Input{Operation: op, Body: body}
	}
	op, body, err := Admit(r.m.View(), op, body)
	if err != nil {
		r.t.Fatal(err)
	}
	s := r.sessions[clientID(1)]
	return Input{Operation: op, Client: clientID(1), Session: s.epoch, Request: s.next, Body: body}
}

func (r *rig) withNodes(in Input, chosen ...[]membership.NodeID) Input {
	r.choose = func(*View, []NewPartitions) [][]membership.NodeID { return chosen }
	in.Body = r.placed(in.Operation, in.Body)
	return in
}

func TestNewPartitionsGetTheChosenNodes(t *testing.T) {
	for name, create := range creations {
		t.Run(name, func(t *testing.T) {
			r := clusterRig(t)
			in := r.admit(create(r))
			onRemoved := r.withNodes(in, []membership.NodeID{4}, []membership.NodeID{4})
			r.mustNode(topology.NodeOp{Step: topology.NodeRemove, NodeInfo: testNode(4)})
			for what, in := range map[string]Input{"from before the raise": in, "with a removed node": onRemoved} {
				before := stateBytes(r.m)
				out := r.apply(in)
				if code, _, _ := schema.SplitResult(out.Body); !out.Unplaced || code != galgo.CodeTransientNotAccepted || !bytes.Equal(before, stateBytes(r.m)) {
					t.Fatalf("an op %s has the result %v, or has changed the state", what, code)
				}
			}
			r.apply(r.withNodes(in, []membership.NodeID{3, 0, 1}, []membership.NodeID{2}))
			r.m = restored(t, r.m)
			if got := r.assignment(3).Recorded.String() + r.assignment(4).Recorded.String(); got != "[{3 3} {0 4} {1 5}][{2 6}]" {
				t.Errorf("the retry has created the members %s", got)
			}
		})
	}
}

func TestPartitionOnTwoNodesSurvivesASnapshot(t *testing.T) {
	r := clusterRig(t)
	r.apply(r.withNodes(r.admit(schema.OperationCreateTopic, createTopicBody(id(0), "t", 1)), []membership.NodeID{0, 1}))
	r.m = restored(t, r.m)
	if got := r.assignment(3).Recorded; got.Len() != 2 {
		t.Errorf("the members are %v", got)
	}
}

func TestBundleEndsBeforeAPartWithoutNodes(t *testing.T) {
	r := clusterRig(t)
	r.choose = on(3)
	deleteOld := part(schema.OperationDeleteTopic, schema.TopicRequest{Stream: id(0), Topic: name("old")})
	if responses, _ := r.bundle(deleteOld, topicPart("old", 1), streamPart("x")); len(responses) != 1 {
		t.Errorf("%d parts have run, want only the deletion, because the primary has expected the topic to exist", len(responses))
	}
	asked := 0
	r.choose = func(v *View, topics []NewPartitions) [][]membership.NodeID {
		asked = len(topics)
		return on(3)(v, topics)
	}
	if responses, _ := r.bundle(topicPart("a", bundleChangesMax), topicPart("b", 1)); len(responses) != 1 || asked != 1 {
		t.Errorf("%d parts have run and %d were placed, want 1 of each", len(responses), asked)
	}
}

func TestInvalidChoiceIsNotProposed(t *testing.T) {
	r := clusterRig(t)
	in := r.admit(schema.OperationCreateTopic, createTopicBody(id(0), "t", 1))
	for _, chosen := range [][][]membership.NodeID{nil, {{0}, {0}}, {{}}, {{0, 1, 2, 3}}, {{0, 1, 1}}, {{9}}} {
		if _, ok := r.m.View().Place(in.Operation, in.Body, func(*View, []NewPartitions) [][]membership.NodeID { return chosen }); ok {
			t.Errorf("the choice %d is accepted", chosen)
		}
	}
}

func TestClientsCannotChooseNodes(t *testing.T) {
	r := clusterRig(t)
	body := placement{{{3}}}.encode(partitionsBody(id(0), id(0), 1))
	if _, _, err := r.root(schema.OperationCreatePartitions, body); err == nil {
		t.Error("a request that begins with a placement is accepted")
	}
}

func TestNoPlacementBelowLevel4(t *testing.T) {
	r := newRig(t).raise()
	r.createStream("s")
	in := r.admit(schema.OperationCreateTopic, createTopicBody(id(0), "t", 1))
	if body, ok := r.m.View().Place(in.Operation, in.Body, on(0)); !ok || !slices.Equal(body, in.Body) {
		t.Errorf("the body %x has become %x", in.Body, body)
	}
}
