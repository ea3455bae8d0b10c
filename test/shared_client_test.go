//go:build linux

package test

import (
	"crypto/rand"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/wire"
)

var (
	version012      = wire.ClientVersion{Protocol: wire.VersionMax, SDKName: "test", SDKVersion: "1.0.0"}
	streamS, topicT = galgo.NamedID("s"), galgo.NamedID("t")
)

// sharedSession is a session of protocol 0.12.
type sharedSession struct {
	id      galgo.ClientID
	secret  [wire.SecretSize]byte
	session uint64
	numbers atomic.Uint64
}

// sharedConn is a connection of such a session, with one request at a time.
type sharedConn struct {
	*sharedSession
	t    testing.TB
	conn net.Conn
}

func (s *sharedSession) dial(at *server) *sharedConn {
	at.t.Helper()
	conn, err := net.Dial("tcp", at.address)
	if err != nil {
		at.t.Fatal(err)
	}
	at.t.Cleanup(func() { conn.Close() })
	return &sharedConn{s, at.t, conn}
}

// loginShared opens a session of root.
func loginShared(at *server) *sharedConn {
	at.t.Helper()
	c := new(sharedSession).dial(at)
	rand.Read(c.id[:])
	rand.Read(c.secret[:])
	h := wire.RequestHeader{Client: c.id, Operation: wire.OperationRegister}
	login := wire.RegisterRequest{Client: version012, Secret: c.secret, Password: &wire.PasswordLogin{Username: "iggy", Password: "iggy"}}
	reply, err := wire.DecodeRegisterReply(c.want(galgo.CodeOK, h.AppendFrame(nil, login.Append(nil))))
	if err != nil {
		at.t.Fatal(err)
	}
	c.session = reply.Session
	return c
}

// bind opens another connection of the session.
func (s *sharedSession) bind(at *server) *sharedConn {
	at.t.Helper()
	c := s.dial(at)
	c.ok(wire.CommandBindSession, wire.BindRequest{Version: version012, SessionRef: wire.SessionRef{Client: s.id, Session: s.session}, Secret: s.secret}.Append(nil))
	return c
}

// frame returns a request with the next number.
func (s *sharedSession) frame(c wire.Command, incarnation uint64, body []byte) []byte {
	h := wire.RequestHeader{
		Client: s.id, Session: s.session, Request: s.numbers.Add(1), Operation: c.Operation(), Command: c, Context: wire.PartitionContext{Incarnation: incarnation},
	}
	return h.AppendFrame(nil, body)
}

func (c *sharedConn) receive() (wire.ReplyHeader, []byte, galgo.Code) {
	c.t.Helper()
	frame, err := wire.ReadFrame(c.conn, make([]byte, wire.HeaderSize), wire.FrameLimits{})
	if err != nil {
		c.t.Fatal(err)
	}
	h, payload, err := wire.ParseReply(frame)
	code, _ := galgo.CodeOf(err)
	return h, payload, code
}

func (c *sharedConn) exchange(frame []byte) (wire.ReplyHeader, []byte, galgo.Code) {
	c.t.Helper()
	if _, err := c.conn.Write(frame); err != nil {
		c.t.Fatal(err)
	}
	return c.receive()
}

// want repeats a request as a client does, and checks its result.
func (c *sharedConn) want(want galgo.Code, frame []byte) (payload []byte) {
	c.t.Helper()
	var code galgo.Code
	until(c.t, "a request has a result", func() bool {
		_, payload, code = c.exchange(frame)
		return !code.Retriable() && code != galgo.CodeNotPrimary
	})
	if code != want {
		c.t.Fatalf("got %v, want %v", code, want)
	}
	return payload
}

func (c *sharedConn) ok(command wire.Command, body []byte) []byte {
	c.t.Helper()
	return c.want(galgo.CodeOK, c.frame(command, 0, body))
}

// route returns that of partition 0 of the topic of createTopic.
func (c *sharedConn) route() wire.Route {
	c.t.Helper()
	r, err := wire.DecodeRoute(c.ok(wire.CommandGetPartitionRoute, wire.RouteRequest{Stream: streamS, Topic: topicT}.Append(nil)))
	if err != nil {
		c.t.Fatal(err)
	}
	return r
}

// sendFrame returns a send of one message to that partition.
func (c *sharedConn) sendFrame(r wire.Route, p batch.Producer, m galgo.Message) []byte {
	m.Timestamp = 1
	rand.Read(m.ID[:])
	b, err := batch.Append(nil, []galgo.Message{m})
	if err != nil {
		c.t.Fatal(err)
	}
	if p.Present {
		batch.Batch(b).SetProducer(p)
	}
	return c.frame(wire.CommandSendMessages, r.Incarnation, wire.SendMessagesRequest{
		Stream: streamS, Topic: topicT, Partitioning: galgo.ToPartition(0), MessagesCount: 1, Batch: b,
	}.Append(nil))
}

// storedAt sends a frame of sendFrame, and checks the offset in its confirmation.
func (c *sharedConn) storedAt(want uint64, frame []byte) {
	c.t.Helper()
	if placed, err := wire.DecodeSendConfirmations(c.want(galgo.CodeOK, frame)); err != nil || placed[0].BaseOffset != want {
		c.t.Fatalf("stored at %+v, %v; want offset %d", placed, err, want)
	}
}

// pollFrame returns a poll of that partition.
func (c *sharedConn) pollFrame(r wire.Route, from uint64, wait time.Duration) []byte {
	return c.frame(wire.CommandPollDeferred, r.Incarnation, wire.DeferredPollRequest{
		PollMessagesRequest: wire.PollMessagesRequest{
			Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: streamS, Topic: topicT,
			Partition: codec.Partition(0), Strategy: galgo.FromOffset(from), Count: 100,
		},
		Wait: wire.Wait{For: uint64(wait.Microseconds()), TimeLeft: 600e6, MinCount: 1, MaxBytes: 1 << 20},
	}.Append(nil))
}

// polled decodes the reply to such a poll.
func (c *sharedConn) polled(body []byte) []galgo.Message {
	c.t.Helper()
	polled, err := wire.DecodePolledMessages(append(body[:wire.PollPrefixSize:wire.PollPrefixSize], body[wire.PollPrefixSize+wire.PartitionContextSize:]...))
	if err != nil {
		c.t.Fatal(err)
	}
	return polled.Messages
}
