package engine

import (
	"slices"
	"testing"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// When another member joins, a partition moves at once if nothing of it was delivered, or all is
// committed. Otherwise it stays with its owner until that commits, or until its time is over.
// Meanwhile the owner may commit, and nobody may poll.
func TestPartitionsMoveWhenTheirOwnersAreDone(t *testing.T) {
	for name, tt := range map[string]struct {
		before, after func(*grouped)
		atOnce        bool
	}{
		"never polled":         {func(*grouped) {}, nil, true},
		"polled and empty":     {func(g *grouped) { g.commit(0, 1, 2); g.pollAs(0, 1) }, nil, true},
		"polled and committed": {func(g *grouped) { g.pollAs(0, 1); g.commit(0, 1, 2) }, nil, true},
		"commits later":        {func(g *grouped) { g.pollAs(0, 1) }, func(g *grouped) { g.commit(0, 1, 2); g.settle() }, false},
		"commits a part":       {func(g *grouped) { g.pollAs(0, 1); g.commit(0, 1, 0) }, func(g *grouped) { g.commit(0, 1, 2); g.settle() }, false},
		"never commits":        {func(g *grouped) { g.pollAs(0, 1) }, func(g *grouped) { g.pass(31 * time.Second) }, false},
		"the owner leaves":     {func(g *grouped) { g.pollAs(0, 1) }, func(g *grouped) { g.must(0, schema.OperationLeaveConsumerGroup, namedGroup()) }, false},
		"the partition is empty": {func(g *grouped) { g.pollAs(0, 1) }, func(g *grouped) {
			g.must(0, schema.OperationPurgeTopic, schema.TopicRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t")}.Append(nil))
			g.settle()
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			g := openGrouped(t, healthy(), 2)
			sendBoth(g)
			g.join(0)
			g.wantHas(0, 0, 1)
			tt.before(g)
			g.join(1)
			g.wantHas(0, 0)
			if tt.atOnce {
				g.wantHas(1, 1)
				return
			}
			g.wantHas(1)
			if _, code := g.pollAs(0, 1); code != galgo.CodeConsumerGroupPartitionNotOwned {
				t.Errorf("the owner polls what is on its way: %v", code)
			}
			if _, code := g.pollAs(1, 1); code != galgo.CodeConsumerGroupPartitionNotOwned {
				t.Errorf("the next owner polls before it has come: %v", code)
			}
			g.pass(20 * time.Second)
			g.wantHas(1)
			tt.after(g)
			if got := g.has(1); !slices.Contains(got, 1) {
				t.Errorf("the second member may poll %v, want 1 in it", got)
			}
		})
	}
}

// A poll that began before a join makes its partition busy. A poll that comes while a join is
// being decided waits for the decision.
func TestJoinAndPollsAtOnce(t *testing.T) {
	g := openGrouped(t, healthy(), 2)
	sendBoth(g)
	g.join(0)
	var before, meanwhile partition.Plan
	req := g.request(0, 1, &before)
	g.engine.Poll(req, func(r backend.PollReply) { req.Handle = r.Handle })
	g.settle()
	g.members[1].request++
	joined := false
	g.engine.Metadata(metadata.Request{
		Operation: schema.OperationJoinConsumerGroup, Client: g.members[1].id, Session: g.members[1].epoch, Request: g.members[1].request, Body: namedGroup(),
	}, func(metadata.Response) { joined = true })
	g.turn(0) // the join is in the log, and not yet decided
	answer := galgo.CodeError
	g.engine.Poll(g.request(0, 0, &meanwhile), func(r backend.PollReply) {
		if !joined {
			t.Error("a poll is answered while a join is being decided")
		}
		answer = r.Code
	})
	g.settle()
	if !joined || answer != galgo.CodeOK {
		t.Fatalf("joined %t, poll answers %v", joined, answer)
	}
	g.wantHas(0, 0)
	g.wantHas(1) // the poll of partition 1 is still under way
	if g.engine.Polled(req, 2, true) {
		t.Error("messages are given out of a partition that is on its way")
	}
	g.settle()
	g.wantHas(1, 1)
}

// A member that lost its partition can neither poll it nor commit. Offsets beyond the end are
// refused.
func TestFences(t *testing.T) {
	g := openGrouped(t, healthy(), 2)
	sendBoth(g)
	g.join(0)
	g.join(1)
	if _, code := g.pollAs(0, 1); code != galgo.CodeConsumerGroupPartitionNotOwned {
		t.Errorf("poll of another's partition: %v", code)
	}
	if code := g.commit(0, 1, 1); code != galgo.CodeResourceNotFound {
		t.Errorf("commit for another's partition: %v", code)
	}
	if code := g.commit(0, 0, 3); code != galgo.CodeInvalidOffset {
		t.Errorf("commit behind the end: %v", code)
	}
	if code := g.commit(0, 0, 1<<64-1); code != galgo.CodeInvalidOffset {
		t.Errorf("commit far behind the end: %v", code)
	}
	if code := g.commit(0, 0, 2); code != galgo.CodeOK {
		t.Errorf("commit: %v", code)
	}
}

// Polls wait only for the join of a client that may join and is not a member yet. Any other join
// changes nothing for them.
func TestWhoseJoinsHoldPolls(t *testing.T) {
	g := openGrouped(t, healthy(), 3)
	g.join(0)
	c := &scriptClient{admin: g.members[0]}
	if !c.call(g.world, schema.OperationCreateUser, metadata.NewUser{Username: "nobody", PasswordHash: "h", Active: true}.Append(nil)) {
		t.Fatal("no user")
	}
	u, _ := g.engine.View().User(galgo.NamedID("nobody"))
	r, _ := g.metadata(metadata.Request{Operation: schema.OperationRegister, Client: galgo.ClientID{90}, User: u.ID, Body: metadata.PasswordOf(u).Append(nil)})
	if r.Outcome != metadata.OutcomeReply {
		t.Fatalf("login: %+v", r)
	}
	g.members[2] = &session{id: galgo.ClientID{90}, epoch: r.Op}
	for member, holds := range map[int]bool{0: false, 1: true, 2: false} {
		s := g.members[member]
		s.request++
		g.engine.Metadata(metadata.Request{
			Operation: schema.OperationJoinConsumerGroup, Client: s.id, Session: s.epoch, Request: s.request, Body: namedGroup(),
		}, func(metadata.Response) {})
		g.turn(0)
		joins, _ := g.groups().Pending()
		if got := joins == 1; got != holds {
			t.Errorf("the join of client %d holds polls: %t, want %t", member, got, holds)
		}
		g.settle()
	}
}

// A client signs in anew, joins its group again and polls. A poll from its former membership ends
// late, and does not end the new one.
func TestLatePollOfAFormerMembership(t *testing.T) {
	g := openGrouped(t, healthy(), 2)
	sendBoth(g)
	g.join(0)
	former, others, present := g.request(0, 1, new(partition.Plan)), g.request(1, 1, new(partition.Plan)), g.request(0, 1, new(partition.Plan))
	g.begin(&former) // still reading from the disk
	id, number := g.members[0].id, g.members[0].request
	s, ok := g.login(id) // the client comes back on another connection
	if !ok {
		t.Fatal("no login")
	}
	s.request = number
	g.members[0] = s
	g.join(1)
	g.begin(&others)
	g.engine.Polled(others, 0, false)
	g.join(0)
	g.must(1, schema.OperationLeaveConsumerGroup, namedGroup())
	g.begin(&present)
	g.engine.Polled(former, 2, true)
	if !g.groups().IsBusy(former.Group, 0, id) {
		t.Error("the poll that is under way is not known any more")
	}
	g.engine.Polled(present, 0, false)
	if _, n := g.groups().Pending(); n != 0 {
		t.Errorf("%d deliveries are open", n)
	}
}

// Deliveries are forgotten when their consumer group or their partition is deleted.
func TestDeliveriesOfWhatIsGone(t *testing.T) {
	g := openGrouped(t, healthy(), 1)
	sendBoth(g)
	c := &scriptClient{admin: g.members[0]}
	give := func(key uint32) {
		g.t.Helper()
		g.join(0)
		for p := range uint32(2) {
			req := g.request(0, p, new(partition.Plan))
			req.Key = key
			g.begin(&req)
			g.engine.Polled(req, 2, true)
		}
		if _, n := g.groups().Pending(); n != 2 {
			t.Fatalf("deliveries of %d partitions are open, want 2", n)
		}
	}
	give(0)
	g.must(0, schema.OperationDeleteConsumerGroup, namedGroup())
	if _, n := g.groups().Pending(); n != 0 {
		t.Errorf("deliveries of %d partitions are kept of a group that is gone", n)
	}
	if !creatingGroup(g.world, c) {
		t.Fatal("no group")
	}
	give(1)
	g.must(0, schema.OperationDeleteTopic, schema.TopicRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t")}.Append(nil))
	if _, n := g.groups().Pending(); n != 0 {
		t.Errorf("deliveries of %d partitions are kept of a topic that is gone", n)
	}
}
