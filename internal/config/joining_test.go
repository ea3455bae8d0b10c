package config

import (
	"slices"
	"strings"
	"testing"
)

func TestPeerAddressStandsForTheOwnEntry(t *testing.T) {
	c, _ := mustLoad(t, LoadInput{
		Hostname: "host-4", Flags: map[string]string{"join": "10.0.0.1:9090,b.example:9090", "zone": "z", "replace": "true"},
		Set: []string{"cluster.peer_address=10.0.0.4:9090", "cluster.auth.shared_secret=" + strings.Repeat("s", secretMin), "tcp.address=0.0.0.0:8091"},
	})
	self, _ := c.Cluster.Self()
	if !c.Cluster.HasLinks() || self.Name != "host-4" || self.PeerAddress() != "10.0.0.4:9090" || c.Listen().TCP != "0.0.0.0:8091" {
		t.Errorf("the node is %+v, and listens at %+v", self, c.Listen())
	}
	if c.Cluster.Zone != "z" || !slices.Equal(c.Cluster.Join, []string{"10.0.0.1:9090", "b.example:9090"}) {
		t.Errorf("zone %q, join %q", c.Cluster.Zone, c.Cluster.Join)
	}
}

func TestJoiningIsRefused(t *testing.T) {
	const own = "cluster.peer_address=10.0.0.4:9090"
	secret := "cluster.auth.shared_secret=" + strings.Repeat("s", secretMin)
	for _, c := range []struct {
		set []string
		key string
	}{
		{[]string{"cluster.join=10.0.0.1:9090"}, joinSetting},
		{[]string{own, secret, "cluster.join=10.0.0.1"}, joinSetting},
		{[]string{own, secret, "cluster.node_name=a,b"}, "cluster.node_name"},
		{[]string{own}, "cluster.auth.shared_secret"},
		{[]string{"cluster.peer_address=0.0.0.0:9090"}, peerAddressSetting},
	} {
		if p := onlyProblem(t, LoadInput{Hostname: "h", Set: c.set}); p.Key != c.key {
			t.Errorf("%q: %v, want a problem of %s", c.set, p, c.key)
		}
	}
}

func TestUnlistedNodeJoinsTheListedOnes(t *testing.T) {
	load := func(name, index string) Cluster {
		c, _ := mustLoad(t, LoadInput{Hostname: name, Set: []string{
			"cluster.enabled=true", "cluster.auth.enabled=true", "cluster.auth.shared_secret=" + strings.Repeat("s", secretMin), "replica_id=" + index,
			"http.enabled=false", "quic.enabled=false", "websocket.enabled=false", "cluster.peer_address=" + name + ".example:9090",
			"cluster.nodes.0.name=a", "cluster.nodes.0.ip=a.example", "cluster.nodes.0.ports.tcp=8090", "cluster.nodes.0.ports.tcp_replica=9090",
		}})
		return c.Cluster
	}
	if founder := load("a", "0"); len(founder.Join) > 0 {
		t.Errorf("the founder joins %q", founder.Join)
	}
	later := load("b", "1")
	if self, _ := later.Self(); self.Name != "b" || self.Ports.Kafka != 0 || !slices.Equal(later.Join, []string{"a.example:9090"}) {
		t.Errorf("the later node is %+v, and joins %q", self, later.Join)
	}
}
