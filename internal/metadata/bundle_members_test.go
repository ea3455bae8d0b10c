package metadata

import (
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

func memberPart(op schema.Operation, group uint32) schema.Part {
	return schema.Part{Operation: op, Body: groupBody(group)}
}

func TestJoinsShareABundleOnlyWithLeavesAndFromLevel7(t *testing.T) {
	r := groupsRig(t, 1, 1).raiseTo(schema.Level6)
	join := memberPart(schema.OperationJoinConsumerGroup, 0)
	admits := func(parts ...schema.Part) bool {
		_, _, err := Admit(r.m.View(), schema.OperationBundle, schema.Bundle(parts).Append(nil))
		return err == nil
	}
	if admits(join) {
		t.Error("the previous release would get a join in a bundle")
	}
	r.raiseTo(schema.Level7)
	if !admits(join, memberPart(schema.OperationLeaveConsumerGroup, 0)) || admits(join, streamPart("x")) || admits(streamPart("x"), join) {
		t.Error("joins and leaves must share a bundle with each other, and with nothing else")
	}
}

func TestAClientJoinsAnyNumberOfGroupsInBundles(t *testing.T) {
	r := groupsRig(t, 1, 1).raiseTo(schema.Level7)
	r.login(clientID(1), RootUser)
	var joins []schema.Part
	for n := range uint32(MembershipsMax + 1) {
		r.must(schema.OperationCreateConsumerGroup, createGroupBody(id(0), id(0), fmt.Sprint("g", n)))
		joins = append(joins, memberPart(schema.OperationJoinConsumerGroup, n))
	}
	for len(joins) > 0 {
		answers, _ := r.bundle(joins[:min(len(joins), schema.BundleMax)]...)
		joins = joins[len(answers):]
	}
	answers, _ := r.bundle(memberPart(schema.OperationJoinConsumerGroup, 9999), memberPart(schema.OperationJoinConsumerGroup, 0))
	if answers[0].Code == galgo.CodeOK || answers[1].Code != galgo.CodeOK {
		t.Errorf("a missing group, and one that is joined again: %+v", answers)
	}
	n := restored(t, r.m).s.groups.membershipCount(clientID(1))
	if n != MembershipsMax+1 {
		t.Errorf("it is a member of %d groups", n)
	}
}

func TestAGroupFromABundleHasStarts(t *testing.T) {
	r := groupsRig(t, 1, 1).raiseTo(schema.Level7)
	r.login(clientID(1), RootUser)
	create := part(schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: id(0), Topic: id(0), Name: "g2"})
	op, body, err := Admit(r.m.View(), schema.OperationBundle, schema.Bundle{streamPart("x"), create}.Append(nil))
	if err != nil {
		t.Fatal(err)
	}
	s := r.sessions[clientID(1)]
	r.apply(Input{Operation: op, Client: clientID(1), Session: s.epoch, Request: s.next, Body: r.m.View().BundleWithStarts(body, func(*Partition) uint64 { return 30 })})
	topic := r.topic(id(0), id(0))
	g, _ := r.m.View().ConsumerGroup(topic, name("g2"))
	p, _ := r.m.View().Partition(topic, 0)
	start, isKept := r.m.View().StartOf(g, p)
	if start.Offset != 30 || !isKept {
		t.Errorf("the start is %d, %t", start.Offset, isKept)
	}
}

func TestABundleEndsBeforeAGroupWhoseTopicMayBeAnother(t *testing.T) {
	r := groupsRig(t, 1, 1).raiseTo(schema.Level7)
	rename := part(schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: id(0), Topic: id(0), Name: "u"})
	create := part(schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: id(0), Topic: name("t"), Name: "g2"})
	_, body, err := Admit(r.m.View(), schema.OperationBundle, schema.Bundle{rename, create}.Append(nil))
	parts, _ := decodeLoggedBundle(r.m.View().BundleWithStarts(body, func(*Partition) uint64 { return 30 }))
	if err != nil || len(parts) != 1 {
		t.Errorf("%d parts are left: %v", len(parts), err)
	}
}
