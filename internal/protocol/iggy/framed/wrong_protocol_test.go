package framed

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"testing"

	"galgo/internal/protocol/transport"
)

// A peer that starts with the wrong protocol gets a WrongProtocolError with a hint. A peer that
// starts correctly and then fails does not.
func TestWrongProtocolsAreRecognised(t *testing.T) {
	pair, err := transport.SelfSigned("localhost")
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{pair}}
	for name, c := range map[string]struct {
		listener func(net.Listener) transport.Listener
		said     string
		spoke    string // empty: the peer uses the right protocol
	}{
		"a request at a port for TLS":    {func(l net.Listener) transport.Listener { return transport.ListenTCP(l, config) }, "\x04\x00\x00\x00\x01\x00\x00\x00", "unknown data that begins with the bytes 04000000"},
		"HTTP at a port for TLS":         {func(l net.Listener) transport.Listener { return transport.ListenTCP(l, config) }, "GET / HTTP/1.1\r\n\r\n", "an HTTP request"},
		"a handshake that ends early":    {func(l net.Listener) transport.Listener { return transport.ListenTCP(l, config) }, "\x16\x03\x01\x02\x00", ""},
		"a request at one for WebSocket": {func(l net.Listener) transport.Listener { return ListenWebSocket(l, nil, 1<<20) }, "\x04\x00\x00\x00\x01\x00\x00\x00", "unknown data that begins with the bytes 04000000"},
		"TLS at one for plain WebSocket": {func(l net.Listener) transport.Listener { return ListenWebSocket(l, nil, 1<<20) }, "\x16\x03\x01\x02\x00", "a TLS handshake"},
		"half a request to upgrade":      {func(l net.Listener) transport.Listener { return ListenWebSocket(l, nil, 1<<20) }, "GET / HTTP/1.1\r\n", ""},
	} {
		server, client := net.Pipe()
		var peer sync.WaitGroup
		peer.Go(func() { saidBy(client, []byte(c.said)) })
		incoming, err := c.listener(oneConn{server}).Accept()
		if err != nil {
			t.Fatal(err)
		}
		_, err = incoming.Open(context.Background())
		foreign, ok := errors.AsType[*transport.WrongProtocolError](err)
		if ok != (c.spoke != "") || ok && foreign.Sent != c.spoke {
			t.Errorf("%s: refused with %v, want one who spoke %q", name, err, c.spoke)
		}
		peer.Wait()
	}
}
