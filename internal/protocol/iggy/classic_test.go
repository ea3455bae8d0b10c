package iggy

import (
	"slices"
	"strings"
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

// Before the login a client can ping and sign in. All else is refused, whatever its body, and the connection stays.
func TestClassicGuests(t *testing.T) {
	r := newRig(t)
	p := r.classic()
	p.alive()
	for command := range classicCommands {
		switch command {
		case wire.CommandPing, classic.CommandLogin, classic.CommandLoginWithToken:
			continue
		}
		p.wantStatus(command, []byte("anything"), galgo.CodeUnauthenticated)
	}
	p.wantStatus(9999, nil, galgo.CodeUnauthenticated)
	p.wantStatus(wire.CommandSendMessages, make([]byte, 1<<20), galgo.CodeUnauthenticated)
	p.must(classic.CommandLogin, classicLogin("iggy", "iggy", "0.10.0"))
	p.must(wire.CommandGetStreams, nil)
	p.must(wire.CommandLogout, nil)
	p.wantStatus(wire.CommandGetStreams, nil, galgo.CodeUnauthenticated)
	p.wantStatus(wire.CommandLogout, nil, galgo.CodeUnauthenticated)
	if got := r.node.View().Counts().Clients; got != 0 {
		t.Errorf("%d sessions are left after the logout", got)
	}
}

// A failed login has a code for its cause.
func TestClassicLogins(t *testing.T) {
	r := newRig(t)
	r.node.AddUser(t, "ann", "secret", true, nil)
	r.node.AddUser(t, "bob", "secret", false, nil)
	p := r.classic()
	for name, c := range map[string]struct {
		body []byte
		want galgo.Code
	}{
		"unknown user":              {classicLogin("nobody", "secret", ""), galgo.CodeInvalidCredentials},
		"wrong password":            {classicLogin("ann", "guess", ""), galgo.CodeInvalidCredentials},
		"inactive":                  {classicLogin("bob", "secret", ""), galgo.CodeUserInactive},
		"inactive, with a guess":    {classicLogin("bob", "guess", ""), galgo.CodeInvalidCredentials},
		"name of 2 bytes":           {classicLogin("ab", "secret", ""), galgo.CodeInvalidUsername},
		"password of 2 bytes":       {classicLogin("ann", "ab", ""), galgo.CodeInvalidPassword},
		"password of 101 bytes":     {classicLogin("ann", strings.Repeat("a", 101), ""), galgo.CodeInvalidPassword},
		"release before the oldest": {classicLogin("ann", "secret", "0.6.9"), galgo.CodeInvalidVersion},
		"cut short":                 {classicLogin("ann", "secret", "")[:9], galgo.CodeInvalidCommand},
		"longer than any":           {append(classicLogin("ann", "secret", ""), make([]byte, unboundFrameMax)...), galgo.CodeOK},
	} {
		if got, _ := p.ask(classic.CommandLogin, c.body); got != classic.Status(c.want) {
			t.Errorf("%s: status %d, want %d", name, got, c.want)
		}
	}
	p.wantStatus(classic.CommandLoginWithToken, codec.AppendBytes8(nil, "no token"), galgo.CodeResourceNotFound)
	p.must(classic.CommandLogin, classicLogin("ann", "secret", ""))
	token := p.must(wire.CommandCreateToken, le.AppendUint64(codec.AppendBytes8(nil, "one"), 0))
	other := r.classic()
	if got := other.must(classic.CommandLoginWithToken, token); !slices.Equal(got, le.AppendUint32(nil, 1)) {
		t.Errorf("a login by token is answered by %x, want user 1", got)
	}
}

// A client that loses its session through a change of its user must sign in again.
func TestClassicSessionsEndWithTheirUser(t *testing.T) {
	r := newRig(t)
	r.node.AddUser(t, "ann", "secret", true, nil)
	p := r.classic()
	p.must(classic.CommandLogin, classicLogin("ann", "secret", ""))
	p.must(wire.CommandGetTokens, nil)
	r.node.AsRoot(t, schema.OperationDeleteUser, schema.UserRequest{User: galgo.NamedID("ann")})
	p.wantStatus(wire.CommandGetTokens, nil, galgo.CodeUnauthenticated)
	p.alive()
}

// A client whose session has ended learns that from its next request, which is not run. Its
// connection then closes, so that it reconnects and retries.
func TestClassicSessionsThatEndInTheLog(t *testing.T) {
	const interval = time.Minute
	create := codec.AppendBytes8(nil, "a")
	for name, c := range map[string]struct {
		end     schema.Operation
		wait    time.Duration // until the broker notices
		command wire.Command
	}{
		"detached, noticed by a change":     {schema.OperationDetach, 0, wire.CommandCreateStream},
		"gone, noticed by a change":         {schema.OperationLogout, 0, wire.CommandCreateStream},
		"detached, noticed by the broker":   {schema.OperationDetach, interval, wire.CommandPing},
		"detached, and the client signs in": {schema.OperationDetach, interval, classic.CommandLogin},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, func(o *rigOptions) { o.HeartbeatInterval = interval })
				p := r.classicSignedIn()
				client := r.node.LastProposed().Client
				r.node.Between(func() {
					session, _ := r.node.View().Client(client)
					r.node.Apply(metadata.Input{Operation: c.end, Client: client, Session: session.Epoch})
				})
				time.Sleep(c.wait)
				synctest.Wait()
				if c.command == classic.CommandLogin {
					p.must(c.command, classicLogin("iggy", "iggy", ""))
					p.must(wire.CommandCreateStream, create)
					return
				}
				p.wantStatus(c.command, create, galgo.CodeStaleClient)
				p.wantClosed()
				if n := r.node.View().Counts().Streams; n != 0 {
					t.Error("the request was run")
				}
			})
		})
	}
}

// errors asks for each, on one connection.
func (p *classicPeer) errors(t *testing.T, cases []classicError) {
	t.Helper()
	for _, c := range cases {
		if got, body := p.ask(c.command, c.body); got != classic.Status(c.want) || len(body) > 0 {
			t.Errorf("%v, %s: status %d and %d bytes, want %d", c.command, c.name, got, len(body), c.want)
		}
	}
}

type classicError struct {
	name    string
	command wire.Command
	body    []byte
	want    galgo.Code // CodeOK: a response without a body
}

// A missing, duplicate or invalid resource gives a code, or an empty body where clients expect
// that.
func TestClassicErrors(t *testing.T) {
	r := newRig(t)
	p := r.classicSignedIn()
	p.makeTopic(1)
	name := func(b []byte, name string) []byte { return codec.AppendBytes8(b, name) }
	number := func(b []byte, n uint32) []byte { return le.AppendUint32(b, n) }
	topic := func(b []byte, settings, name string) []byte { return codec.AppendBytes8(append(b, settings...), name) }
	first, none, at9 := codec.Partition(0), broker.Chosen{}, codec.Partition(9)
	offset := func(by galgo.Consumer, at broker.Chosen, names ...string) []byte {
		return codec.AppendOptionalPartition(append(codec.AppendConsumer(nil, by), idents(names...)...), at)
	}
	poll := func(by galgo.Consumer, at broker.Chosen, names ...string) []byte {
		return codec.AppendBool(number(codec.AppendStrategy(offset(by, at, names...), galgo.FromFirst()), 1), false)
	}
	store := func(by galgo.Consumer, at broker.Chosen, names ...string) []byte {
		return le.AppendUint64(offset(by, at, names...), 0)
	}
	send := func(to galgo.Partitioning, names string) []byte {
		b := p.sendBody(to, textMessages("a")...)
		return slices.Concat(b[:4], idents(strings.Split(names, " ")...), b[4+len(idents("s", "t")):]) // all names have a letter
	}
	const tiny = "\x01" + "\x00\x00\x00\x00\x00\x00\x00\x00" + "\x01\x00\x00\x00\x00\x00\x00\x00" + "\x00"
	p.must(wire.CommandCreateTopic, topic(number(idents("s"), 0), classicTopicSettings, "e"))
	p.must(wire.CommandCreateConsumerGroup, name(idents("s", "t"), "g"))
	p.must(wire.CommandCreateConsumerGroup, name(idents("s", "e"), "g"))

	const ok = galgo.CodeOK
	p.errors(t, []classicError{
		{"a code that nobody has", 9999, nil, galgo.CodeInvalidCommand},
		{"a code of the other dialect", wire.CommandSyncConsumerGroup, idents("s", "t", "g"), galgo.CodeInvalidCommand},
		{"no body", wire.CommandGetStream, nil, galgo.CodeInvalidCommand},
		{"empty name", wire.CommandCreateStream, []byte{0}, galgo.CodeInvalidCommand},
		{"unknown kind of id", wire.CommandGetStream, []byte{9, 1, 1}, galgo.CodeInvalidCommand},
		{"a change that is too long", wire.CommandCreateStream, make([]byte, metadataBodyMax+1), galgo.CodeInvalidCommand},

		{"connection 0", wire.CommandGetClient, number(nil, 0), galgo.CodeInvalidClientID},
		{"unknown connection", wire.CommandGetClient, number(nil, 99), ok},
		{"unknown user", wire.CommandGetUser, idents("nobody"), ok},
		{"unknown stream", wire.CommandGetStream, idents("x"), ok},
		{"unknown stream", wire.CommandGetTopic, idents("x", "t"), ok},
		{"unknown topic", wire.CommandGetTopic, idents("s", "x"), ok},
		{"unknown stream", wire.CommandGetTopics, idents("x"), ok},
		{"unknown topic", wire.CommandGetConsumerGroup, idents("s", "x", "g"), ok},
		{"unknown group", wire.CommandGetConsumerGroup, idents("s", "t", "x"), ok},
		{"unknown topic", wire.CommandGetConsumerGroups, idents("s", "x"), ok},

		{"stream twice", wire.CommandCreateStream, name(nil, "s"), galgo.CodeStreamNameAlreadyExists},
		{"unknown stream", wire.CommandDeleteStream, idents("x"), galgo.CodeStreamIDNotFound},
		{"unknown stream", wire.CommandUpdateStream, name(idents("x"), "y"), galgo.CodeStreamIDNotFound},
		{"unknown stream", wire.CommandPurgeStream, idents("x"), galgo.CodeStreamIDNotFound},
		{"unknown stream", wire.CommandCreateTopic, topic(number(idents("x"), 1), classicTopicSettings, "t"), galgo.CodeStreamIDNotFound},
		{"topic twice", wire.CommandCreateTopic, topic(number(idents("s"), 1), classicTopicSettings, "t"), galgo.CodeTopicNameAlreadyExists},
		{"too many partitions", wire.CommandCreateTopic, topic(number(idents("s"), 1001), classicTopicSettings, "y"), galgo.CodeTooManyPartitions},
		{"no room for a segment", wire.CommandCreateTopic, topic(number(idents("s"), 1), tiny, "y"), galgo.CodeInvalidTopicSize},
		{"no room for a segment", wire.CommandUpdateTopic, topic(idents("s", "t"), tiny, "t"), galgo.CodeInvalidTopicSize},
		{"unknown topic", wire.CommandUpdateTopic, topic(idents("s", "x"), classicTopicSettings, "y"), galgo.CodeTopicIDNotFound},
		{"name taken", wire.CommandUpdateTopic, topic(idents("s", "t"), classicTopicSettings, "e"), galgo.CodeTopicNameAlreadyExists},
		{"unknown topic", wire.CommandDeleteTopic, idents("s", "x"), galgo.CodeTopicIDNotFound},
		{"unknown topic", wire.CommandPurgeTopic, idents("s", "x"), galgo.CodeTopicIDNotFound},
		{"unknown topic", wire.CommandCreatePartitions, number(idents("s", "x"), 1), galgo.CodeTopicIDNotFound},
		{"none", wire.CommandCreatePartitions, number(idents("s", "t"), 0), galgo.CodeTooManyPartitions},
		{"more than there are", wire.CommandDeletePartitions, number(idents("s", "t"), 5), galgo.CodeInvalidPartitionsCount},
		{"unknown partition", wire.CommandDeleteSegments, number(number(idents("s", "t"), 9), 1), galgo.CodePartitionNotFound},

		{"unknown stream", wire.CommandSendMessages, send(galgo.Balanced(), "x t"), galgo.CodeStreamIDNotFound},
		{"unknown topic", wire.CommandSendMessages, send(galgo.Balanced(), "s x"), galgo.CodeTopicIDNotFound},
		{"unknown partition", wire.CommandSendMessages, send(galgo.ToPartition(9), "s t"), galgo.CodePartitionNotFound},
		{"a topic without partitions", wire.CommandSendMessages, send(galgo.Balanced(), "s e"), galgo.CodeTopicIDNotFound},
		{"no message", wire.CommandSendMessages, p.sendBody(galgo.Balanced()), galgo.CodeInvalidMessagesCount},
		{"unknown partition", wire.CommandFlushUnsavedBuffer, append(number(idents("s", "t"), 9), 1), galgo.CodePartitionNotFound},
		{"nothing to do", wire.CommandFlushUnsavedBuffer, append(number(idents("s", "t"), 0), 1), ok},

		{"unknown stream", wire.CommandPollMessages, poll(consumer7, first, "x", "t"), galgo.CodeStreamIDNotFound},
		{"unknown topic", wire.CommandPollMessages, poll(consumer7, first, "s", "x"), galgo.CodeTopicIDNotFound},
		{"unknown partition", wire.CommandPollMessages, poll(consumer7, at9, "s", "t"), galgo.CodePartitionNotFound},
		{"unknown group", wire.CommandPollMessages, poll(groupNamed("x"), none, "s", "t"), galgo.CodeConsumerGroupIDNotFound},
		{"no member", wire.CommandPollMessages, poll(groupG, none, "s", "t"), galgo.CodeConsumerGroupMemberNotFound},
		{"no member, by partition", wire.CommandPollMessages, poll(groupG, first, "s", "t"), galgo.CodeConsumerGroupMemberNotFound},

		{"nothing stored", wire.CommandGetConsumerOffset, offset(consumer7, first, "s", "t"), ok},
		{"unknown stream", wire.CommandGetConsumerOffset, offset(consumer7, first, "x", "t"), ok},
		{"unknown partition", wire.CommandGetConsumerOffset, offset(consumer7, at9, "s", "t"), ok},
		{"unknown group", wire.CommandGetConsumerOffset, offset(groupNamed("x"), first, "s", "t"), ok},
		{"empty partition", wire.CommandStoreConsumerOffset, store(consumer7, none, "s", "t"), galgo.CodeInvalidOffset},
		{"unknown topic", wire.CommandStoreConsumerOffset, store(consumer7, none, "s", "x"), galgo.CodeTopicIDNotFound},
		{"unknown partition", wire.CommandStoreConsumerOffset, store(consumer7, at9, "s", "t"), galgo.CodePartitionNotFound},
		{"unknown group", wire.CommandStoreConsumerOffset, store(groupNamed("x"), first, "s", "t"), galgo.CodeConsumerGroupIDNotFound},
		{"no member", wire.CommandStoreConsumerOffset, store(groupG, first, "s", "t"), galgo.CodeConsumerGroupMemberNotFound},
		{"nothing stored", wire.CommandDeleteConsumerOffset, offset(consumer7, first, "s", "t"), galgo.CodeConsumerOffsetNotFound},
		{"unknown stream", wire.CommandDeleteConsumerOffset, offset(consumer7, first, "x", "t"), galgo.CodeStreamIDNotFound},

		{"group twice", wire.CommandCreateConsumerGroup, name(idents("s", "t"), "g"), galgo.CodeConsumerGroupNameAlreadyExists},
		{"unknown topic", wire.CommandCreateConsumerGroup, name(idents("s", "x"), "g"), galgo.CodeTopicIDNotFound},
		{"unknown group", wire.CommandJoinConsumerGroup, idents("s", "t", "x"), galgo.CodeConsumerGroupIDNotFound},
		{"no member", wire.CommandLeaveConsumerGroup, idents("s", "t", "g"), galgo.CodeConsumerGroupMemberNotFound},
		{"unknown group", wire.CommandDeleteConsumerGroup, idents("s", "t", "x"), galgo.CodeConsumerGroupIDNotFound},
		{"a member without partitions", wire.CommandJoinConsumerGroup, idents("s", "e", "g"), ok},
		{"a member without partitions", wire.CommandStoreConsumerOffset, store(groupG, none, "s", "e"), galgo.CodeNotResolvedConsumer},

		{"unknown user", wire.CommandDeleteUser, idents("nobody"), galgo.CodeResourceNotFound},
		{"root", wire.CommandDeleteUser, idents("iggy"), galgo.CodeCannotDeleteUser},
		{"root", wire.CommandUpdatePermissions, append(idents("iggy"), 0), galgo.CodeCannotChangePermissions},
		{"unknown user", wire.CommandUpdateUser, append(idents("nobody"), 0, 0), galgo.CodeResourceNotFound},
		{"unknown user", wire.CommandChangePassword, name(name(idents("nobody"), "secret"), "secret"), galgo.CodeResourceNotFound},
		{"wrong password", wire.CommandChangePassword, name(name(idents("iggy"), "guess"), "secret"), galgo.CodeInvalidCredentials},
		{"password of 2 bytes", wire.CommandChangePassword, name(name(idents("iggy"), "iggy"), "ab"), galgo.CodeInvalidPassword},
		{"name taken", wire.CommandCreateUser, append(name(name(nil, "iggy"), "secret"), 1, 0), galgo.CodeUserAlreadyExists},
		{"name of 2 bytes", wire.CommandCreateUser, append(name(name(nil, "ab"), "secret"), 1, 0), galgo.CodeInvalidUsername},
		{"password of 2 bytes", wire.CommandCreateUser, append(name(name(nil, "ann"), "ab"), 1, 0), galgo.CodeInvalidPassword},
		{"name of 2 bytes", wire.CommandCreateToken, le.AppendUint64(name(nil, "ab"), 0), galgo.CodeInvalidPersonalAccessTokenName},
		{"unknown token", wire.CommandDeleteToken, name(nil, "no"), galgo.CodeResourceNotFound},
	})
	p.alive()
}

func groupNamed(name string) galgo.Consumer {
	return galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NamedID(name)}
}
