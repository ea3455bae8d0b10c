package framed

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"galgo/internal/protocol/transport"
	"galgo/internal/sys/freeport"
)

// listenForTest is a QUIC listener and what its clients trust.
func listenForTest(t *testing.T) (*quicListener, *tls.Config) {
	t.Helper()
	pair, err := transport.SelfSigned("localhost")
	if err != nil {
		t.Fatal(err)
	}
	ports, err := freeport.Take(1) // a test binds it again when the listener is closed
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(pair.Leaf)
	return listenAt(t, freeport.Loopback(ports[0]), &tls.Config{Certificates: []tls.Certificate{pair}}), &tls.Config{RootCAs: roots}
}

func listenAt(t *testing.T, address string, config *tls.Config) *quicListener {
	t.Helper()
	socket, err := net.ListenPacket("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	l, err := ListenQUIC(socket, config, QUICOptions{
		Streams: 1, InitialMTU: 65535, Window: 1 << 20, StreamWindow: 1 << 20, HandshakeTime: 5 * time.Second, ResetKey: &[32]byte{7},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.(*quicListener)
}

func TestARestartedServerResetsItsFormerConnections(t *testing.T) {
	l, config := listenForTest(t)
	address := l.Addr().String()
	c, err := quic.DialAddr(t.Context(), address, config, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.Accept(); err != nil {
		t.Fatal(err)
	}
	l.socket.Close() // as in a crash, the client is told nothing
	l.Close()
	listenAt(t, address, &tls.Config{})
	if s, err := c.OpenStream(); err == nil {
		s.Write(make([]byte, 100))
	}
	<-c.Context().Done()
	if err := context.Cause(c.Context()); !errors.As(err, new(*quic.StatelessResetError)) {
		t.Errorf("the connection ends with %v, want a reset", err)
	}
}

// QUIC handshakes are bounded in number: one more is refused. When there are many, new peers have to
// prove their address.
func TestQUICHandshakesAreCounted(t *testing.T) {
	l, config := listenForTest(t)
	dial := func() (transport.Conn, error) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		return DialQUIC(ctx, l.Addr().String(), config)
	}
	l.pending.Store(handshakesMax)
	if c, err := dial(); err == nil {
		c.Close()
		t.Error("one more than the bound is let in")
	}
	for _, waiting := range []int64{0, handshakesTrusted} {
		l.pending.Store(waiting)
		c, err := dial()
		if err != nil {
			t.Fatalf("%d others are waiting: %v", waiting, err)
		}
		peer, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		for l.pending.Load() != waiting { // another goroutine counts it
			time.Sleep(time.Millisecond)
		}
		c.Close()
		peer.Close()
	}
	if n := l.pending.Load(); n != handshakesTrusted {
		t.Errorf("%d are waiting after the connections ended, want %d", n, handshakesTrusted)
	}
}

// Stop leaves open connections working, and Close releases the port.
//
// It fails without any of these:
//   - the port stays bound until the connections are closed
//   - a response goes only to the request with its number
func TestStopLeavesConnections(t *testing.T) {
	l, config := listenForTest(t)
	c, err := DialQUIC(t.Context(), l.Addr().String(), config)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	peer, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Stop(); err != nil {
		t.Error(err)
	}
	if _, err := l.Accept(); err == nil {
		t.Error("accepted after the stop")
	}
	server, err := peer.Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	ask := frameOf(10)
	if _, err := c.Write(ask); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, len(ask))
	for n := 0; n < len(got); {
		k, err := server.Read(got[n:])
		if err != nil {
			t.Fatal(err)
		}
		n += k
	}
	other, right := answerTo(8), answerTo(7)
	if err := server.WriteFrames(&net.Buffers{other, right}); err != nil {
		t.Fatal(err)
	}
	got = make([]byte, 2*len(right))
	n, err := c.Read(got)
	if err != nil || n != len(right) || got[200] != 7 {
		t.Errorf("%d bytes, %v, of the answer to %d; want the one to 7", n, err, got[200])
	}
	server.Close()
	l.Close()
	socket, err := net.ListenPacket("udp", l.Addr().String())
	if err != nil {
		t.Fatalf("the port is not given up: %v", err)
	}
	socket.Close()
}

// answerTo is a reply to the request with this number.
func answerTo(number byte) []byte {
	f := frameOf(0)
	f[60], f[200] = 8, number
	return f
}
