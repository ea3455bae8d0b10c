package config

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestHostSetsAllListeners(t *testing.T) {
	secret := "cluster.auth.shared_secret=" + strings.Repeat("s", secretMin)
	for _, c := range []struct {
		host string
		set  []string
		want string
	}{
		{"10.0.0.4", nil, "0.0.0.0:8090 0.0.0.0:9092 0.0.0.0:3000 10.0.0.4 ;"},
		{"10.0.0.4", []string{secret, "http.address=127.0.0.1:80"}, "0.0.0.0:8090 0.0.0.0:9092 127.0.0.1:80 10.0.0.4 10.0.0.4:9090;"},
		{"127.0.0.2", []string{"cluster.auth.secret_file=s"}, "127.0.0.2:8090 127.0.0.2:9092 127.0.0.2:3000 127.0.0.2 127.0.0.2:9090;"},
		{"a.example", []string{secret, "cluster.peer_address=10.0.0.4:1"}, "a.example 10.0.0.4:1;"},
		{"fd00::4", []string{secret}, "fd00::4 [fd00::4]:9090;"},
		{"fd00::4", nil, "fd00::4 ;"},
		{"10.0.0.4:9090", nil, "without a port"},
		{"0.0.0.0", nil, "at which others reach"},
	} {
		cfg, sources, err := Load(LoadInput{Hostname: "n", Flags: map[string]string{"host": c.host}, Set: c.set})
		at := cfg.Listen()
		got := fmt.Sprintf("%s %s %s %s %s; %v", at.TCP, at.Kafka, at.HTTP, cfg.AdvertisedNodes(Bound{}, netip.Addr{})[0].Host, cfg.Cluster.PeerAddress, err)
		if !strings.Contains(got, c.want) || len(sources.Warnings) > 0 {
			t.Errorf("--host %s %q: got %s %q, want %s", c.host, c.set, got, sources.Warnings, c.want)
		}
	}
}
