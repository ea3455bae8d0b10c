package transport

import (
	"net"
	"testing"
)

// Raw system calls leave the monitor of Go's runtime asleep, which freezes other goroutines of the program that links
// the client or a test server.
func TestLibrariesUsePlainSockets(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	dialed, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer dialed.Close()
	incoming, err := ListenTCP(l, nil).Accept()
	if err != nil {
		t.Fatal(err)
	}
	accepted, err := incoming.Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	for _, c := range []Conn{OverStream(dialed), accepted} {
		if _, plain := c.(stream).Conn.(*net.TCPConn); !plain {
			t.Errorf("frames go over a %T", c.(stream).Conn)
		}
	}
}
