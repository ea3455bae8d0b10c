package peer

import (
	"bufio"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/big"
	"net"
	"sync"
)

// anonymous is the TLS of a node without Options.TLS. Nobody checks its certificate; see TLS.Roots.
var anonymous = &TLS{Certificate: sync.OnceValue(func() *tls.Certificate {
	seed := make([]byte, ed25519.SeedSize)
	rand.Read(seed)
	key, template := ed25519.NewKeyFromSeed(seed), &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		panic(fmt.Sprintf("peer: make a certificate: %v", err))
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
})}

// startsTLS reports whether a handshake that has begun without TLS continues with it after the challenge. The proofs
// cover both messages, so a man in the middle cannot change the outcome.
func startsTLS(h *hello, c *challenge, t *transcript) bool {
	return t.binding == nil && c.proves && !(h.plaintext && c.plaintext)
}

func (t *TLS) dial(conn net.Conn, n Node) *tls.Conn {
	return tls.Client(&gatheringConn{Conn: conn}, t.client(n))
}

func (t *TLS) accept(conn net.Conn) *tls.Conn {
	return tls.Server(bufferedConn{conn, bufio.NewReaderSize(conn, readBuffer)}, t.server())
}

// bufferedConn reads several TLS records with one system call.
type bufferedConn struct {
	net.Conn
	r *bufio.Reader
}

func (c bufferedConn) NetConn() net.Conn          { return c.Conn }
func (c bufferedConn) Read(b []byte) (int, error) { return c.r.Read(b) }

// tlsRecordMax is the most bytes that one TLS record carries.
const tlsRecordMax = 16 << 10

func isTLS(conn net.Conn) bool {
	_, is := conn.(*tls.Conn)
	return is
}

// gatheredMax is the number of bytes at which gathered TLS records are written.
const gatheredMax = 128 << 10

// gatheringConn writes several TLS records with one system call, where package tls would make one for each 16 KiB.
type gatheringConn struct {
	net.Conn

	mu        sync.Mutex // The reader of a TLS connection may write an alert.
	gathering bool
	records   []byte
}

func (c *gatheringConn) NetConn() net.Conn { return c.Conn }

func (c *gatheringConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.gathering && len(c.records) == 0 && len(b) > 0 {
		return c.Conn.Write(b)
	}
	c.records = append(c.records, b...)
	if len(c.records) == 0 || c.gathering && len(c.records) < gatheredMax {
		return len(b), nil
	}
	_, err := c.Conn.Write(c.records)
	c.records = c.records[:0]
	return len(b), err
}

func (c *gatheringConn) setGathering(on bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gathering = on
}

// writeBuffers writes to a dialed connection with few system calls.
func writeBuffers(conn net.Conn, buffers net.Buffers) error {
	secured, ok := conn.(*tls.Conn)
	if !ok {
		_, err := buffers.WriteTo(conn)
		return err
	}
	below := secured.NetConn().(*gatheringConn)
	below.setGathering(true)
	_, err := buffers.WriteTo(conn)
	below.setGathering(false)
	if err == nil {
		_, err = below.Write(nil)
	}
	return err
}
