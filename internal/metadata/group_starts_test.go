package metadata

import (
	"bytes"
	"testing"

	"galgo/internal/metadata/schema"
)

func TestAGroupKeepsItsStartsUntilItIsDeleted(t *testing.T) {
	create := schema.CreateGroupRequest{Stream: id(0), Topic: id(0), Name: "g2"}.Append(nil)
	first := func(*Partition) uint64 { return 30 }
	r := coordinatedRig(t).raiseTo(schema.Level6)
	if !bytes.Equal(r.m.View().CreateGroupWithStarts(create, first), create) {
		t.Fatal("the previous release would get starts")
	}
	root := clientID(8)
	r.raiseTo(schema.Level7).login(root, RootUser)
	r.apply(Input{Operation: schema.OperationCreateConsumerGroup, Client: root, Session: r.sessions[root].epoch, Request: r.sessions[root].next, Body: r.m.View().CreateGroupWithStarts(create, first)})
	topic := r.topic(id(0), id(0))
	g, _ := r.m.View().ConsumerGroup(topic, name("g2"))
	p, _ := r.m.View().Partition(topic, 0)
	want := func(step string, of *Partition, offset uint64, isKept bool) {
		t.Helper()
		r.m = restored(t, r.m)
		got, kept := r.m.View().StartOf(g, of)
		if got.Offset != offset || kept != isKept {
			t.Errorf("%s: the start is %d, %t; want %d, %t", step, got.Offset, kept, offset, isKept)
		}
	}
	move := func(incarnation, offset uint64) {
		r.apply(Input{Operation: schema.OperationMoveGroupStart, Body: StartChange{p.Group, g.ID, Start{incarnation, offset}}.Encode()})
	}
	want("created", p, 30, true)
	purged := *p
	purged.PurgeGeneration++
	want("after a purge", &purged, 30, true)
	move(purged.Incarnation(), 40)
	want("moved in another incarnation", p, 30, true)
	move(p.Incarnation(), 50)
	want("moved", p, 50, true)
	move(p.Incarnation(), 0)
	want("moved to 0", p, 0, true)
	r.change(func(s *state) { s.groups.remove(g) })
	if r.m.s.groups.starts.bytes != 0 {
		t.Errorf("a deleted group leaves %d bytes of starts", r.m.s.groups.starts.bytes)
	}
}

func TestASeekToTheStartRenewsTheHoldOfAnOldGroup(t *testing.T) {
	r := coordinatedRig(t).raiseTo(schema.Level7)
	topic := r.topic(id(0), id(0))
	p, _ := r.m.View().Partition(topic, 0)
	r.apply(Input{Operation: schema.OperationMoveGroupStart, Body: StartChange{Partition: p.Group, Start: Start{Incarnation: p.Incarnation()}}.Encode()})
	g, _ := restored(t, r.m).View().ConsumerGroupAt(0, 0, 0)
	if g.BegunAt != r.now() {
		t.Errorf("the group has begun at %d, want %d", g.BegunAt, r.now())
	}
}
