package transport

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"runtime"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
)

func TestQUICConnectionEndsWithItsAuthority(t *testing.T) {
	pair, err := SelfSigned("localhost")
	if err != nil {
		t.Fatal(err)
	}
	template := *pair.Leaf
	template.ExtKeyUsage = nil
	pair.Certificate[0], _ = x509.CreateCertificate(nil, &template, &template, template.PublicKey, pair.PrivateKey)
	pair.Leaf, _ = x509.ParseCertificate(pair.Certificate[0])
	a, config := new(Authorities), &tls.Config{Certificates: []tls.Certificate{pair}}
	a.current = x509.NewCertPool()
	a.current.AddCert(pair.Leaf)
	a.VerifyClients(config, true)
	l := listenAt(t, "127.0.0.1:0", config)
	client, err := quic.DialAddr(t.Context(), l.Addr().String(), &tls.Config{Certificates: config.Certificates, InsecureSkipVerify: true}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.Accept(); err != nil {
		t.Fatal(err)
	}
	runtime.GC()
	for want, roots := range []*x509.CertPool{a.current.Clone(), x509.NewCertPool()} {
		if closed, _ := a.clients.closeUntrusted(roots); closed != want {
			t.Fatalf("%d connections are closed, want %d", closed, want)
		}
	}
	<-client.Context().Done()
}

func TestEndedConnectionsAreForgotten(t *testing.T) {
	var clients certifiedClients
	clients.add(&certifiedClient{conn: new(net.TCPConn)})
	for left := true; left; time.Sleep(time.Millisecond) {
		runtime.GC()
		left = false
		clients.all.Range(func(_, _ any) bool { left = true; return false })
	}
}
