package coordinator

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// rig is the host of a group. A topic is named by a letter, which is the first byte of its id.
type rig struct {
	*Group
	t          *testing.T
	now        time.Time
	ids        int
	partitions map[string]int32
	state      []byte
	stored     int32 // generation
	refusals   int
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, now: time.Unix(1e9, 0), partitions: map[string]int32{"a": 6, "b": 6}}
	r.failOver()
	return r
}

func (r *rig) store() {
	if r.Changed() {
		r.state, r.stored = r.Encode(), r.Generation
	}
}

func (r *rig) failOver() {
	r.Group = Restore(Env{
		InitialDelay: initialRebalanceDelay,
		Now:          func() time.Time { return r.now },
		NewID:        func() string { r.ids++; return fmt.Sprint(r.ids) },
		Topics: func(m *Member) map[TopicID]int32 {
			topics := map[TopicID]int32{}
			for _, name := range m.Topics {
				topics[TopicID{name[0]}] = r.partitions[name]
			}
			return topics
		},
		TopicID:   func(_ *Member, name string) (TopicID, bool) { return TopicID{name[0]}, true },
		TopicName: func(_ *Member, id TopicID) (string, bool) { return string(id[:1]), true },
		Refused:   func(string) { r.refusals++ },
	}, r.stored, r.state)
}

func (r *rig) pass(d time.Duration) { r.now = r.now.Add(d); r.Tick() }

func (r *rig) is(want string, got ...any) {
	r.t.Helper()
	if s := fmt.Sprintln(got...); s != want+"\n" {
		r.t.Fatalf("got %swant %s", s, want)
	}
}

func joinOf(id string, instance *string, protocols ...string) *kmsg.JoinGroupRequest {
	q := &kmsg.JoinGroupRequest{Version: 3, MemberID: id, InstanceID: instance, ProtocolType: "any", SessionTimeoutMillis: 10_000, RebalanceTimeoutMillis: 5000}
	for _, name := range protocols {
		q.Protocols = append(q.Protocols, kmsg.JoinGroupRequestProtocol{Name: name})
	}
	return q
}

// join returns where the answer will be.
func (r *rig) join(q *kmsg.JoinGroupRequest) *kmsg.JoinGroupResponse {
	a := new(kmsg.JoinGroupResponse)
	r.Join(Client{Name: "c"}, q, func(got *kmsg.JoinGroupResponse) { *a = *got })
	return a
}

// sync gives each member its id and the generation as its assignment.
func (r *rig) sync(m *kmsg.JoinGroupResponse) *kmsg.SyncGroupResponse {
	q, a := &kmsg.SyncGroupRequest{MemberID: m.MemberID, Generation: m.Generation}, new(kmsg.SyncGroupResponse)
	for _, to := range m.Members {
		q.GroupAssignment = append(q.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: to.MemberID, MemberAssignment: fmt.Appendf(nil, "%s@%d", to.MemberID, m.Generation)})
	}
	r.Sync(q, func(got *kmsg.SyncGroupResponse) { *a = *got })
	return a
}

func (r *rig) beat(m *kmsg.JoinGroupResponse) int16 {
	return Code(r.Heartbeat(&kmsg.HeartbeatRequest{MemberID: m.MemberID, Generation: m.Generation}))
}

func (r *rig) commit(id string, generation int32) int16 {
	return Code(r.MayCommit(&kmsg.OffsetCommitRequest{Version: 9, MemberID: id, Generation: generation}))
}

func TestRound(t *testing.T) {
	r := newRig(t)
	a, b, c := r.join(joinOf("", nil, "z", "x", "y")), r.join(joinOf("", nil, "y", "x")), r.join(joinOf("", nil, "y", "x"))
	r.pass(initialRebalanceDelay)
	r.is("1 y c-1 3 0", a.Generation, *b.Protocol, c.LeaderID, len(a.Members), len(b.Members))
	r.is("0 27", r.beat(b), r.commit(b.MemberID, 1))
	early := r.sync(b)
	r.sync(a)
	r.is("c-2@1 c-3@1", string(early.MemberAssignment), string(r.sync(c).MemberAssignment))
	r.is("1 0", r.join(joinOf(b.MemberID, nil, "y", "x")).Generation, r.beat(a))

	// Other protocols begin a round, as cooperative members need. Commits go on meanwhile.
	b = r.join(joinOf(b.MemberID, nil, "x"))
	r.is("27 0 27", r.beat(a), r.commit(a.MemberID, 1), r.sync(c).ErrorCode)
	c = r.join(joinOf(c.MemberID, nil, "y", "x"))
	r.pass(6 * time.Second)
	r.is("2 x c-2 25 22", c.Generation, *c.Protocol, b.LeaderID, r.beat(a), r.commit(c.MemberID, 1))

	// The leader does not assign.
	waiting := r.sync(c)
	r.pass(6 * time.Second)
	r.is("27 25", waiting.ErrorCode, r.beat(b))
	r.pass(6 * time.Second)
	r.is("Empty true 0", r.State, r.Idle(), r.commit("", -1))
}

func TestJoinsThatAreRefused(t *testing.T) {
	type join = kmsg.JoinGroupRequest
	for i, tc := range []struct {
		want   *kerr.Error
		change func(*join)
	}{
		{kerr.MemberIDRequired, func(q *join) { q.Version = 4 }},
		{kerr.UnknownMemberID, func(q *join) { q.MemberID = "nobody" }},
		{kerr.InvalidSessionTimeout, func(q *join) { q.SessionTimeoutMillis = 999 }},
		{kerr.InvalidSessionTimeout, func(q *join) { q.SessionTimeoutMillis = 1_800_001 }},
		{kerr.InconsistentGroupProtocol, func(q *join) { q.ProtocolType = "connect" }},
		{kerr.InconsistentGroupProtocol, func(q *join) { q.Protocols[0].Name = "y" }},
		{kerr.InconsistentGroupProtocol, func(q *join) { q.Protocols = nil }},
		{kerr.GroupMaxSizeReached, func(q *join) { q.Protocols[0].Metadata = make([]byte, bytesMax) }},
	} {
		r, q := newRig(t), joinOf("", nil, "x")
		r.join(q)
		tc.change(q)
		if got := r.join(q).ErrorCode; got != tc.want.Code || len(r.Members) != 1 {
			t.Errorf("case %d: code %d and %d members, want %v and 1", i, got, len(r.Members), tc.want)
		}
	}
}

func TestStaticMemberComesBackWithoutARound(t *testing.T) {
	r, q := newRig(t), joinOf("", new("i"), "x")
	first := r.join(q)
	r.pass(initialRebalanceDelay)
	r.sync(first)
	second := r.join(q)
	r.is("1 i-2 i-1 i-1@1", second.Generation, second.MemberID, second.LeaderID, string(r.sync(second).MemberAssignment))
	q.Version = 9
	third := r.join(q)
	r.is("1 i-3 true", third.Generation, third.LeaderID, third.SkipAssignment)
	r.is("25 82", r.beat(second), r.join(joinOf(second.MemberID, q.InstanceID, "x")).ErrorCode)

	other := r.join(joinOf("", nil, "x"))
	r.pass(6 * time.Second)
	r.is("2 2", other.Generation, len(other.Members))
	r.is("0 25", Code(r.Leave("", q.InstanceID)), Code(r.Leave("", q.InstanceID)))
}

func beatOf(id string, topics ...string) *kmsg.ConsumerGroupHeartbeatRequest {
	return &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, MemberID: id, RebalanceTimeoutMillis: 5000, SubscribedTopicNames: topics, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
}

func TestStaticConsumer(t *testing.T) {
	r, first, second := newRig(t), beatOf("1", "a"), beatOf("2", "a")
	first.InstanceID, second.InstanceID = new("i"), new("i")
	r.is("1 111 23", r.ConsumerHeartbeat(Client{}, first).MemberEpoch, r.ConsumerHeartbeat(Client{}, second).ErrorCode, r.join(joinOf("", nil, "x")).ErrorCode)
	first.MemberEpoch = 7
	r.is("110 113 0", r.ConsumerHeartbeat(Client{}, first).ErrorCode, r.commit("1", 7), r.commit("1", 1))
	first.MemberEpoch = epochStaticLeave
	r.ConsumerHeartbeat(Client{}, first)
	a := r.ConsumerHeartbeat(Client{}, second)
	r.is("1 [0 1 2 3 4 5] 82 25", a.MemberEpoch, a.Assignment.Topics[0].Partitions, r.ConsumerHeartbeat(Client{}, first).ErrorCode, r.commit("1", 1))

	// It is told to give three up, and does not.
	r.ConsumerHeartbeat(Client{}, beatOf("3", "a"))
	second.MemberEpoch, second.Topics = 1, nil
	r.is("3", len(r.ConsumerHeartbeat(Client{}, second).Assignment.Topics[0].Partitions))
	r.pass(6 * time.Second)
	r.is("25", r.commit("2", 1))
}

func TestAssignors(t *testing.T) {
	r := newRig(t)
	for n := range 12 {
		before := map[string]Assignment{}
		for _, m := range r.Members {
			before[m.ID] = m.Target
		}
		r.ConsumerHeartbeat(Client{}, beatOf(fmt.Sprint(n), "a", "b"))
		for _, m := range r.Members[:n] {
			if got := m.Target.without(before[m.ID]); len(got) > 0 {
				t.Fatalf("member %d has come, and member %s gets %v", n, m.ID, got)
			}
		}
	}
	r = newRig(t)
	for n := range 4 {
		q := beatOf(fmt.Sprint(n), "a", "b")
		q.ServerAssignor = new(rangeAssignor)
		r.ConsumerHeartbeat(Client{}, q)
	}
	for i, want := range []string{"[0 1] [0 1]", "[2] [2]", "[3 4] [3 4]", "[5] [5]"} {
		r.is(want, r.Members[i].Target[TopicID{'a'}], r.Members[i].Target[TopicID{'b'}])
	}
}

const goldenMemo = `{"state":"Stable","type":"consumer","protocol":"uniform","assigns":true}` +
	`[{"id":"m","instance":"i","client":"c","address":"h:1","user":1,"born":2,"session":3,"rebalance":4,` +
	`"protocols":[{"name":"x","metadata":"AQ=="}],"assignment":"Ag==","topics":["a"],"regex":"b","assignor":"range","rack":"r","epoch":5,"previous":4,` +
	`"reads":{"61000000000000000000000000000000":2},"target":{"61000000000000000000000000000000":[0]},` +
	`"assigned":{"61000000000000000000000000000000":[0]},"revoked":{"61000000000000000000000000000000":[1]}}]`

func TestGoldenMemo(t *testing.T) {
	r := newRig(t)
	r.state = []byte(goldenMemo)
	r.failOver()
	r.is(goldenMemo, string(r.Encode()))
	r.state = r.state[:100]
	r.failOver()
	r.is("Empty true", r.State, r.Changed())
}

func FuzzMemoAndConsumerBytes(f *testing.F) {
	f.Add([]byte(goldenMemo))
	f.Add((&kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "a", Partitions: []int32{1}}}}).AppendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		TopicsIn(b)
		PartitionsIn(b)
		subscriptionIn(b)
		r := newRig(t)
		r.state = b
		r.failOver()
		r.state = r.Encode()
		r.failOver()
		r.is(string(r.state), string(r.Encode()))
	})
}

// A host keeps running for a client that has got a member id and has not joined with it. The limit
// on such hosts relies on ForgetNewIDs to end that.
func TestForgettingNewIDsLeavesTheGroupIdle(t *testing.T) {
	r := newRig(t)
	q := joinOf("", nil, "range")
	q.Version = 4
	r.is("true false", r.join(q).ErrorCode == kerr.MemberIDRequired.Code, r.Idle())
	r.ForgetNewIDs()
	r.is("true", r.Idle())
}

const initialRebalanceDelay = 200 * time.Millisecond
