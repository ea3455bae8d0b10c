package broker_test

import (
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/observe/problem"
	"galgo/internal/partition"
	"galgo/internal/vsr/membership"
)

func TestSendToAMirroredTopicIsRefusedOnFreshMetadata(t *testing.T) {
	r := newRig(t)
	s := r.signedIn(r.conn, galgo.ClientID{1})
	apply := func(mirror uint64, c mirrors.Change) (op uint64) {
		body, _ := r.node.View().Place(schema.OperationMirror, mirrors.Op{Mirror: mirror, Change: c}.Append(nil),
			func(*metadata.View, []metadata.NewPartitions) [][]membership.NodeID {
				return [][]membership.NodeID{{0}}
			})
		r.node.Between(func() {
			r.node.Apply(metadata.Input{Operation: schema.OperationMirror, Body: body})
			op = r.node.View().Op()
		})
		return op
	}
	want := func(want galgo.Code) {
		t.Helper()
		if _, code := r.conn.Destination(s, galgo.NamedID("s"), galgo.NamedID("t"), galgo.Balanced()); code != want {
			t.Fatalf("got %v, want %v", code, want)
		}
	}
	id := apply(0, mirrors.Create{Name: "old"})
	put, _, _ := r.node.View().PlanMirroredTopic(id, metadata.SourceTopic{Name: "s.t", Firsts: []uint64{0}}, metadata.Defaults{})
	topic := mirrors.TopicRef{Name: "s.t", Added: apply(id, put)}
	want(galgo.CodeTopicMirrored)
	apply(id, mirrors.Close{Lost: true, Topics: []mirrors.Closed{{Topic: topic}}})
	r.node.OnFresh = func() { apply(id, mirrors.OpenTopics{Topics: []mirrors.Closed{{Topic: topic}}}) }
	want(galgo.CodeOK)
	r.node.OnFresh = func() { t.Error("an ordinary topic waits for fresh metadata") }
	want(galgo.CodeOK)
}

func TestACopyFarBeyondItsRetentionIsAProblem(t *testing.T) {
	r := newRig(t)
	m := r.node.AddMirror(t, "old", schema.Actor{})
	put, _, _ := r.node.View().PlanMirroredTopic(m.ID, metadata.SourceTopic{Name: "s.t", Firsts: []uint64{0, 0}}, metadata.Defaults{})
	r.node.ChangeMirror(t, m.ID, put)
	var found problem.List
	if r.broker.CheckMirrorHolds(&found); len(found) != 0 {
		t.Fatalf("an empty copy has %+v", found)
	}
	r.node.OnStats = func(uint64) (partition.Snapshot, bool, bool) { return partition.Snapshot{HeldForSource: 7}, true, true }
	if r.broker.CheckMirrorHolds(&found); len(found) != 1 || !found[0].Private || !strings.Contains(found[0].Reason, `mirror "old" keeps at least 14 bytes of topic "s.t"`) {
		t.Errorf("the problems are %+v", found)
	}
}
