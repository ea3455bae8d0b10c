package iggy

import (
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

var anywhere wire.PartitionContext

func TestVersionsOf012(t *testing.T) {
	r := newRig(t)
	for v, accepted := range map[wire.ClientVersion]bool{
		{Protocol: 12288, SDKVersion: "0.10.0"}:        true,
		{Protocol: 12289, SDKVersion: "0.10.0"}:        true,
		{Protocol: 12290, SDKVersion: "0.11.1-edge.9"}: true,
		{Protocol: 12288, SDKVersion: "0.11.1-edge.3"}: false,
		{Protocol: 12291, SDKVersion: "0.13.0"}:        false,
	} {
		p, login := shared(r.connect()), password("iggy", "iggy")
		login.Client.Protocol, login.Client.SDKVersion = v.Protocol, v.SDKVersion
		if _, code := p.parsed(p.register(login)); accepted != (code == galgo.CodeOK) || !accepted && code != galgo.CodeIncompatibleProtocolVersion {
			t.Errorf("%+v: %v", v, code)
		}
	}
}

func TestEachDialectHasItsCommands(t *testing.T) {
	r := newRig(t)
	old, p := r.signedIn(), r.root012()
	old.makeTopic(1)
	for c := range wire.Command(700) {
		if c.RetiredIn012() {
			p.want(galgo.CodeInvalidCommand, c, anywhere, schema.StreamRequest{Stream: s0}.Append(nil))
		}
		if h := old.header(c.Operation()); c.Since012() {
			h.Command = c
			old.wantStatus(old.ask(h, wire.RouteRequest{Stream: s0, Topic: t0}.Append(nil)), galgo.CodeInvalidCommand)
		}
	}
	unknown := p.next(0, anywhere)
	unknown.Operation = 200
	p.wantStatus(p.ask(unknown, []byte("body")), galgo.CodeInvalidCommand)
	again := shared(old)
	again.wantEviction(again.register(password("iggy", "iggy")), wire.EvictionIncompatibleProtocol)
}

func TestSessionOnSeveralConnections(t *testing.T) {
	r := newRig(t)
	first := r.root012()
	second, code := first.bindTo(r.connect())
	if code != galgo.CodeOK {
		t.Fatal(code)
	}
	create := first.next(wire.CommandCreateStream, anywhere)
	create.RequestChecksum = [16]byte{7}
	reply := first.ask(create, createStream("s"))
	if h, _, err := wire.ParseReply(reply); err != nil || !h.Committed || h.Op == 0 || h.Op != h.Commit || h.Client != first.client || h.RequestChecksum != create.RequestChecksum {
		t.Errorf("%+v, %v", h, err)
	}
	if repeated := second.ask(create, createStream("another name")); string(repeated) != string(reply) {
		t.Errorf("the repeated request gets %x, the first got %x", repeated, reply)
	}
	create.Operation = wire.OperationDeleteStream
	second.wantStatus(second.ask(create, schema.StreamRequest{Stream: s0}.Append(nil)), galgo.CodeInvalidCommand)

	third := &sharedPeer{r.connect(), first.secret, first.numbers}
	third.client = first.client
	if third.as("iggy", "iggy"); third.session != first.session {
		t.Errorf("a repeated login gets session %d, the first got %d", third.session, first.session)
	}
	second.ok(wire.CommandLogout, nil)
	first.wantEviction(first.ask(first.next(wire.CommandGetMe, anywhere), nil), wire.EvictionNoSession)
	if _, code := first.bindTo(r.connect()); code != galgo.CodeUnauthenticated {
		t.Errorf("a bind after the logout: %v", code)
	}
}

func TestOnlyTheSecretOpensASession(t *testing.T) {
	r := newRig(t)
	p, old := r.root012(), r.signedIn()
	for name, c := range map[string]struct {
		change func(*sharedPeer)
		want   galgo.Code
	}{
		"the login was not seen":  {func(p *sharedPeer) { p.session = 0 }, galgo.CodeOK},
		"another secret":          {func(p *sharedPeer) { p.secret[31]++ }, galgo.CodeUnauthenticated},
		"another session":         {func(p *sharedPeer) { p.session++ }, galgo.CodeUnauthenticated},
		"a session of 0.11":       {func(p *sharedPeer) { p.client, p.session, p.secret = old.client, old.session, [32]byte{} }, galgo.CodeUnauthenticated},
		"a client that is absent": {func(p *sharedPeer) { p.client[3]++ }, galgo.CodeUnauthenticated},
	} {
		changed := &sharedPeer{new(*p.peer), p.secret, p.numbers}
		c.change(changed)
		if _, code := changed.bindTo(r.connect()); code != c.want {
			t.Errorf("%s: %v, want %v", name, code, c.want)
		}
	}
	thief := shared(r.connect())
	thief.client = p.client
	thief.wantEviction(thief.register(password("iggy", "iggy")), wire.EvictionSessionError)
	thief.wantEviction(thief.ask(registerHeader(p.client), loginBody("iggy", "iggy")), wire.EvictionSessionError)
	p.ok(wire.CommandGetMe, nil)

	r.node.Stale.Store(true)
	if _, code := p.bindTo(r.connect()); code != galgo.CodeTransientNotAccepted {
		t.Errorf("a bind at a node that lags: %v", code)
	}
}

func TestDeletingATokenEndsItsSharedSessions(t *testing.T) {
	r := newRig(t)
	admin := r.root012()
	token, err := wire.DecodeCreatedToken(admin.ok(wire.CommandCreateToken, wire.CreateTokenRequest{Name: "ci"}.Append(nil)))
	if err != nil {
		t.Fatal(err)
	}
	deleting, other := shared(r.connect()), shared(r.connect())
	for _, p := range []*sharedPeer{deleting, other} {
		p.register(wire.RegisterRequest{Client: version012, Token: &wire.TokenLogin{Token: token.Token}})
	}
	deleting.ok(wire.CommandDeleteToken, schema.DeleteTokenRequest{Name: "ci"}.Append(nil))
	for p, want := range map[*sharedPeer]galgo.Code{admin: galgo.CodeOK, deleting: galgo.CodeOK, other: galgo.CodeUnauthenticated} {
		if _, code := p.bindTo(r.connect()); code != want {
			t.Errorf("session %d: %v, want %v", p.session, code, want)
		}
	}
}

func TestSharedSessionOutlivesItsConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 36 * time.Second
		r := newRig(t, func(o *rigOptions) { o.HeartbeatInterval = 30 * time.Second })
		admin := r.signedIn()
		admin.makeGroup(2)
		returning, gone, silent, idle := r.root012(), r.root012(), r.root012(), r.root012()
		for _, p := range []*sharedPeer{returning, gone, silent} {
			p.ok(wire.CommandJoinConsumerGroup, groupBody())
		}
		returning.conn.Close()
		gone.conn.Close()
		time.Sleep(timeout - time.Second)
		if n := len(admin.members()); n != 3 {
			t.Fatalf("%d members before the timeout, want 3", n)
		}
		returning, _ = returning.bindTo(r.connect())
		pass := func(d time.Duration, members int) {
			t.Helper()
			for range d / (5 * time.Second) {
				time.Sleep(5 * time.Second)
				returning.ok(wire.CommandPing, nil)
			}
			if n := len(admin.members()); n != members {
				t.Fatalf("%d members, want %d", n, members)
			}
		}
		pass(10*time.Second, 2)
		pass(10*time.Second, 1)
		op := r.node.CommitOp()
		pass(10*time.Minute, 1)
		if now := r.node.CommitOp(); now != op {
			t.Errorf("sessions that are in use have written %d ops", now-op)
		}
		idle.ok(wire.CommandGetMe, nil) // It holds up nobody.
		if _, code := gone.bindTo(r.connect()); code != galgo.CodeUnauthenticated {
			t.Errorf("a bind after the timeout: %v", code)
		}
	})
}

// A client that has fetched ahead never commits those messages once it knows that the partition moves.
func TestPartitionMovesSoonAfterItsOwnerKnows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.signedIn().makeGroup(2)
		owner, joiner := r.root012(), r.root012()
		assigned := func(p *sharedPeer) int {
			a, err := schema.DecodeGroupAssignment(p.ok(wire.CommandSyncConsumerGroup, groupBody()))
			if err != nil {
				t.Fatal(err)
			}
			return len(a.Partitions)
		}
		owner.ok(wire.CommandJoinConsumerGroup, groupBody())
		joiner.ok(wire.CommandJoinConsumerGroup, groupBody())
		if time.Sleep(10 * time.Second); assigned(joiner) != 0 || assigned(owner) != 1 {
			t.Fatal("the partition has moved before its owner knew")
		}
		if time.Sleep(time.Second); assigned(joiner) != 0 {
			t.Fatal("the owner had no time to commit")
		}
		if time.Sleep(2 * time.Second); assigned(joiner) != 1 {
			t.Error("the partition waits for the rebalance timeout")
		}
	})
}

// The second change would overtake the first, which hashes a password.
func TestPipelinedChangesRunInOrder(t *testing.T) {
	p := newRig(t).root012()
	user, stream := p.next(wire.CommandCreateUser, anywhere), p.next(wire.CommandCreateStream, anywhere)
	p.write(stream.AppendFrame(user.AppendFrame(nil, wire.CreateUserRequest{Username: "ann", Password: "secret"}.Append(nil)), createStream("s")))
	for _, h := range []wire.RequestHeader{user, stream} {
		if _, code := p.replyTo(h); code != galgo.CodeOK {
			t.Errorf("%v: %v", h.Operation, code)
		}
	}
}

// The client has seen ops that the server, whose data was deleted or restored, does not have.
func TestBindAfterTheDataWasReplaced(t *testing.T) {
	for _, others := range [][]backend.Node{nil, {{Replica: 1}, {Replica: 2}}} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.node.Others = others
			p := shared(r.connect())
			bind := wire.BindRequest{Version: version012, SessionRef: wire.SessionRef{Client: p.client, Session: 900, Position: 1000}}
			p.want(galgo.CodeUnauthenticated, wire.CommandBindSession, anywhere, bind.Append(nil))
		})
	}
}
