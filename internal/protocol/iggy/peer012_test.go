package iggy

import (
	"testing"
	"time"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/wire"
)

var version012 = wire.ClientVersion{Protocol: wire.VersionMax, SDKName: "rust-sdk", SDKVersion: "0.12.0"}

// sharedPeer is a connection of protocol 0.12. Those of one session share the request numbers.
type sharedPeer struct {
	*peer
	secret  [wire.SecretSize]byte
	numbers *uint64
}

func shared(p *peer) *sharedPeer {
	return &sharedPeer{p, [wire.SecretSize]byte{p.client[0], 0x5E}, new(uint64)}
}

// register returns the frame that responds to a login, and takes the session from it.
func (p *sharedPeer) register(login wire.RegisterRequest) []byte {
	p.t.Helper()
	login.Secret = p.secret
	h := registerHeader(p.client)
	h.RequestChecksum = [16]byte{0xAB} // an operation id
	frame := p.ask(h, login.Append(nil))
	if _, payload, err := wire.ParseReply(frame); err == nil {
		reply, _ := wire.DecodeRegisterReply(payload)
		p.session = reply.Session
	}
	return frame
}

func password(user, password string) wire.RegisterRequest {
	return wire.RegisterRequest{Client: version012, Password: &wire.PasswordLogin{Username: user, Password: password}}
}

func (p *sharedPeer) as(user, secret string) *sharedPeer {
	p.t.Helper()
	if _, code := p.parsed(p.register(password(user, secret))); code != galgo.CodeOK {
		p.t.Fatalf("login of %s: %v", user, code)
	}
	return p
}

// root012 opens a connection with a new session of root.
func (r *rig) root012() *sharedPeer { return shared(r.connect()).as("iggy", "iggy") }

// bindTo binds a connection to the session of p.
func (p *sharedPeer) bindTo(conn *peer) (*sharedPeer, galgo.Code) {
	p.t.Helper()
	conn.client, conn.session = p.client, p.session
	other := &sharedPeer{conn, p.secret, p.numbers}
	_, code := other.call(wire.CommandBindSession, wire.PartitionContext{}, wire.BindRequest{
		Version: version012, SessionRef: wire.SessionRef{Client: p.client, Session: p.session}, Secret: p.secret,
	}.Append(nil))
	return other, code
}

func (p *sharedPeer) next(c wire.Command, at wire.PartitionContext) wire.RequestHeader {
	*p.numbers++
	return wire.RequestHeader{Client: p.client, Session: p.session, Request: *p.numbers, Operation: c.Operation(), Command: c, Context: at}
}

func (p *sharedPeer) call(c wire.Command, at wire.PartitionContext, body []byte) ([]byte, galgo.Code) {
	p.t.Helper()
	return p.parsed(p.ask(p.next(c, at), body))
}

func (p *sharedPeer) want(want galgo.Code, c wire.Command, at wire.PartitionContext, body []byte) []byte {
	p.t.Helper()
	payload, code := p.call(c, at, body)
	if code != want {
		p.t.Fatalf("%v: %v, want %v", c, code, want)
	}
	return payload
}

func (p *sharedPeer) ok(c wire.Command, body []byte) []byte {
	p.t.Helper()
	return p.want(galgo.CodeOK, c, wire.PartitionContext{}, body)
}

// route returns the context for requests to a partition of the topic of makeTopic.
func (p *sharedPeer) route(partition uint32) wire.PartitionContext {
	p.t.Helper()
	r, err := wire.DecodeRoute(p.ok(wire.CommandGetPartitionRoute, wire.RouteRequest{Stream: s0, Topic: t0, Partition: partition}.Append(nil)))
	if err != nil {
		p.t.Fatal(err)
	}
	return wire.PartitionContext{Incarnation: r.Incarnation, MetadataOp: r.MetadataOp}
}

func waitOf(d time.Duration) wire.Wait {
	return wire.Wait{For: uint64(d.Microseconds()), TimeLeft: uint64((d + 10*time.Second).Microseconds()), MinCount: 1, MaxBytes: 1 << 20}
}

// deferred is a poll of partition 0 after the stored offset.
func deferred(by galgo.Consumer, wait time.Duration, commit bool) []byte {
	return wire.DeferredPollRequest{Wait: waitOf(wait), PollMessagesRequest: wire.PollMessagesRequest{
		Consumer: by, Stream: s0, Topic: t0, Partition: codec.Partition(0), Strategy: galgo.FromNext(), Count: 100, AutoCommit: commit,
	}}.Append(nil)
}

// textsOf returns the payloads of valid batches.
func textsOf(t testing.TB, batches []byte) (texts []string) {
	t.Helper()
	for b := range batch.All(batches) {
		if err := b.Validate(); err != nil {
			t.Fatal(err)
		}
		for _, m := range batch.AppendMessages(nil, b) {
			texts = append(texts, string(m.Payload))
		}
	}
	return texts
}

// fetchRequest reads partitions from offset 0.
func (p *sharedPeer) fetchRequest(partitions ...uint32) wire.FetchRequest {
	r := wire.FetchRequest{Consumer: consumer7, Stream: s0, Topic: t0, Wait: waitOf(0), Count: 100}
	for _, id := range partitions {
		r.Targets = append(r.Targets, wire.FetchTarget{Partition: id, Strategy: galgo.FromOffset(0), MaxBytes: r.Wait.MaxBytes, Incarnation: p.route(id).Incarnation})
	}
	return r
}

func (p *sharedPeer) fetch(r wire.FetchRequest) ([]wire.FetchSection, []string) {
	p.t.Helper()
	sections, batches, err := wire.DecodeFetchSections(p.ok(wire.CommandFetchMessages, r.Append(nil)))
	if err != nil {
		p.t.Fatal(err)
	}
	return sections, textsOf(p.t, batches)
}

// stored returns the offset of consumer7 in a partition, or -1.
func (p *sharedPeer) stored(partition uint32) int {
	p.t.Helper()
	body := p.ok(wire.CommandGetConsumerOffset, wire.GetOffsetRequest{Consumer: consumer7, Stream: s0, Topic: t0, Partition: codec.Partition(partition)}.Append(nil))
	o, err := wire.DecodeConsumerOffset(body)
	if err != nil {
		return -1
	}
	return int(o.StoredOffset)
}
