package iggy

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// makeGroup makes a topic of so many partitions with the consumer group g.
func (p *classicPeer) makeGroup(partitions uint32) {
	p.t.Helper()
	p.makeTopic(partitions)
	p.must(wire.CommandCreateConsumerGroup, codec.AppendBytes8(idents("s", "t"), "g"))
}

func (p *classicPeer) join() {
	p.t.Helper()
	p.must(wire.CommandJoinConsumerGroup, idents("s", "t", "g"))
}

// turn is a poll of g that names no partition, and commits.
func (p *classicPeer) turn() string {
	p.t.Helper()
	a := p.poll(groupG, broker.Chosen{}, galgo.FromNext(), 10, true)
	return fmt.Sprint(a.PartitionID, " ", a.payloads())
}

// turns are the responses to so many polls, sorted.
func (p *classicPeer) turns(n int) (all []string) {
	p.t.Helper()
	for range n {
		all = append(all, p.turn())
	}
	slices.Sort(all)
	return all
}

// A member's partitions are polled round-robin, including empty ones. When one member leaves, the
// other gets all.
func TestClassicMembersShareATopic(t *testing.T) {
	r := newRig(t)
	a, b := r.classicSignedIn(), r.classicSignedIn()
	a.makeGroup(4)
	for i := range uint32(3) {
		a.send(galgo.ToPartition(i), fmt.Sprint("m", i))
	}
	a.join()
	a.join() // again changes nothing
	if got, want := a.turns(4), []string{"0 m0", "1 m1", "2 m2", "3 "}; !slices.Equal(got, want) {
		t.Errorf("the only member polls %q, want %q", got, want)
	}
	if got, want := a.turns(4), []string{"0 ", "1 ", "2 ", "3 "}; !slices.Equal(got, want) {
		t.Errorf("behind what was committed it polls %q, want %q", got, want)
	}
	b.join()
	if got := b.turn(); got != "0 " {
		t.Errorf("a member that has nothing yet polls %q", got)
	}
	handOver(r)
	for i := range uint32(4) {
		a.send(galgo.ToPartition(i), fmt.Sprint("n", i))
	}
	mine, others := a.turns(4), b.turns(4)
	if got, want := slices.Sorted(slices.Values(slices.Concat(mine, others))), []string{"0 ", "0 n0", "1 ", "1 n1", "2 ", "2 n2", "3 ", "3 n3"}; !slices.Equal(got, want) ||
		mine[0][0] != mine[1][0] || mine[2][0] != mine[3][0] {
		t.Errorf("the members poll %q and %q, want two partitions each, twice", mine, others)
	}
	b.conn.Close()
	for { // another goroutine tells the node
		if len(groupOf(r).Members) == 1 {
			break
		}
		time.Sleep(time.Millisecond)
	}
	for i := range uint32(4) {
		a.send(galgo.ToPartition(i), fmt.Sprint("o", i))
	}
	if got, want := a.turns(4), []string{"0 o0", "1 o1", "2 o2", "3 o3"}; !slices.Equal(got, want) {
		t.Errorf("the member that is left polls %q, want %q", got, want)
	}
	a.must(wire.CommandLeaveConsumerGroup, idents("s", "t", "g"))
	a.wantStatus(wire.CommandPollMessages, classicPoll(groupG, broker.Chosen{}, galgo.FromNext(), 1, false), galgo.CodeConsumerGroupMemberNotFound)
}

func groupOf(r *rig) *metadata.ConsumerGroup {
	g, _ := r.node.View().ConsumerGroupAt(0, 0, 0)
	return g
}

// handOver completes the pending partition moves, as a node does when their owners have committed.
func handOver(r *rig) {
	r.node.Between(func() {
		g := groupOf(r)
		c := metadata.Completion{Stream: g.Stream, Topic: g.Topic, Group: g.ID}
		for _, m := range g.Members {
			for _, v := range m.Revoked {
				c.HandOvers = append(c.HandOvers, metadata.HandOver{Client: m.Client, Partition: v.Partition, Since: v.Since})
			}
		}
		r.node.Apply(metadata.Input{Operation: schema.OperationCompleteGroupRevocation, Body: c.Encode()})
	})
}

// Another member's partition looks empty, and its offsets cannot be written. An offset request
// without a partition means the one polled last.
func TestClassicMembersAndOffsets(t *testing.T) {
	r := newRig(t)
	a, b := r.classicSignedIn(), r.classicSignedIn()
	a.makeGroup(2)
	a.send(galgo.ToPartition(0), "x")
	a.send(galgo.ToPartition(1), "y")
	a.join()
	b.join()
	handOver(r)
	mine := uint32(0)
	if !groupOf(r).Owns(groupOf(r).Members[0].Client, 0) {
		mine = 1
	}
	store := func(partition broker.Chosen) []byte {
		return le.AppendUint64(codec.AppendOptionalPartition(append(codec.AppendConsumer(nil, groupG), idents("s", "t")...), partition), 0)
	}
	if got := a.poll(groupG, codec.Partition(1-mine), galgo.FromFirst(), 1, false); got.PollPrefix != (wire.PollPrefix{}) {
		t.Errorf("the partition of the other member is answered by %+v, want zeros", got)
	}
	a.wantStatus(wire.CommandStoreConsumerOffset, store(codec.Partition(1-mine)), galgo.CodeNotResolvedConsumer)
	a.poll(groupG, broker.Chosen{}, galgo.FromNext(), 1, false)
	a.must(wire.CommandStoreConsumerOffset, store(broker.Chosen{}))
	if got := a.poll(groupG, codec.Partition(mine), galgo.FromNext(), 1, false); got.PartitionID != mine || got.Count != 0 {
		t.Errorf("behind the stored offset there is %+v", got)
	}
	b.must(wire.CommandStoreConsumerOffset, store(broker.Chosen{})) // it has polled nothing: its first partition
	get := codec.AppendOptionalPartition(append(codec.AppendConsumer(nil, groupG), idents("s", "t")...), codec.Partition(1-mine))
	if got := r.classicSignedIn().must(wire.CommandGetConsumerOffset, get); len(got) != 20 {
		t.Errorf("the stored offset is answered to others by %x", got)
	}
}

// A second login on a connection replaces the first one, and keeps its groups.
func TestClassicSecondLogin(t *testing.T) {
	r := newRig(t)
	r.node.AddUser(t, "ann", "secret", true, &galgo.Permissions{Global: galgo.GlobalPermissions{PollMessages: true, ReadTopics: true}})
	r.node.AddUser(t, "bob", "secret", true, nil)
	p := r.classicSignedIn()
	p.makeGroup(1)
	p.send(galgo.ToPartition(0), "x")
	p.join()
	p.wantStatus(classic.CommandLogin, classicLogin("ann", "guess", ""), galgo.CodeInvalidCredentials)
	if got := p.turn(); got != "0 x" {
		t.Errorf("after a login that failed the member polls %q", got)
	}
	p.must(classic.CommandLogin, classicLogin("ann", "secret", ""))
	if got := p.turn(); got != "0 " {
		t.Errorf("after another login the connection polls %q", got)
	}
	if n := r.node.View().Counts().Clients; n != 1 {
		t.Errorf("%d sessions, want one", n)
	}
	p.must(classic.CommandLogin, classicLogin("bob", "secret", "")) // who may not see the group
	if n := len(groupOf(r).Members); n != 0 {
		t.Errorf("%d members, though the user has no right to be one", n)
	}
	p.alive()
}

// A member whose session has ended learns that from its next poll, rather than "not a member",
// because clients then sign in and join again.
func TestClassicMembersWhoseSessionHasEnded(t *testing.T) {
	for _, end := range []schema.Operation{schema.OperationDetach, schema.OperationLogout} {
		r := newRig(t)
		p := r.classicSignedIn()
		client := r.node.LastProposed().Client
		p.makeGroup(1)
		p.join()
		r.node.Between(func() {
			session, _ := r.node.View().Client(client)
			r.node.Apply(metadata.Input{Operation: end, Client: client, Session: session.Epoch})
		})
		p.wantStatus(wire.CommandPollMessages, classicPoll(groupG, broker.Chosen{}, galgo.FromNext(), 1, false), galgo.CodeStaleClient)
		p.wantClosed()
	}
}

// After a failed login, the next successful one rejoins the earlier groups.
func TestClassicLoginAfterOneThatWasNotAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		p := r.classicSignedIn()
		p.makeGroup(1)
		p.must(wire.CommandCreateConsumerGroup, codec.AppendBytes8(idents("s", "t"), "other"))
		p.join()
		r.node.Between(func() {
			r.node.OnMetadata = func(_ metadata.Request, done func(metadata.Response)) bool {
				done(metadata.Response{Outcome: metadata.OutcomeResult, Code: galgo.CodeTransientNotAccepted})
				return true
			}
		})
		if got, _ := p.ask(classic.CommandLogin, classicLogin("iggy", "iggy", "")); got != classic.StatusDisconnected {
			t.Errorf("status %d", got)
		}
		undisturbed(r)
		p.must(wire.CommandLeaveConsumerGroup, idents("s", "t", "g"))
		p.must(wire.CommandJoinConsumerGroup, idents("s", "t", "other"))
		p.must(classic.CommandLogin, classicLogin("iggy", "iggy", ""))
		other, _ := r.node.View().ConsumerGroupAt(0, 0, 1)
		if left, joined := len(groupOf(r).Members), len(other.Members); left != 0 || joined != 1 {
			t.Errorf("%d members of the group that was left, %d of the other one", left, joined)
		}
	})
}
