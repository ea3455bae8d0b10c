package metadata

import (
	"errors"
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// A topic has at most ConsumerGroupsAtOnceMax consumer groups. A deleted one makes room for another.
func TestConsumerGroupsOfATopicAreBounded(t *testing.T) {
	r := groupsRig(t, 1, 1)
	r.change(func(s *state) {
		full := *r.topic(id(0), id(0))
		full.ConsumerGroups = ConsumerGroupsAtOnceMax
		cow.Set(&s.catalog.topics, full.key(), &full)
	})
	r.wantCode(galgo.CodeInvalidOptionValue, schema.OperationCreateConsumerGroup, createGroupBody(id(0), id(0), "more"))
	r.must(schema.OperationDeleteConsumerGroup, groupBody(0))
	r.must(schema.OperationCreateConsumerGroup, createGroupBody(id(0), id(0), "more"))
}

// A client is a member of at most MembershipsMax consumer groups, in all topics together. A snapshot
// with more is refused.
func TestMembershipsOfAClientAreBounded(t *testing.T) {
	r := groupsRig(t, 1, 2)
	for n := range uint32(MembershipsMax) {
		r.must(schema.OperationCreateConsumerGroup, createGroupBody(id(0), id(0), fmt.Sprint("g", n)))
		if err := r.joinAs(clientID(1), n); err != nil {
			t.Fatalf("group %d: %v", n, err)
		}
	}
	err := r.joinAs(clientID(1), MembershipsMax)
	if code, _ := galgo.CodeOf(err); code != galgo.CodeInvalidOptionValue {
		t.Errorf("one more: %v, want %v", err, galgo.CodeInvalidOptionValue)
	}
	if err := r.joinAs(clientID(1), 0); err != nil {
		t.Errorf("joined again: %v", err)
	}
	if err := r.joinAs(clientID(2), MembershipsMax); err != nil {
		t.Errorf("another client: %v", err)
	}
	restored(t, r.m)
	r.must(schema.OperationLeaveConsumerGroup, groupBody(0))
	if err := r.joinAs(clientID(1), MembershipsMax); err != nil {
		t.Errorf("after it has left one: %v", err)
	}
	g, _ := cow.Get(r.m.s.groups.records, keyOfTopic(0, 0).group(0))
	more := g.copied()
	more.add(clientID(1))
	more.assignRoundRobin(1)
	r.m.s.groups.put(more)
	if _, err := Decode(r.m.View().EncodeState(), r.m.View().EncodeClients()); !errors.Is(err, stored.ErrCorrupt) {
		t.Errorf("a state with one more is read: %v", err)
	}
}

// New partitions take space in every consumer group with members, which can add up to more than
// growthMax. They are rejected before the state outgrows a checkpoint.
func TestPartitionsOfGroupsDoNotOutgrowACheckpoint(t *testing.T) {
	const partitions = 1000
	r := groupsRig(t, partitions, 1)
	for n := range uint32(growthMax/(4*partitions) + 2) {
		r.change(func(s *state) {
			g := &ConsumerGroup{ID: n}
			g.add(clientID(1))
			g.assignRoundRobin(partitions)
			s.groups.put(g)
		})
	}
	r.leaveSpace(growthMax + 1)
	r.wantCode(galgo.CodeTooManyPartitions, schema.OperationCreatePartitions, partitionsBody(id(0), id(0), partitions))
}

// leaveSpace pretends that the state is n bytes below its limit.
func (r *rig) leaveSpace(n int) {
	r.change(func(s *state) { s.users.records.Bytes += StateMax - n - s.size() })
}

func TestJoinDoesNotOutgrowACheckpoint(t *testing.T) {
	r := groupsRig(t, 1, 1)
	r.change(func(s *state) {
		topic := *r.topic(id(0), id(0))
		topic.Partitions = PartitionsMax
		cow.Set(&s.catalog.topics, topic.key(), &topic)
	})
	r.leaveSpace(growthMax + 1)
	err := r.joinAs(clientID(1), 0)
	if code, _ := galgo.CodeOf(err); code != galgo.CodeInvalidOptionValue {
		t.Errorf("%v, want %v", err, galgo.CodeInvalidOptionValue)
	}
	r.leaveSpace(8 << 20)
	r.mustJoin(1)
}

// The index of owners, which makes a poll's check O(1), agrees with the members.
func TestOwnersAreThoseOfTheMembers(t *testing.T) {
	r := groupsRig(t, 6, 3)
	r.mustJoin(1)
	r.mustJoin(2, 5)
	for _, m := range []*Machine{r.m, restored(t, r.m)} {
		g, _ := m.View().ConsumerGroupAt(0, 0, 0)
		for i := range g.Members {
			member := &g.Members[i]
			may := map[uint32]bool{}
			for _, p := range g.Assignment(member).Partitions {
				may[p] = true
			}
			owns := map[uint32]bool{}
			for _, p := range member.Partitions {
				owns[p] = true
			}
			for p := range uint32(8) {
				if g.Owns(member.Client, p) != owns[p] || g.MayPoll(member.Client, p) != may[p] {
					t.Errorf("member %d, partition %d: owns %t, may poll %t; want %t, %t", member.ID, p, g.Owns(member.Client, p), g.MayPoll(member.Client, p), owns[p], may[p])
				}
			}
		}
		if g.Owns(clientID(3), 0) || len(g.Members[0].Revoked) == 0 {
			t.Errorf("members %+v", g.Members)
		}
	}
}

// The client table may hold an owner epoch for each partition that a member owns.
func TestOwnerEpochsDoNotOutgrowACheckpoint(t *testing.T) {
	r := groupsRig(t, 2, 2)
	r.change(func(s *state) { s.level, s.groups.owned = schema.Level3, ownedMax-1 })
	err := r.joinAs(clientID(1), 0)
	if code, _ := galgo.CodeOf(err); code != galgo.CodeInvalidOptionValue {
		t.Errorf("%v, want %v", err, galgo.CodeInvalidOptionValue)
	}
	r.change(func(s *state) { s.groups.owned-- })
	r.mustJoin(1)
	r.mustJoin(2) // It only takes a partition over.
}
