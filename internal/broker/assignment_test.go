package broker_test

import (
	"slices"
	"testing"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata/schema"
)

// A member learns which partitions it may poll, and everybody else why there are none.
func TestShare(t *testing.T) {
	r := newRig(t)
	r.node.AddUser(t, "ann", "secret", true, nil)
	r.makeTopic(3)
	member := r.signedIn(r.conn, galgo.ClientID{1})
	join := broker.ChangeOf(schema.OperationJoinConsumerGroup, schema.GroupRequest{Stream: stream, Topic: topic, Group: group})
	if code := codeOf(t, r.conn.Change(t.Context(), member, broker.RequestID{Number: 1}, join)); code != galgo.CodeOK {
		t.Fatal(code)
	}
	got, code := r.conn.Consumer().Assignment(member.Caller(0), stream, topic, group)
	slices.Sort(got.Partitions)
	if code != galgo.CodeOK || got.Group != (groups.ID{}) || !slices.Equal(got.Partitions, []uint32{0, 1, 2}) {
		t.Errorf("the only member has %+v, %v", got, code)
	}
	other := &broker.Session{Client: galgo.ClientID{2}, Epoch: member.Epoch, Actor: member.Actor}
	ann, _ := r.node.View().User(galgo.NamedID("ann"))
	stranger := &broker.Session{Client: other.Client, Epoch: member.Epoch, Actor: ann.Actor()}
	refusal := galgo.NamedID("no")
	for name, tc := range map[string]struct {
		by                   *broker.Session
		stream, topic, group galgo.Identifier
		want                 galgo.Code
	}{
		"no stream":  {member, refusal, topic, group, galgo.CodeStreamIDNotFound},
		"no topic":   {member, stream, refusal, group, galgo.CodeTopicIDNotFound},
		"no group":   {member, stream, topic, refusal, galgo.CodeConsumerGroupNameNotFound},
		"no member":  {other, stream, topic, group, galgo.CodeConsumerGroupMemberNotFound},
		"no right":   {stranger, stream, topic, group, galgo.CodeUnauthorized},
		"by numbers": {member, galgo.NumericID(0), galgo.NumericID(0), galgo.NumericID(0), galgo.CodeOK},
	} {
		if _, code := r.conn.Consumer().Assignment(tc.by.Caller(0), tc.stream, tc.topic, tc.group); code != tc.want {
			t.Errorf("%s: %v, want %v", name, code, tc.want)
		}
	}
	r.node.Stale.Store(true)
	for name, tc := range map[string]struct {
		by     *broker.Session
		stream galgo.Identifier
	}{"no stream": {member, refusal}, "no member": {other, stream}} {
		if _, code := r.conn.Consumer().Assignment(tc.by.Caller(0), tc.stream, topic, group); code != galgo.CodeTransientNotAccepted {
			t.Errorf("%s: a node that may know too little says %v", name, code)
		}
	}
}
