package node

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/cluster/peer"
	"galgo/internal/config"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/memnet"
	"galgo/internal/vsr/membership"
)

// issue replaces a file by a new key with a certificate for *.nodes.test and names, which is its own authority.
func issue(t *testing.T, file string, boot time.Duration, names ...string) {
	t.Helper()
	public, key, _ := ed25519.GenerateKey(rand.Reader)
	c := &x509.Certificate{DNSNames: append(names, "*.nodes.test"), NotBefore: time.Now(), NotAfter: time.Now().Add(boot)}
	der, err := x509.CreateCertificate(rand.Reader, c, c, public, key)
	keyDER, keyErr := x509.MarshalPKCS8PrivateKey(key)
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})...)
	if err := errors.Join(err, keyErr, os.WriteFile(file+".new", text, 0o600), os.Rename(file+".new", file)); err != nil {
		t.Fatal(err)
	}
}

// Nodes that make no new connection warn before their certificates end. After certificate and authority
// are renewed, a node that restarts joins those that kept running. The time is virtual.
func TestCertificatesAreRenewed(t *testing.T) {
	configs, file := members(t, 3), filepath.Join(t.TempDir(), "all.pem")
	for i := range configs {
		c := &configs[i]
		c.Cluster.Nodes[i].IP = c.Cluster.Nodes[i].Name + ".nodes.test"
		c.Cluster.Timing = config.Default().Cluster.Timing
		c.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", 32)}
		c.Cluster.TLS = config.ClusterTLS{Enabled: true, CertFile: file, KeyFile: file, CAFile: file}
		c.TCP.TLS = config.TLS{Enabled: true, Certificate: config.Certificate{CertFile: file, KeyFile: file}}
	}
	const watched = 3 // tcp.tls, cluster.tls and its ca_file
	synctest.Test(t, func(t *testing.T) {
		var warnings atomic.Int32
		log := slog.New(onMessage{slog.DiscardHandler, func(msg string) {
			if strings.Contains(msg, "expires soon") {
				warnings.Add(1)
			}
		}})
		network := memnet.New(time.Millisecond)
		start := func(i int, d *memdisk.Disk) *running {
			return beginWith(t, Options{Config: configs[i], Log: log, Network: network.Host(configs[i].Cluster.Nodes[i].IP)}, d)
		}
		issue(t, file, 14*24*time.Hour+certificateInterval/2)
		nodes := []*running{start(0, empty()), start(1, empty()), start(2, empty())}
		for _, p := range nodes {
			p.serves(t)
		}
		early := warnings.Load()
		time.Sleep(certificateInterval + time.Second)
		if got := warnings.Load(); early != 0 || got != 3*watched {
			t.Errorf("%d warnings at the start and %d later, want 0 and %d", early, got, 3*watched)
		}

		issue(t, file, 90*24*time.Hour)
		nodes[2].stop()
		d, err := nodes[2].ends(t)
		if err != nil {
			t.Fatal(err)
		}
		select {
		case <-start(2, d).ready:
		case <-time.After(certificateInterval / 2):
			t.Fatal("the node with the new certificate does not serve")
		}
		time.Sleep(10 * time.Second)
		if s := nodes[0].node.cluster.links.Status(2); !s.Connected || !s.Accepted {
			t.Errorf("the links to the node with the new certificate: %+v", s)
		}
	})
}

// The first node that gets a certificate reaches the others only with cluster.tls.allow_unverified.
func TestCertificatesAreIntroducedOneByOne(t *testing.T) {
	file := filepath.Join(t.TempDir(), "own.pem")
	watch(t, 2, func(w *watched) {
		issue(w.T, file, 90*24*time.Hour, "n0", "n1")
		nodes := w.startAll()
		for _, step := range []struct {
			node              int
			unverified, links bool
		}{{0, false, false}, {0, true, true}, {1, true, true}, {0, false, true}, {1, false, true}} {
			w.options.Config.Cluster.TLS = config.ClusterTLS{Enabled: true, CertFile: file, KeyFile: file, CAFile: file, AllowUnverified: step.unverified}
			nodes[step.node] = w.start(step.node, w.halt(nodes[step.node]))
			time.Sleep(2 * peer.RedialWithin)
			other := nodes[1-step.node]
			other.serves(w.T)
			if s := other.node.cluster.links.Status(membership.NodeID(step.node)); (s.Connected && s.Accepted) != step.links {
				w.Fatalf("after %+v: %+v", step, s)
			}
		}
	})
}
