package groups

import (
	"slices"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

type session struct {
	id             galgo.ClientID
	epoch, request uint64
}

// A tick looks at a bounded number of partitions that may be handed over, and the next tick
// continues from there. So no consumer group waits for ever behind a large one.
func TestHandOversHaveTheirTurn(t *testing.T) {
	const groups, partitions = 12, 1000 // half of the partitions are to move
	m, op := metadata.New(), uint64(0)
	apply := func(in metadata.Input) {
		t.Helper()
		op++
		in.Op, in.Timestamp = op, op
		if out := m.Apply(in); out.Verdict.Kind != metadata.VerdictNew {
			t.Fatalf("op %d: %v", op, out.Verdict.Kind)
		}
	}
	body, err := metadata.Bootstrap{Username: "root", PasswordHash: "x", Settings: metadata.Settings{ClientsMax: 64}}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	apply(metadata.Input{Operation: schema.OperationBootstrap, Body: body})
	clients := []*session{{id: galgo.ClientID{1}}, {id: galgo.ClientID{2}}}
	for _, c := range clients {
		apply(metadata.Input{Operation: schema.OperationRegister, Client: c.id, Body: metadata.Credential{Kind: metadata.CredentialPassword, Op: 1}.Append(nil)})
		c.epoch = op
	}
	call := func(c *session, kind schema.Operation, b schema.Body) {
		t.Helper()
		kind, body, err := metadata.Admit(m.View(), kind, b.Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		c.request++ // in a join every partition may count as busy
		apply(metadata.Input{Operation: kind, Client: c.id, Session: c.epoch, Request: c.request, Body: body})
	}
	call(clients[0], schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"})
	call(clients[0], schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Name: "t", Partitions: partitions})
	for n := range uint32(groups) {
		call(clients[0], schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t"), Name: string(rune('a' + n))})
		for _, c := range clients {
			call(c, schema.OperationJoinConsumerGroup, schema.GroupRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t"), Group: galgo.NumericID(n)})
		}
	}
	members := NewMembers(metadata.Home{}, 0)
	seen := map[uint32]bool{}
	for tick := 1; len(seen) < groups; tick++ {
		list := members.HandOvers(m.View(), op)
		total := 0
		for _, c := range list {
			seen[c.Group] = true
			total += len(c.HandOvers)
		}
		if total == 0 || total >= handOverScanMax+partitions || tick > 2*groups {
			t.Fatalf("tick %d hands over %d partitions of %d groups; %d groups had their turn", tick, total, len(list), len(seen))
		}
	}
	again := members.HandOvers(m.View(), op)
	if len(again) == 0 || again[0].Group != 0 {
		t.Errorf("the turn does not come round: %d groups", len(again))
	}
}

// Polls that wait for a join run before the joins that come after them.
func TestPollsAndJoinsTakeTurns(t *testing.T) {
	d := newDeliveries()
	var order []string
	note := func(what string) func() { return func() { order = append(order, what) } }
	first, ok := d.hold(ID{}, note("first"))
	second, ok2 := d.hold(ID{}, note("second"))
	if !ok || !ok2 {
		t.Fatal("a join waits for nothing")
	}
	if d.begin(ID{}, partitionKey{}, galgo.ClientID{1}, note("poll")) != nil {
		t.Error("a poll begins while a join is being decided")
	}
	if _, ok := d.hold(ID{}, note("third")); ok {
		t.Error("a join goes before a poll that waits")
	}
	first()
	if len(order) != 0 {
		t.Errorf("%v go on while a join is being decided", order)
	}
	second()
	if !slices.Equal(order, []string{"poll", "third"}) {
		t.Errorf("%v go on, want the poll, then the third join", order)
	}
}

// The client's node may have checked a write with metadata that lacks the client's next login.
func TestPrimaryFencesTheWritesOfAnEarlierLogin(t *testing.T) {
	m, id := metadata.New(), galgo.ClientID{1}
	root, err := metadata.Bootstrap{Username: "root", PasswordHash: "x", Settings: metadata.Settings{ClientsMax: 64}}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	m.Apply(metadata.Input{Op: 1, Timestamp: 1, Operation: schema.OperationBootstrap, Body: root})
	password := metadata.Credential{Kind: metadata.CredentialPassword, Op: 1}.Append(nil)
	for _, op := range []uint64{2, 3} {
		m.Apply(metadata.Input{Op: op, Timestamp: op, Operation: schema.OperationRegister, Client: id, Body: password})
	}
	members := NewMembers(metadata.Home{}, 0)
	members.Attach(m.View, nil, nil)
	for name, c := range map[string]struct {
		partition.WriteHeader
		monotone, fenced bool
	}{
		"latest login":  {partition.WriteHeader{Client: id, Seen: 3}, false, false},
		"earlier login": {partition.WriteHeader{Client: id, Seen: 2}, false, true},
		"logged out":    {partition.WriteHeader{Client: galgo.ClientID{2}, Seen: 2}, false, true},
		"auto-commit":   {partition.WriteHeader{Client: id, Seen: 2}, true, false},
		"sessionless":   {partition.WriteHeader{Client: partition.NewProducer(partition.SessionlessProducer, nil).ID, Seen: 2}, false, false},
	} {
		bodies := []partition.WriteBody{partition.StoreOffset{Kind: galgo.ConsumerSingle, Monotone: c.monotone}}
		if !c.monotone {
			bodies = append(bodies, partition.DeleteOffset{Kind: galgo.ConsumerSingle})
		}
		for _, body := range bodies {
			check := members.OwnerCheck(c.WriteHeader, body)
			if fenced := check != nil && check() == galgo.CodeStaleClient; fenced != c.fenced {
				t.Errorf("%s, %T: fenced is %v", name, body, fenced)
			}
		}
	}
}
