package iggy

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"testing"
	"time"

	"galgo/internal/backend"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/transport"
)

// duringNextPoll calls do while the node has the next poll, and returns a channel that is closed afterwards.
func (c *carried) duringNextPoll(do func()) <-chan struct{} {
	done := make(chan struct{})
	once := sync.OnceFunc(func() { do(); close(done) })
	c.node.Between(func() {
		c.node.OnPoll = func(backend.PollRequest, func(backend.PollReply)) bool { once(); return false }
	})
	return done
}

// tappedListener hands out the server's end of each connection.
type tappedListener struct {
	transport.Listener
	opened chan<- transport.Conn
}

func (l tappedListener) Accept() (transport.Incoming, error) {
	in, err := l.Listener.Accept()
	return tappedIncoming{in, l.opened}, err
}

type tappedIncoming struct {
	transport.Incoming
	opened chan<- transport.Conn
}

func (in tappedIncoming) Open(ctx context.Context) (transport.Conn, error) {
	conn, err := in.Incoming.Open(ctx)
	in.opened <- conn
	return conn, err
}

func overTappedCarrier(t *testing.T, over carrier) (*carried, <-chan transport.Conn) {
	listen, opened := over.listen, make(chan transport.Conn, 2)
	over.listen = func(t testing.TB, secure *tls.Config) transport.Listener {
		return tappedListener{listen(t, secure), opened}
	}
	return overCarrier(t, over), opened
}

func TestASmallPollWhoseClientHasLeftCommitsNothing(t *testing.T) {
	eachCarrier(t, func(t *testing.T, over carrier) {
		c, opened := overTappedCarrier(t, over)
		staying, leaving := c.signedIn(), c.signedIn()
		staying.makeTopic(1)
		staying.sendTo(0, "a")
		both := len(staying.mustRead(wire.CommandGetClients, nil))
		sent := make(chan struct{})
		_, served := <-opened, <-opened
		left := c.duringNextPoll(func() {
			<-sent
			leaving.conn.Close()
			// Over QUIC a close returns before the server knows of it.
			for begun := time.Now(); over.kind == wire.TransportQUIC && !transport.BacklogOf(served).Closed && time.Since(begun) < 10*time.Second; {
				time.Sleep(time.Millisecond)
			}
		})
		leaving.send(leaving.commandHeader(wire.CommandPollMessages), committing)
		close(sent)
		<-left
		for len(staying.mustRead(wire.CommandGetClients, nil)) == both {
			time.Sleep(time.Millisecond)
		}
		if staying.unread() != 1 {
			t.Error("the message is skipped")
		}
	})
}

func TestAPollOverAHalfClosedConnectionCommits(t *testing.T) {
	c := overCarrier(t, carriers[0])
	conn, err := net.Dial("tcp", c.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	p := c.peerOver(conn)
	p.login("iggy", "iggy")
	p.makeTopic(1)
	p.sendTo(0, "a")
	c.duringNextPoll(func() { conn.(*net.TCPConn).CloseWrite() })
	if got, left := payloads(p.poll(committing)), c.signedIn().unread(); len(got) != 1 || left != 0 {
		t.Errorf("the poll has %q, and leaves %d", got, left)
	}
}

func TestAPollWhoseClientLeavesDuringTheCommitSkipsNothing(t *testing.T) {
	eachCarrier(t, func(t *testing.T, over carrier) {
		c, opened := overTappedCarrier(t, over)
		staying, leaving := c.signedIn(), c.signedIn()
		_, served := <-opened, <-opened
		staying.makeTopic(1)
		staying.sendTo(0, "a")
		held := c.holdNextStore()
		leaving.send(leaving.commandHeader(wire.CommandPollMessages), committing)
		reply := <-held
		leaving.conn.Close()
		for begun := time.Now(); !transport.BacklogOf(served).Closed && time.Since(begun) < 10*time.Second; {
			time.Sleep(time.Millisecond)
		}
		reply()
		if staying.unread() != 1 {
			t.Error("the message is skipped")
		}
	})
}
