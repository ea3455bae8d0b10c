package transport_test

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"runtime"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"galgo/internal/protocol/iggy/framed"
	"galgo/internal/protocol/transport"
)

func TestQUICConnectionEndsWithItsAuthority(t *testing.T) {
	pair, err := transport.SelfSigned("localhost")
	if err != nil {
		t.Fatal(err)
	}
	template := *pair.Leaf
	template.ExtKeyUsage = nil
	pair.Certificate[0], _ = x509.CreateCertificate(nil, &template, &template, template.PublicKey, pair.PrivateKey)
	pair.Leaf, _ = x509.ParseCertificate(pair.Certificate[0])
	trusted, config := x509.NewCertPool(), &tls.Config{Certificates: []tls.Certificate{pair}}
	trusted.AddCert(pair.Leaf)
	a := transport.AuthoritiesOf(trusted)
	a.VerifyClients(config, true)
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l, err := framed.ListenQUIC(udp, config, framed.QUICOptions{Streams: 1, InitialMTU: 65535, Window: 1 << 20, StreamWindow: 1 << 20, HandshakeTime: 5 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := quic.DialAddr(t.Context(), l.Addr().String(), &tls.Config{Certificates: config.Certificates, InsecureSkipVerify: true}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.Accept(); err != nil {
		t.Fatal(err)
	}
	runtime.GC()
	for want, roots := range []*x509.CertPool{trusted.Clone(), x509.NewCertPool()} {
		if closed := a.CloseUntrusted(roots); closed != want {
			t.Fatalf("%d connections are closed, want %d", closed, want)
		}
	}
	<-client.Context().Done()
}
