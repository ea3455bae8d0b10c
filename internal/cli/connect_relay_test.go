package cli

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"galgo/client/clienttest"
	"galgo/internal/protocol/transport"
)

// relay stands before a scripted server, and records what clients send. It accepts connections with and without TLS, so a
// secret that a command is willing to send does arrive.
type relay struct {
	server  *clienttest.Server
	address string
	// caFile has its certificate, and keyFile the key of that.
	caFile, keyFile string
	certificate     atomic.Pointer[tls.Certificate]

	mu       sync.Mutex
	recorded map[string]string // by overTLS or inTheClear
}

const (
	overTLS, inTheClear = "over TLS", "in the clear"
	// clientCertificate is recorded for a client that presents one.
	clientCertificate = "a client certificate"
)

func writePEM(t *testing.T, kind string, der []byte) string {
	path := filepath.Join(t.TempDir(), "file.pem")
	noError(t, os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
	return path
}

func startRelay(t *testing.T) *relay {
	server, environ := start(t)
	scriptUsers(server)
	pair, err := transport.SelfSigned("localhost", "127.0.0.1")
	noError(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	noError(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	t.Cleanup(func() { l.Close() })
	r := &relay{server: server, address: l.Addr().String(), recorded: map[string]string{}}
	r.caFile, r.keyFile = writePEM(t, "CERTIFICATE", pair.Certificate[0]), writePEM(t, "PRIVATE KEY", key)
	r.certificate.Store(&pair)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go r.forward(conn, strings.TrimPrefix(environ[0], "GALGO_ADDRESS="))
		}
	}()
	return r
}

type peekedConn struct {
	net.Conn
	in *bufio.Reader
}

func (c peekedConn) Read(b []byte) (int, error) { return c.in.Read(b) }

func (r *relay) forward(conn net.Conn, to string) {
	defer conn.Close()
	in, way := bufio.NewReader(conn), inTheClear
	conn = peekedConn{conn, in}
	first, _ := in.Peek(3)
	if string(first) == "\x16\x03\x01" {
		secure := tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{*r.certificate.Load()}, ClientAuth: tls.RequestClientCert})
		if secure.Handshake() != nil {
			return
		}
		conn, way = secure, overTLS
		if len(secure.ConnectionState().PeerCertificates) > 0 {
			r.record(way, clientCertificate)
		}
	}
	server, err := net.Dial("tcp", to)
	if err != nil {
		return
	}
	defer server.Close()
	go func() {
		io.Copy(conn, server)
		conn.Close()
	}()
	for b := make([]byte, 4096); err == nil; {
		var n int
		n, err = conn.Read(b)
		r.record(way, string(b[:n]))
		server.Write(b[:n])
	}
}

func (r *relay) record(way, text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.recorded[way] += text
}

// take returns what has been recorded since the last call.
func (r *relay) take() (recorded map[string]string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	recorded, r.recorded = r.recorded, map[string]string{}
	return recorded
}
