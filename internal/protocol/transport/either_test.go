package transport

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
)

func TestOnePortWithAndWithoutTLS(t *testing.T) {
	pair, err := SelfSigned("localhost")
	if err != nil {
		t.Fatal(err)
	}
	l := ListenEither(nil, &tls.Config{Certificates: []tls.Certificate{pair}, SessionTicketsDisabled: true}).(*streamListener)
	for _, secure := range []bool{false, true} {
		near, far := net.Pipe()
		defer far.Close()
		if secure {
			near = tls.Client(near, &tls.Config{InsecureSkipVerify: true})
		}
		const sent = "\x00\x00\x00\x01a"
		go io.WriteString(near, sent)
		conn, err := l.open(t.Context(), far)
		if err != nil {
			t.Fatal(err)
		}
		got := make([]byte, len(sent))
		if _, err := io.ReadFull(conn, got); err != nil || string(got) != sent {
			t.Errorf("with TLS %v: read %q, %v", secure, got, err)
		}
	}
}
