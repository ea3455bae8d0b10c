package iggy

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/protocol/iggy/wire"
)

// route asks where a poll with auto commit of the group goes.
func (p *peer) route() wire.Routing {
	p.t.Helper()
	routing, err := wire.DecodeRouting(p.mustRead(wire.CommandGetPollRouting, groupPoll(0, true)))
	if err != nil {
		p.t.Fatal(err)
	}
	return routing
}

func (p *peer) attach(s wire.SessionRef) galgo.Code {
	p.t.Helper()
	_, code := p.read(wire.CommandAttachSession, s.Append(nil))
	return code
}

// pollAttached polls partition 0 of the group over a connection that a session is attached to.
func (p *peer) pollAttached(commit bool) (got wire.PolledMessages, code galgo.Code) {
	p.t.Helper()
	body, code := p.read(wire.CommandPollOnPrimary, groupPoll(0, commit))
	if code != galgo.CodeOK {
		return got, code
	}
	got, err := wire.DecodePolledMessages(body)
	if err != nil {
		p.t.Fatal(err)
	}
	return got, code
}

// A member polls and commits over a second connection as it does over its own.
func TestMemberOverASecondConnection(t *testing.T) {
	r := newRig(t)
	own, second := r.signedIn(), r.signedIn()
	own.makeGroup(1)
	own.sendTo(0, "x", "y")
	own.join()
	claims := 0
	r.node.OnClaim = func(req partition.WriteHeader, _ partition.Fence, _ func(partition.OffsetReply)) bool {
		claims++ // on the node's goroutine, and read when it has answered
		return req.Member != own.client
	}

	routing := own.route()
	if want := (wire.SessionRef{Client: own.client, Session: own.session, Position: r.node.CommitOp()}); routing.Session != want {
		t.Fatalf("routing for %+v, want %+v", routing.Session, want)
	}
	if membership := r.node.Cluster(netip.Addr{}); routing.Node != nodeOf(&membership.Nodes[membership.Self]) {
		t.Errorf("routed to %+v, want this node", routing.Node)
	}
	if got, _ := second.pollAttached(true); got.PartitionID != wire.PollPartitionResync {
		t.Errorf("polled %+v before the session was attached", got)
	}
	if code := second.attach(routing.Session); code != galgo.CodeOK {
		t.Fatalf("attach: %v", code)
	}
	if got, code := second.pollAttached(true); code != galgo.CodeOK || !slices.Equal(payloads(got), []string{"x", "y"}) {
		t.Fatalf("polled %+v, %v", got, code)
	}
	stored := func() (offset uint64, any bool) {
		get, _, _ := offsetBodies(groupG, s0, t0, codec.Partition(0), 0)
		o, err := wire.DecodeConsumerOffset(own.mustRead(wire.CommandGetConsumerOffset, get))
		return o.StoredOffset, err == nil
	}
	if offset, any := stored(); !any || offset != 1 {
		t.Errorf("offset %d after the poll, %t", offset, any)
	}
	_, store, del := offsetBodies(groupG, s0, t0, codec.Partition(0), 0)
	second.must(wire.OperationStoreConsumerOffset, store)
	if offset, any := stored(); !any || offset != 0 {
		t.Errorf("offset %d after the store, %t", offset, any)
	}
	if code := second.attach(own.route().Session); code != galgo.CodeOK { // as after each change of the metadata
		t.Fatalf("attach again: %v", code)
	}
	if got, _ := second.pollAttached(true); !slices.Equal(payloads(got), []string{"y"}) {
		t.Errorf("polled %+v behind the offset", got)
	}
	if claims != 1 {
		t.Errorf("%d claims, want one for as long as the partition is the member's", claims)
	}
	second.must(wire.OperationDeleteConsumerOffset, del)
	if got := own.members(); len(got) != 1 {
		t.Errorf("members %+v: attaching made one", got)
	}
	// A poll that is not for the attached session goes by its own header.
	if got := second.poll(groupPoll(0, false)); got.PartitionID != wire.PollPartitionResync {
		t.Errorf("a plain poll is the attached session's: %+v", got)
	}
}

// A poll or write that would fail already fails in the routing request.
func TestRoutingOfWhatIsMissing(t *testing.T) {
	r := newRig(t)
	p := r.signedIn()
	p.makeGroup(1)
	poll := func(c galgo.Consumer, topic galgo.Identifier, partition uint32, commit bool) schema.Body {
		return wire.PollMessagesRequest{Consumer: c, Stream: s0, Topic: topic, Partition: codec.Partition(partition), Strategy: galgo.FromNext(), Count: 1, AutoCommit: commit}
	}
	offset := func(c galgo.Consumer, topic galgo.Identifier) schema.Body {
		return wire.GetOffsetRequest{Consumer: c, Stream: s0, Topic: topic, Partition: codec.Partition(0)}
	}
	none := galgo.NamedID("none")
	noGroup := galgo.Consumer{Kind: galgo.ConsumerGroup, ID: none}
	for _, c := range []struct {
		name    string
		command wire.Command
		body    schema.Body
		want    galgo.Code
	}{
		{"poll", wire.CommandGetPollRouting, poll(consumer7, t0, 0, true), galgo.CodeOK},
		{"poll without auto commit", wire.CommandGetPollRouting, poll(consumer7, t0, 0, false), galgo.CodeInvalidCommand},
		{"no body", wire.CommandGetPollRouting, raw(nil), galgo.CodeInvalidCommand},
		{"topic", wire.CommandGetPollRouting, poll(consumer7, none, 0, true), galgo.CodeTopicIDNotFound},
		{"partition", wire.CommandGetPollRouting, poll(consumer7, t0, 9, true), galgo.CodePartitionNotFound},
		{"group", wire.CommandGetPollRouting, poll(noGroup, t0, 0, true), galgo.CodeConsumerGroupPartitionNotOwned},
		{"offset", wire.CommandGetOffsetRouting, offset(consumer7, t0), galgo.CodeOK},
		{"no body of an offset", wire.CommandGetOffsetRouting, raw(nil), galgo.CodeInvalidCommand},
		{"topic of an offset", wire.CommandGetOffsetRouting, offset(consumer7, none), galgo.CodeResourceNotFound},
		{"group of an offset", wire.CommandGetOffsetRouting, offset(noGroup, t0), galgo.CodeConsumerGroupNameNotFound},
		{"half a session", wire.CommandAttachSession, raw(make([]byte, 31)), galgo.CodeInvalidCommand},
	} {
		if _, code := p.read(c.command, c.body.Append(nil)); code != c.want {
			t.Errorf("%s: %v, want %v", c.name, code, c.want)
		}
	}
	r.node.Stale.Store(true) // what is missing may be there
	if _, code := p.read(wire.CommandGetPollRouting, poll(consumer7, none, 0, true).Append(nil)); code != galgo.CodeTransientNotAccepted {
		t.Errorf("a node whose view is of the past: %v", code)
	}
}

// Only an existing session of the same user can be attached, and only while it lasts.
func TestSessionsThatCannotBeAttached(t *testing.T) {
	r := newRig(t)
	r.node.AddUser(t, "ann", "secret", true, nil)
	own, second, ann := r.signedIn(), r.signedIn(), r.connect()
	ann.login("ann", "secret")
	own.makeGroup(1)
	own.sendTo(0, "x")
	own.join()
	session := own.route().Session
	later, former, unknown := session, session, session
	later.Position += 1000
	former.Session--
	unknown.Client = clientID(4711)
	for name, c := range map[string]struct {
		by      *peer
		session wire.SessionRef
		want    galgo.Code
	}{
		"position that is not applied": {second, later, galgo.CodeTransientNotAccepted},
		"former session":               {second, former, galgo.CodeStaleClient},
		"unknown client":               {second, unknown, galgo.CodeStaleClient},
		"another user":                 {ann, session, galgo.CodeStaleClient},
	} {
		if code := c.by.attach(c.session); code != c.want {
			t.Errorf("%s: %v, want %v", name, code, c.want)
		}
	}
	if code := second.attach(session); code != galgo.CodeOK {
		t.Fatal(code)
	}
	own.ask(own.header(wire.OperationLogout), nil)
	if _, code := second.pollAttached(true); code != galgo.CodeTransientNotAccepted {
		t.Errorf("poll for a session that has ended: %v", code)
	}
	_, store, del := offsetBodies(groupG, s0, t0, codec.Partition(0), 0)
	second.wantStatus(second.ask(second.header(wire.OperationStoreConsumerOffset), store), galgo.CodeTransientNotAccepted)
	second.wantStatus(second.ask(second.header(wire.OperationDeleteConsumerOffset), del), galgo.CodeTransientNotAccepted)
	if code := second.attach(session); code != galgo.CodeStaleClient {
		t.Errorf("attach of a session that has ended: %v", code)
	}
}

// Polls over a second connection do not count as activity of the first.
func TestAttachedSessionFallsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const interval = 30 * time.Second
		r := patientRig(t, interval)
		defer r.stop()
		own, second := r.signedIn(), r.signedIn()
		own.makeGroup(1)
		own.join()
		if code := second.attach(own.route().Session); code != galgo.CodeOK {
			t.Fatal(code)
		}
		told := make(chan []byte, 1)
		go func() { told <- own.receive() }()
		code := galgo.CodeOK
		for range 10 {
			time.Sleep(10 * time.Second)
			_, code = second.pollAttached(true)
		}
		own.wantEviction(<-told, wire.EvictionStaleClient)
		if code != galgo.CodeTransientNotAccepted {
			t.Errorf("polled for a session that has fallen silent: %v", code)
		}
	})
}

// A member has lost a partition and regained it without noticing. Messages that it polled before
// cannot be committed over any of its connections, because the other member may have advanced
// further. Messages polled since can.
func TestLossIsNoticedOverEachConnection(t *testing.T) {
	r := newRig(t)
	own, second, other := r.signedIn(), r.signedIn(), r.signedIn()
	own.makeGroup(2)
	own.sendTo(1, "x", "y", "z")
	own.join()
	if code := second.attach(own.route().Session); code != galgo.CodeOK {
		t.Fatal(code)
	}
	own.poll(groupPoll(1, false))
	other.join()
	r.handOver()
	other.poll(groupPoll(1, true)) // commits 2
	other.must(wire.OperationLeaveConsumerGroup, groupBody())
	get, store, _ := offsetBodies(groupG, s0, t0, codec.Partition(1), 0)
	if _, code := second.do(wire.OperationStoreConsumerOffset, store); code != galgo.CodeResourceNotFound {
		t.Errorf("commit of what was given before the loss: %v", code)
	}
	if o, err := wire.DecodeConsumerOffset(own.mustRead(wire.CommandGetConsumerOffset, get)); err != nil || o.StoredOffset != 2 {
		t.Errorf("stored %+v, %v, want 2", o, err)
	}

	own.sendTo(1, "w")
	if got := payloads(own.poll(groupPoll(1, false))); !slices.Equal(got, []string{"w"}) {
		t.Fatalf("polled %v", got)
	}
	_, store, _ = offsetBodies(groupG, s0, t0, codec.Partition(1), 3)
	if _, code := second.do(wire.OperationStoreConsumerOffset, store); code != galgo.CodeOK {
		t.Errorf("commit of what was given since: %v", code)
	}
}

// The offsets of a session are written in their order, also over one connection after another:
// the router knows them by the session's client id.
func TestOffsetsOfASessionHaveOneOrder(t *testing.T) {
	r := newRig(t)
	own, second, third := r.signedIn(), r.signedIn(), r.signedIn()
	own.makeGroup(1)
	own.sendTo(0, "x", "y")
	own.join()
	var by []galgo.ClientID // on the node's goroutine, and read when it has answered
	r.node.OnStore = func(req partition.WriteHeader, _ partition.StoreOffset, _ func(partition.OffsetReply)) bool {
		by = append(by, req.Client)
		return false
	}
	for i, p := range []*peer{second, third} {
		if code := p.attach(own.route().Session); code != galgo.CodeOK {
			t.Fatal(code)
		}
		_, store, _ := offsetBodies(groupG, s0, t0, codec.Partition(0), uint64(i))
		p.must(wire.OperationStoreConsumerOffset, store)
	}
	if !slices.Equal(by, []galgo.ClientID{own.client, own.client}) {
		t.Errorf("written by %v, want the session's client twice", by)
	}
}
