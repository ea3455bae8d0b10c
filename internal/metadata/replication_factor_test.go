package metadata

import (
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
)

func TestReplicasOfANewTopic(t *testing.T) {
	view := clusterRig(t).m.View()
	for _, c := range []struct {
		option       string
		nodes, floor int
		want         string // the replicas now, and with nine nodes
	}{
		{"", 1, 0, "1 3"}, {"", 9, 0, "3 3"}, {"", 9, 1, "3 3"}, {"", 9, 5, "5 5"}, {"", 2, 3, "refused"},
		{"replication_factor=1", 1, 0, "1 3"}, {"replication_factor=1", 9, 0, "3 3"}, {"replication_factor=1", 9, 1, "1 1"},
		{"replication_factor=2", 9, 1, "3 3"}, {"replication_factor=2", 2, 0, "refused"}, {"replication_factor=3", 9, 5, "5 5"},
		{"replication_factor=4", 5, 0, "5 5"}, {"replication_factor=4", 4, 0, "refused"}, {"replication_factor=6", 9, 0, "refused"},
		{"replicas=1", 9, 0, "1 1"}, {"replicas=1", 9, 3, "refused"}, {"replicas=5", 4, 0, "refused"}, {"replicas=5", 5, 0, "5 5"},
		{"replicas=auto", 9, 5, "refused"}, {"replicas=AUTO", 2, 0, "1 3"},
	} {
		var options []galgo.Header
		if key, value, ok := strings.Cut(c.option, "="); ok {
			options = append(options, text(key, value))
		}
		op, body, err := Admit(view, schema.OperationCreateTopic, createTopicBody(id(0), "t", 1, options...))
		got, rules := "refused", schema.ReplicaRules{Nodes: c.nodes, Placed: true, Floor: c.floor}
		if body, ok := AdmitReplication(op, body, rules); ok {
			req, _ := decodeNewTopic(body)
			got = fmt.Sprint(rules.Of(&req.Options), req.Options.ReplicasIn(9))
		}
		if err != nil || got != c.want {
			t.Errorf("%+v: got %s, %v", c, got, err)
		}
	}
}

func TestReplicasOfATopicChange(t *testing.T) {
	r := clusterRig(t)
	update := func(value string) []byte { return updateOf(galgo.ScopeTopic, "", text("replicas", value)).Append(nil) }
	r.wantCode(galgo.CodeInvalidOptionValue, opUpdate, update("2"))
	if _, ok := AdmitReplication(opUpdate, update("5"), r.m.View().ReplicaRules(0, 0)); ok {
		t.Error("two nodes that are still joining count for five replicas")
	}
	r.mustNode(replacement(1, 9))
	if got := r.m.View().ReplicaRules(0, 0).Default(); got != 3 {
		t.Errorf("a new topic gets %d replicas while a disk is being replaced", got)
	}
	r.must(opUpdate, update("5"))
	r.reopen()
	topic := r.topic(id(0), id(0))
	if got := fmt.Sprint(topic.Options.ReplicasIn(1), topic.Options.ReplicasIn(4), topic.Options.ReplicasIn(9)); got != "1 3 5" {
		t.Errorf("the replicas in clusters of three sizes are %s", got)
	}
	strict := topic.Options
	strict.Configs = "min.insync.replicas=3\n"
	r.must(schema.OperationAlterTopic, topic.Altered(strict, 0).Append(nil))
	r.wantCode(galgo.CodeInvalidReplicationFactor, opUpdate, update("auto"))
}

func TestTopicsOfFiveFoundersKeepFiveReplicas(t *testing.T) {
	for founders, want := range map[int]int{1: 3, 3: 3, 5: 5, 6: 5} {
		r := newRig(t).raise()
		r.createStream("s")
		r.createTopic(0, "old", 1)
		r.found(founders)
		r.reopen()
		if got := r.topic(id(0), id(0)).Options.ReplicasIn(9); got != want || r.m.View().IsSpread() {
			t.Errorf("a topic of %d founders should have %d replicas, want %d; spread: %t", founders, got, want, r.m.View().IsSpread())
		}
	}
}

func TestPins(t *testing.T) {
	r := clusterRig(t)
	want := func(when string, pinned bool) {
		t.Helper()
		r.reopen()
		if r.m.View().IsPinned(1) != pinned {
			t.Errorf("%s: pinned is %t", when, !pinned)
		}
	}
	record := func() { r.reassign(topology.ReassignRecord, recordOf(r.assignment(1), r.assignment(1).Wanted)) }
	r.reassign(topology.ReassignPin, r.assignment(1).Entry(0, 1, 2), r.assignment(0).Entry(0, 1, 3))
	want("without a move", true)
	r.wantAssignment(0, "0 [{0 0} {1 0} {2 0}]")
	if got := hex.EncodeToString(r.m.s.encodeSections()); !strings.HasSuffix(got, "06"+"01000000"+hexOfUint64s(1)) {
		t.Errorf("the sections encode to %s", got)
	}
	checkGoldenOp(t, topology.ReassignOp{Step: topology.ReassignPin, Groups: []topology.ReassignEntry{topology.Assignment{Group: 1}.Entry(4)}}, topology.DecodeReassignOp, "01"+"04"+"01000000"+hexOfUint64s(1, 0)+"00000000"+"0104")
	r.reassign(topology.ReassignUnpin, r.assignment(1).Entry())
	want("after unpin", false)
	r.reassign(topology.ReassignPin, r.assignment(1).Entry(0, 1, 3))
	record()
	want("after the move", true)
	r.requestMove(1, 0, 1, 4)
	r.reassign(topology.ReassignPin, r.assignment(1).Entry(0, 1, 2))
	want("during a move of the allocator", false)
	record()
	r.reassign(topology.ReassignPin, r.assignment(1).Entry(0, 1, 2))
	r.reassign(topology.ReassignCancel, r.assignment(1).Entry())
	want("after a cancellation", false)
	record()
	r.reassign(topology.ReassignPin, r.assignment(1).Entry(0, 1, 2))
	r.must(schema.OperationDeleteStream, schema.StreamRequest{Stream: id(0)}.Append(nil))
	want("after the deletion", false)
}
