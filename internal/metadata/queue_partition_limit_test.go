package metadata

import (
	"testing"

	"galgo"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

func TestQueuesCountInEachPartition(t *testing.T) {
	const partitionsMax = 8192 // which gives 2,048
	r := newQueueRig(t)
	r.createTopic(0, "wide", 600)
	wide, other := r.topic(id(0), id(3)), r.userWith("other", &galgo.Permissions{Global: galgo.GlobalPermissions{ManageStreams: true}})
	create := func(u *User, name string) {
		r.alterQueue(galgo.CodeOK, u, queues.Create, wide.ID, name, queues.Patch{})
	}
	hasRoom := func(u *User, in *Topic) bool {
		return r.m.View().CheckQueuePartitions(u.Actor(), in, partitionsMax) == nil
	}
	admits := func(op schema.Operation, body []byte) bool {
		_, ok := r.m.View().AdmitPartitions(op, body, partitionsMax)
		return ok
	}
	create(r.admin, "a")
	create(r.admin, "b")
	if hasRoom(r.admin, wide) || !hasRoom(other, r.topic(id(0), id(0))) {
		t.Error("a user must leave room for the others")
	}
	create(other, "c")
	for added, want := range map[uint32]bool{82: true, 83: false} {
		if admits(schema.OperationCreatePartitionsWithAssignments, partitionsBody(id(0), id(wide.ID), added)) != want {
			t.Errorf("%d more partitions for three queues: want %v", added, want)
		}
	}
	for name, want := range map[string]bool{"c": true, "d": false} { // The first is refused as existing.
		c := queues.Change{Action: queues.Create, Topic: wide.ID, TopicCreatedAt: wide.CreatedAt, Definition: queues.Definition{Name: name}}
		if admits(schema.OperationAlterQueue, c.Append(nil)) != want {
			t.Errorf("queue %s: want %v", name, want)
		}
	}
}
