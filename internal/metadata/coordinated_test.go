package metadata

import (
	"bytes"
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// coordinatedRig has a topic with the partitions of the groups 1 and 2, and the consumer group "g".
func coordinatedRig(t testing.TB) *rig {
	r := newRig(t)
	r.createStream("s")
	r.createTopic(0, "t", 2)
	r.createGroup(0, 0, "g")
	return r
}

func (r *rig) wantApplied(want galgo.Code, op schema.Operation, body []byte) []byte {
	r.t.Helper()
	before := stateBytes(r.m)
	code, payload, _ := schema.SplitResult(r.apply(Input{Operation: op, Body: body}).Body)
	if code != want || code != galgo.CodeOK && !bytes.Equal(before, stateBytes(r.m)) {
		r.t.Fatalf("%v: %v, want %v, and no change by a refusal", op, code, want)
	}
	return payload
}

// write runs a write on the present version, unless it names one.
func (r *rig) write(want galgo.Code, w GroupWrite) []byte {
	r.t.Helper()
	if k, ok := r.m.View().CoordinatedGroup(w.Name); ok && w.After == 0 {
		w.After = k.Version
	}
	return r.wantApplied(want, schema.OperationGroupWrite, w.Encode())
}

func commitAt(next int64) []Commit {
	return []Commit{{Group: 1, CommittedOffset: schema.CommittedOffset{Next: next}}}
}

// firstCommitted returns the lowest offset above 0 that a group which holds messages has committed in the first partition.
func firstCommitted(v *View, now uint64) (least uint64) {
	p, ok := v.PartitionOf(1)
	if !ok {
		return 0
	}
	t, _ := v.TopicOf(p)
	for g := range v.ConsumerGroups(t) {
		if g.KeepsOffsets() && v.HoldsMessages(g, now) {
			o, _ := g.Subscription.Offset(p.ID)
			if o.Next > 0 && (least == 0 || uint64(o.Next) < least) {
				least = uint64(o.Next)
			}
		}
	}
	return least
}

func (r *rig) wantUnread(want uint64) {
	r.t.Helper()
	if got := firstCommitted(r.m.View(), r.now()); got != want {
		r.t.Fatalf("retention waits at %d, want %d", got, want)
	}
}

var goldenWrite = GroupWrite{
	Name: "g", Rebalance: &Rebalance{3, 1, schema.Actor{User: 4, Born: 5}, []byte("{}")},
	Subscribers: []TopicSubscribers{{1, []Subscriber{{"c", "a", []uint32{1}}}}},
	Adoptions:   []Adoption{{Topic: 1, Offsets: []schema.CommittedOffset{{Partition: 0, Next: 9, Epoch: NoEpoch, Text: ""}}}},
	Commits:     []Commit{{Group: 2, CommittedOffset: schema.CommittedOffset{Partition: 1, Next: 7, Epoch: 6, Text: "x"}}},
}

func TestGoldenCoordinatedGroups(t *testing.T) {
	r := coordinatedRig(t)
	r.op = 15
	n := len(r.m.View().EncodeState())
	r.write(galgo.CodeOK, goldenWrite)
	state := restored(t, r.m).View().EncodeState()
	commit := MemberCommit{1, 2, 3, 4, clientID(5), 6, true}
	for file, got := range map[string][]byte{"coordinated_groups.v2.hex": state[n:], "group_write.v1.hex": goldenWrite.Encode(), "member_commit.v1.hex": commit.Encode()} {
		if !bytes.Equal(got, golden(t, file)) {
			t.Errorf("%s: got %x", file, got)
		}
	}
	if state[0] != 2 || len(state) != r.m.s.size() {
		t.Errorf("version %d with %d bytes, want 2 with %d", state[0], len(state), r.m.s.size())
	}
	r.write(galgo.CodeOK, GroupWrite{Name: "g", Rebalance: &Rebalance{Generation: 4}})
	r.write(galgo.CodeOK, GroupWrite{Name: "g", Delete: true})
	if state = r.m.View().EncodeState(); state[0] != 1 || len(state) != r.m.s.size() {
		t.Errorf("without Kafka groups: version %d with %d bytes, want 1 with %d", state[0], len(state), r.m.s.size())
	}
}

func TestGroupWritesAreFenced(t *testing.T) {
	r := coordinatedRig(t)
	r.write(galgo.CodeOK, GroupWrite{Name: "k", Rebalance: &Rebalance{Generation: 5, Members: 1}})
	seen := r.op
	r.write(galgo.CodeOK, GroupWrite{Name: "k", Commits: commitAt(9)})
	r.write(GroupOutdated, GroupWrite{Name: "k", After: seen, Commits: commitAt(3)})
	r.write(GroupOutdated, GroupWrite{Name: "k", Rebalance: &Rebalance{Generation: 4}})
	r.write(GroupInUse, GroupWrite{Name: "k", Delete: true})
	r.wantUnread(9)
}

func TestAdoptionNeedsAQuietGroup(t *testing.T) {
	leave := schema.GroupRequest{Stream: id(0), Topic: id(0), Group: id(0)}.Append(nil)
	for name, tc := range map[string]struct {
		meanwhile func(*rig)
		want      CommitResult
	}{
		"nothing":       {func(*rig) {}, CommitDone},
		"a member":      {func(r *rig) { r.mustJoin(1) }, CommitGroupOccupied},
		"came and went": {func(r *rig) { r.mustJoin(1); r.must(schema.OperationLeaveConsumerGroup, leave) }, CommitNotAdopted},
		"a purge":       {func(r *rig) { r.must(schema.OperationPurgeTopic, deleteTopicBody(id(0), id(0))) }, CommitPartitionGone},
	} {
		r := coordinatedRig(t)
		tc.meanwhile(r)
		if got := CommitResult(r.write(galgo.CodeOK, goldenWrite)[0]); got != tc.want || r.group().KeepsOffsets() != (got == CommitDone) {
			t.Errorf("%s: outcome %d, want %d; the group has %+v", name, got, tc.want, r.group().Subscription)
		}
	}
}

func TestCoordinatedGroupTakesCommitsOfOwnersOnly(t *testing.T) {
	r := coordinatedRig(t)
	r.write(galgo.CodeOK, GroupWrite{Name: "g", Adoptions: goldenWrite.Adoptions})
	r.mustJoin(1)
	for _, step := range []struct {
		change func(*MemberCommit)
		code   galgo.Code
		next   uint64
	}{
		{func(c *MemberCommit) { c.Member = clientID(2) }, galgo.CodeResourceNotFound, 9},
		{func(c *MemberCommit) { c.Generation-- }, GroupOutdated, 9},
		{func(c *MemberCommit) { c.Purges++ }, galgo.CodeInvalidOffset, 9},
		{func(c *MemberCommit) { c.Monotone = true }, galgo.CodeOK, 9},
		{func(*MemberCommit) {}, galgo.CodeOK, 4},
	} {
		c := MemberCommit{Partition: 1, Generation: r.group().Generation, Member: clientID(1), Next: 4}
		step.change(&c)
		r.wantApplied(step.code, schema.OperationMemberCommit, c.Encode())
		r.wantUnread(step.next)
	}
}

func TestAbandonedGroupsAreEvictedOnlyWhenStateIsFull(t *testing.T) {
	for name, fill := range map[string]func(*state){
		"bytes": func(s *state) { s.users.records.Bytes += coordinatedStateMax - s.size() },
		"groups": func(s *state) {
			for i := cow.Count(&s.coordinated.records); i < coordinatedGroupsMaxLevel2; i++ {
				cow.Put(&s.coordinated.records, &CoordinatedGroup{Name: fmt.Sprint(i), Rebalance: Rebalance{Members: 1}})
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := coordinatedRig(t)
			r.write(galgo.CodeOK, GroupWrite{Name: "g", Adoptions: goldenWrite.Adoptions})
			r.write(galgo.CodeOK, GroupWrite{Name: "old", Commits: commitAt(2)})
			r.write(galgo.CodeOK, GroupWrite{Name: "bare"})
			r.wantUnread(2)
			r.op += OffsetsRetention / 1000
			r.write(galgo.CodeOK, GroupWrite{Name: "old", Rebalance: new(Rebalance)}) // is not about this topic
			r.wantUnread(9)
			r.write(galgo.CodeOK, GroupWrite{Name: "one", Commits: commitAt(20)})
			if all := r.m.s.coordinated; !hasGroup(&all, "old") || hasGroup(&all, "bare") {
				t.Fatal("while there is room, only groups without offsets are to go")
			}
			r.change(fill)
			r.write(galgo.CodeOK, GroupWrite{Name: "two", Commits: commitAt(20)})
			r.write(GroupStateFull, GroupWrite{Name: "six", Commits: commitAt(20)})
			r.write(galgo.CodeOK, GroupWrite{Name: "one", Rebalance: &Rebalance{CoordinatorState: make([]byte, 100)}, Commits: commitAt(21)})
			r.wantUnread(9)
		})
	}
}

// What is admitted can be applied, and leaves a state that a snapshot holds.
func FuzzGroupWrite(f *testing.F) {
	f.Add(goldenWrite.Encode(), (&GroupWrite{Name: "k", Commits: commitAt(1)}).Encode())
	f.Add(goldenWrite.Encode(), (&MemberCommit{Partition: 1}).Encode())
	f.Fuzz(func(t *testing.T, first, second []byte) {
		r := coordinatedRig(t)
		for _, body := range [][]byte{first, second} {
			for _, op := range []schema.Operation{schema.OperationGroupWrite, schema.OperationMemberCommit} {
				if AdmitGroupOperation(op, body) {
					r.apply(Input{Operation: op, Body: body})
				}
			}
		}
		if n := len(restored(t, r.m).View().EncodeState()); n != r.m.s.size() {
			t.Fatalf("the state has %d bytes, and counts %d", n, r.m.s.size())
		}
	})
}
