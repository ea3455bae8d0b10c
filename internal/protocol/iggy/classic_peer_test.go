package iggy

import (
	"io"
	"net"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// classicPeer is a client that speaks the dialect before protocol 0.11, as those of G7 do unless it says otherwise.
type classicPeer struct {
	t    testing.TB
	conn net.Conn
	old  bool // messages and user headers are those of G6
}

// classic opens a connection that is not signed in.
func (r *rig) classic() *classicPeer {
	r.t.Helper()
	return &classicPeer{t: r.t, conn: r.connect().conn}
}

// classicSignedIn opens a connection and signs in as root.
func (r *rig) classicSignedIn() *classicPeer {
	r.t.Helper()
	p := r.classic()
	p.must(classic.CommandLogin, classicLogin("iggy", "iggy", "0.10.0"))
	return p
}

func classicLogin(user, password, version string) []byte {
	b := codec.AppendBytes8(codec.AppendBytes8(nil, user), password)
	return append(codec.AppendBytes32(b, version), 0, 0, 0, 0)
}

func classicFrame(command wire.Command, body []byte) []byte {
	b := le.AppendUint32(le.AppendUint32(nil, uint32(4+len(body))), uint32(command))
	return append(b, body...)
}

func (p *classicPeer) write(b []byte) {
	p.t.Helper()
	if _, err := p.conn.Write(b); err != nil {
		p.t.Fatalf("write of %d bytes: %v", len(b), err)
	}
}

// receive reads a response.
func (p *classicPeer) receive() (classic.Status, []byte) {
	p.t.Helper()
	status, body, err := p.tryReceive()
	if err != nil {
		p.t.Fatalf("receive: %v", err)
	}
	return status, body
}

func (p *classicPeer) tryReceive() (classic.Status, []byte, error) {
	var head [classic.ReplyHeaderSize]byte
	if _, err := io.ReadFull(p.conn, head[:]); err != nil {
		return 0, nil, err
	}
	body := make([]byte, le.Uint32(head[4:]))
	_, err := io.ReadFull(p.conn, body)
	return classic.Status(le.Uint32(head[:])), body, err
}

// ask sends a request and reads its response.
func (p *classicPeer) ask(command wire.Command, body []byte) (classic.Status, []byte) {
	p.t.Helper()
	p.write(classicFrame(command, body))
	return p.receive()
}

// must asks for what succeeds.
func (p *classicPeer) must(command wire.Command, body []byte) []byte {
	p.t.Helper()
	status, answer := p.ask(command, body)
	if status != 0 {
		p.t.Fatalf("%v: status %d", command, status)
	}
	return answer
}

func (p *classicPeer) wantStatus(command wire.Command, body []byte, want galgo.Code) {
	p.t.Helper()
	if got, answer := p.ask(command, body); got != classic.Status(want) || len(answer) > 0 && want != galgo.CodeOK {
		p.t.Errorf("%v: status %d with %d bytes, want %d", command, got, len(answer), want)
	}
}

func (p *classicPeer) alive() {
	p.t.Helper()
	if status, body := p.ask(wire.CommandPing, nil); status != 0 || len(body) != 0 {
		p.t.Fatalf("ping: status %d and %d bytes", status, len(body))
	}
}

func (p *classicPeer) wantClosed() {
	p.t.Helper()
	if status, body, err := p.tryReceive(); err == nil {
		p.t.Fatalf("answer %d with %d bytes, want the end of the connection", status, len(body))
	}
}

// classicTopicSettings ask for the defaults.
const classicTopicSettings = "\x01" + "\x00\x00\x00\x00\x00\x00\x00\x00" + "\x00\x00\x00\x00\x00\x00\x00\x00" + "\x00"

// makeTopic makes stream "s" with topic "t" of so many partitions.
func (p *classicPeer) makeTopic(partitions uint32) {
	p.t.Helper()
	p.must(wire.CommandCreateStream, codec.AppendBytes8(nil, "s"))
	b := le.AppendUint32(idents("s"), partitions)
	p.must(wire.CommandCreateTopic, codec.AppendBytes8(append(b, classicTopicSettings...), "t"))
}

// idents names things, back to back.
func idents(names ...string) (b []byte) {
	for _, name := range names {
		b = codec.AppendIdentifier(b, galgo.NamedID(name))
	}
	return b
}

// classicMessage is a message of a send.
type classicMessage struct {
	id      galgo.MessageID
	origin  uint64
	payload string
	headers []byte // as the client has them
}

func textMessages(payloads ...string) (all []classicMessage) {
	for _, text := range payloads {
		all = append(all, classicMessage{payload: text})
	}
	return all
}

// sendBody is a send to the topic of makeTopic.
func (p *classicPeer) sendBody(to galgo.Partitioning, messages ...classicMessage) []byte {
	target := le.AppendUint32(codec.AppendPartitioning(idents("s", "t"), to), uint32(len(messages)))
	var index, encoded []byte
	for _, m := range messages {
		head := make([]byte, 64)
		if p.old {
			head = head[:56]
		}
		copy(head[8:], m.id[:])
		le.PutUint64(head[40:], m.origin)
		le.PutUint32(head[48:], uint32(len(m.headers)))
		le.PutUint32(head[52:], uint32(len(m.payload)))
		encoded = append(append(append(encoded, head...), m.payload...), m.headers...)
		index = append(le.AppendUint32(append(index, 0, 0, 0, 0), uint32(len(encoded))), make([]byte, 8)...)
	}
	return append(append(codec.AppendBytes32(nil, target), index...), encoded...)
}

func (p *classicPeer) send(to galgo.Partitioning, payloads ...string) {
	p.t.Helper()
	p.must(wire.CommandSendMessages, p.sendBody(to, textMessages(payloads...)...))
}

// classicPolled is the response to a poll.
type classicPolled struct {
	wire.PollPrefix
	messages []classicReceived
}

// classicReceived is a message of it.
type classicReceived struct {
	classicMessage
	offset, timestamp uint64
}

func (a classicPolled) payloads() string {
	var all []string
	for _, m := range a.messages {
		all = append(all, m.payload)
	}
	return strings.Join(all, " ")
}

func (p *classicPeer) decodePoll(body []byte) (a classicPolled) {
	p.t.Helper()
	prefix, rest, err := wire.DecodePollPrefix(body)
	if err != nil {
		p.t.Fatal(err)
	}
	a.PollPrefix = prefix
	size := 64
	if p.old {
		size = 56
	}
	for len(rest) > 0 {
		headers, payload := int(le.Uint32(rest[48:])), int(le.Uint32(rest[52:]))
		m := classicReceived{offset: le.Uint64(rest[24:]), timestamp: le.Uint64(rest[32:])}
		m.id, m.origin = galgo.MessageID(rest[8:24]), le.Uint64(rest[40:])
		m.payload, m.headers = string(rest[size:size+payload]), rest[size+payload:size+payload+headers]
		a.messages = append(a.messages, m)
		rest = rest[size+payload+headers:]
	}
	if int(a.Count) != len(a.messages) {
		p.t.Errorf("a poll of %d messages says %d", len(a.messages), a.Count)
	}
	return a
}

// classicPoll is a poll of the topic of makeTopic.
func classicPoll(by galgo.Consumer, partition broker.Chosen, strategy galgo.PollingStrategy, count uint32, commit bool) []byte {
	b := codec.AppendOptionalPartition(append(codec.AppendConsumer(nil, by), idents("s", "t")...), partition)
	return codec.AppendBool(le.AppendUint32(codec.AppendStrategy(b, strategy), count), commit)
}

func (p *classicPeer) poll(by galgo.Consumer, partition broker.Chosen, strategy galgo.PollingStrategy, count uint32, commit bool) classicPolled {
	p.t.Helper()
	return p.decodePoll(p.must(wire.CommandPollMessages, classicPoll(by, partition, strategy, count, commit)))
}
