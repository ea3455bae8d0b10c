package metadata

import (
	"encoding/hex"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
)

func (r *rig) raiseToLevel5() {
	r.apply(Input{Operation: schema.OperationRaiseLevel, Body: RaiseLevel{Level: schema.Level5, ID: ClusterID{9}, Founders: testNodes(1)}.Encode()})
}

func TestAllocatorUndoesNoLaterPin(t *testing.T) {
	r := clusterRig(t)
	r.raiseToLevel5()
	step, move := r.m.View().RequestStep(1), r.assignment(1).Entry(0, 1, 3)
	r.reassign(topology.ReassignPin, r.assignment(1).Entry(0, 1, 2))
	if r.reassign(step, move); !r.m.View().IsPinned(1) || r.assignment(1).Reassigning() {
		t.Fatalf("a request from before the pin has undone it: %+v", r.assignment(1))
	}
	if r.reassign(r.m.View().RequestStep(1), move); !r.assignment(1).Reassigning() {
		t.Error("a repair cannot move a pinned group")
	}
	if r.reassign(r.m.View().RequestStep(2), r.assignment(2).Entry(0, 1, 3)); !r.assignment(2).Reassigning() {
		t.Error("a group without a pin does not move")
	}
}

func TestDeletionByIDSparesARecreatedTopic(t *testing.T) {
	r := clusterRig(t)
	deletion := func() []byte {
		topic, _ := r.m.View().Topic(galgo.NamedID("s"), galgo.NamedID("old"))
		return TopicDeletion{topic.Stream, topic.ID, topic.CreatedAt}.Append(nil)
	}
	first := deletion()
	r.raiseToLevel5()
	r.must(schema.OperationDeleteTopicByID, first)
	r.createTopic(0, "old", 0)
	r.wantCode(galgo.CodeTransientNotAccepted, schema.OperationDeleteTopicByID, first)
	r.must(schema.OperationDeleteTopicByID, deletion())
}

func FuzzTopicDeletion(f *testing.F) {
	b := TopicDeletion{1, 2, 3}.Append(nil)
	if got := hex.EncodeToString(b); got != "01"+"01000000"+"02000000"+"0300000000000000" {
		f.Fatalf("the format has changed: %s", got)
	}
	f.Add(b)
	f.Fuzz(func(t *testing.T, body []byte) { encodesBack(t, body, decodeTopicDeletion) })
}

func TestSizeLimitBelowTheSegmentSize(t *testing.T) {
	r := clusterRig(t)
	stream, name := galgo.NamedID("s"), galgo.NamedID("old")
	limit := func(bytes uint64) []byte {
		options, _ := codec.NewOptions([]galgo.Header{{Key: galgo.StringValue(galgo.OptionMaxTopicSize), Value: galgo.Uint64Value(bytes)}})
		return schema.UpdateTopicRequest{Stream: stream, Topic: name, Name: "old", Options: options}.Append(nil)
	}
	wantAdmit(t, r.m.View(), galgo.CodeInvalidTopicSize, schema.OperationUpdateTopic, limit(100e6))
	r.raiseToLevel5()
	wantAdmit(t, r.m.View(), galgo.CodeInvalidTopicSize, schema.OperationUpdateTopic, limit(100))
	r.must(schema.OperationUpdateTopic, limit(100e6))
	topic, _ := restored(t, r.m).View().Topic(stream, name)
	if o, err := topic.Options.Update(nil); err != nil || o.Info(schema.TopicInfo{PartitionsCount: 2}).MaxTopicSize != 100e6 { // as a change of Kafka's configs does
		t.Errorf("the limit is %d, %v", o.Info(schema.TopicInfo{PartitionsCount: 2}).MaxTopicSize, err)
	}
}

func TestOnlyTopicsOfLevel5EndTheHoldOfAnIdleGroup(t *testing.T) {
	r := clusterRig(t)
	r.raiseToLevel5()
	r.createTopic(0, "new", 0)
	v := restored(t, r.m).View()
	for name, want := range map[string]bool{"old": true, "new": false} {
		topic, _ := v.Topic(galgo.NamedID("s"), galgo.NamedID(name))
		g := &ConsumerGroup{Stream: topic.Stream, Topic: topic.ID, Subscription: &Subscription{Origin: OriginAdopted}}
		if got := v.HoldsMessages(g, OffsetsRetention); got != want {
			t.Errorf("an idle group of the %s topic holds messages: %t", name, got)
		}
	}
}
