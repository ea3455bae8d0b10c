package engine

import (
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr/membership"
)

// The offsets of a consumer group outlive its members and a restart, and end with the group.
func TestGroupOffsetsOutliveMembersNotTheGroup(t *testing.T) {
	d := healthy()
	g := openGrouped(t, d, 3)
	sendBoth(g)
	g.join(0)
	g.join(1)
	g.commit(0, 0, 1)
	g.commit(1, 1, 0)
	g.must(0, schema.OperationLeaveConsumerGroup, namedGroup())
	g.run(func(done func()) {
		g.engine.Metadata(metadata.Request{Operation: schema.OperationDetach, Client: g.members[1].id, Session: g.members[1].epoch}, func(metadata.Response) { done() })
	})
	w, err := open(t, d.Kill(), worldConfig(), 2, 2_000_000)
	if err != nil {
		t.Fatal(err)
	}
	g.world = w
	g.join(2)
	for p, want := range []int{1, 2} {
		if got, code := g.pollAs(2, uint32(p)); len(got) != want || code != galgo.CodeOK {
			t.Errorf("partition %d: polled %d messages (%v), want those behind the committed offset, %d", p, len(got), code, want)
		}
	}
	g.must(2, schema.OperationDeleteConsumerGroup, namedGroup())
	c := &scriptClient{admin: g.members[2]}
	if !creatingGroup(w, c) {
		t.Fatal("no group")
	}
	for p := range uint32(2) {
		for key := range uint32(2) {
			if offset, ok := g.offsetOf(g.group("s", "t", p), galgo.ConsumerGroup, key); ok {
				t.Errorf("partition %d: offset %d of group %d is still there", p, offset, key)
			}
		}
	}
}

// An offset is being stored while its consumer group is deleted. Nothing of it is left.
func TestStoreMeetsTheDeletionOfItsGroup(t *testing.T) {
	g := openGrouped(t, healthy(), 1)
	sendBoth(g)
	g.join(0)
	group := g.group("s", "t", 0)
	answered := 0
	for range 3 {
		g.engine.Write(partition.WriteHeader{Group: group, Member: g.members[0].id}, partition.StoreOffset{Kind: galgo.ConsumerGroup, Offset: 1}, func(partition.OffsetReply) { answered++ })
	}
	g.members[0].request++
	g.engine.Metadata(metadata.Request{
		Operation: schema.OperationDeleteConsumerGroup, Client: g.members[0].id, Session: g.members[0].epoch, Request: g.members[0].request, Body: namedGroup(),
	}, func(metadata.Response) { answered++ })
	g.metadataAlone() // the group is deleted while the stores wait for the loop of the partition
	if _, ok := g.engine.View().ConsumerGroupAt(0, 0, 0); ok {
		t.Fatal("the group is still there")
	}
	g.settle()
	if _, ok := g.offsetOf(group, galgo.ConsumerGroup, 0); ok || answered != 4 {
		t.Errorf("the offset is there: %t, %d answers, want 4", ok, answered)
	}
}

// A primary that had not heard of the deletion of a consumer group let an offset or a claim of it
// into the log. It is removed again.
func TestOffsetOfADeletedGroupIsSwept(t *testing.T) {
	g := openGrouped(t, healthy(), 1)
	sendBoth(g)
	g.must(0, schema.OperationDeleteConsumerGroup, namedGroup())
	group := g.group("s", "t", 0)
	g.unfenced(group, 0, 1)
	g.settle()
	if _, ok := g.offsetOf(group, galgo.ConsumerGroup, 0); ok {
		t.Error("the offset of a deleted group is still there")
	}
	for key, want := range []uint64{2, 1} { // a claim, and for the deleted group its removal too
		before := g.committed(group)
		g.run(func(done func()) {
			g.loops[1].Post(func() {
				g.engine.data[0].Fence(partition.WriteHeader{Group: group}, partition.Fence{Key: uint32(key), OwnerEpoch: 3}, nil, func(partition.OffsetReply) { done() })
			})
		})
		g.settle()
		if got := g.committed(group) - before; got != want {
			t.Errorf("a claim of consumer group %d is %d operations, want %d", key, got, want)
		}
	}
	g.unfenced(group, 7, 1) // a group that this node does not know yet
	g.settle()
	if _, ok := g.offsetOf(group, galgo.ConsumerGroup, 7); !ok {
		t.Error("the offset of a group that is to come is gone")
	}
}

// committed is the last committed op of a consensus group.
func (g *grouped) committed(group uint64) (op uint64) {
	g.engine.Groups(func(_ membership.NodeID, all []backend.GroupStatus) {
		for _, s := range all {
			if s.Group == group {
				op = s.CommitMin
			}
		}
	})
	g.settle()
	return op
}

// unfenced stores an offset of a consumer group without checking who owns the partition.
func (g *grouped) unfenced(group uint64, key uint32, offset uint64) {
	g.t.Helper()
	code := galgo.CodeError
	g.run(func(done func()) {
		g.loops[1].Post(func() {
			g.engine.data[0].StoreOffset(partition.WriteHeader{Group: group}, partition.StoreOffset{Kind: galgo.ConsumerGroup, Key: key, Offset: offset}, nil,
				func(r partition.OffsetReply) { code = r.Code; done() })
		})
	})
	if code != galgo.CodeOK {
		g.t.Fatalf("store: %v", code)
	}
}

// The deletion of a consumer group was committed in the metadata when the node was killed, and had
// not reached the partitions. The next start removes the offsets of the group.
func TestGroupOffsetsGoAtStartWhereACrashCameBetween(t *testing.T) {
	d := healthy()
	g := openGrouped(t, d, 1)
	sendBoth(g)
	g.join(0)
	g.commit(0, 0, 1)
	g.members[0].request++
	g.engine.Metadata(metadata.Request{
		Operation: schema.OperationDeleteConsumerGroup, Client: g.members[0].id, Session: g.members[0].epoch, Request: g.members[0].request, Body: namedGroup(),
	}, func(metadata.Response) { t.Error("answered although the partition's loop stands still") })
	g.metadataAlone()
	group := g.group("s", "t", 0)
	w, err := open(t, d.Kill(), worldConfig(), 2, 2_000_000)
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := w.offsetOf(group, galgo.ConsumerGroup, 0); ok {
		t.Error("the offset is still there")
	}
}

// Deleting the offset of a consumer group commits nothing. Everything that was delivered counts as
// uncommitted, so the partition stays with its owner when another member joins.
func TestDeletedOffsetIsNoCommit(t *testing.T) {
	g := openGrouped(t, healthy(), 2)
	if !sending(1, "x")(g.world, nil) || !sending(0, "x")(g.world, nil) {
		t.Fatal("send")
	}
	g.join(0)
	g.commit(0, 1, 0)
	var plan partition.Plan
	req := g.request(0, 1, &plan)
	req.Strategy = galgo.FromOffset(0)
	g.begin(&req)
	g.engine.Polled(req, 0, true)
	code := galgo.CodeError
	g.engine.Write(partition.WriteHeader{Group: req.Group, Member: g.members[0].id}, partition.DeleteOffset{Kind: galgo.ConsumerGroup}, func(r partition.OffsetReply) { code = r.Code })
	g.settle()
	if code != galgo.CodeOK {
		t.Fatalf("delete: %v", code)
	}
	g.join(1)
	g.wantHas(1)
}

// A snapshot of the metadata brings an operation that a client waits for. The client is answered
// only when the partition groups match the snapshot.
func TestAnswersWaitForGroupsOfASnapshot(t *testing.T) {
	g := openGrouped(t, healthy(), 1)
	fit := false
	g.loops[0].Post(func() { g.engine.reconcileGroups(func() { fit = true }) })
	g.metadataAlone()
	if fit {
		t.Error("answered while the loop of the partitions stands still")
	}
	g.settle()
	if !fit {
		t.Error("never answered")
	}
}
