//go:build linux

package iggy

import (
	"net"
	"slices"
	"testing"
	"time"

	"galgo"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// A client that writes its requests in pieces, with Nagle's algorithm on, is not slowed down by
// delayed acknowledgements.
func TestRequestsInPiecesAreAnsweredAtOnce(t *testing.T) {
	r := overCarrier(t, carriers[0])
	dial := func() net.Conn {
		conn, err := net.Dial("tcp", r.addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		conn.(*net.TCPConn).SetNoDelay(false)
		return conn
	}
	present, older := r.peerOver(dial()), &classicPeer{t: t, conn: dial()}
	present.login("iggy", "iggy")
	older.must(classic.CommandLogin, classicLogin("iggy", "iggy", "0.10.0"))
	present.makeTopic(1)
	send := func() []byte {
		h := present.header(wire.OperationSendMessages)
		return h.AppendFrame(nil, sendBody(t, s0, t0, galgo.ToPartition(0), "a"))
	}
	for name, c := range map[string]struct {
		conn   net.Conn
		frame  func() []byte
		header int
		answer func()
	}{
		"protocol 0.11":        {present.conn, send, wire.HeaderSize, func() { present.receive() }},
		"the one before":       {older.conn, func() []byte { return classicFrame(wire.CommandGetStream, idents("s")) }, 8, func() { older.receive() }},
		"within a long header": {present.conn, send, 8, func() { present.receive() }},
	} {
		var took []time.Duration
		for range 60 { // systems acknowledge the first pieces of a connection at once
			frame, start := c.frame(), time.Now()
			c.conn.Write(frame[:c.header])
			c.conn.Write(frame[c.header:])
			c.answer()
			took = append(took, time.Since(start))
		}
		if median := slices.Sorted(slices.Values(took[30:]))[15]; median > 20*time.Millisecond {
			t.Errorf("%s: a request takes %v", name, median)
		}
	}
}
