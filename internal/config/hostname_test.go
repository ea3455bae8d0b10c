package config

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

// clusterOfHosts returns a configuration of nodes with equal ports.
func clusterOfHosts(hosts ...string) Config {
	c := clusterOf(len(hosts))
	for i, host := range hosts {
		c.Cluster.Nodes[i].IP, c.Cluster.Nodes[i].Ports = host, c.Cluster.Nodes[0].Ports
	}
	return c
}

func TestNodesByHostName(t *testing.T) {
	for host, bound := range map[string]string{"galgo-0.galgo": "0.0.0.0", "a.example.com.": "0.0.0.0", "3com": "0.0.0.0", "localhost": "localhost"} {
		c := clusterOfHosts(host, "b", "c")
		if err := c.Validate(); err != nil {
			t.Errorf("%s: %v", host, err)
		}
		n, advertisedHost := c.Cluster.Nodes[0], c.AdvertisedNodes(Bound{}, netip.Addr{})[0].Host
		if n.PeerBind() != bound+":9090" || n.PeerAddress() != host+":9090" || advertisedHost != host {
			t.Errorf("%s: bound %s, dialed %s, told %s", host, n.PeerBind(), n.PeerAddress(), advertisedHost)
		}
	}
	for _, host := range []string{"", ".", "10.0.0.256", "10.0.1", "a:9090", "[::1]", "a..svc", "a.$(NAMESPACE).svc", "tcp://a"} {
		wantText(t, clusterOfHosts(host, "b", "c").Validate(), "cluster.nodes.0.ip", "host name")
	}
	wantText(t, clusterOfHosts("a", "b", "A.").Validate(), "cluster.nodes.2.ports.tcp", "a:8090")
}

func TestEqualPortsAtAdvertisedNames(t *testing.T) {
	c := clusterOfHosts("0.0.0.0", "0.0.0.0", "0.0.0.0")
	for i := range c.Cluster.Nodes {
		c.Cluster.Nodes[i].AdvertisedAddress = fmt.Sprint("galgo-", i)
	}
	if err := c.Validate(); err != nil {
		t.Error(err)
	}
}

func TestReplicaByHostName(t *testing.T) {
	text := CurrentTOML(clusterOfHosts("galgo-10.svc", "galgo-1.svc", "db.east", "db.west", "10.0.0.1"), Bound{})
	file := writeFile(t, strings.Replace(text, "replica_id = 0\n", "", 1))
	for hostname, want := range map[string]int{"galgo-1": 1, "Galgo-10": 0, "db.west": 3, "node-4.example.com": 4} {
		// The variable is empty in a pod that has no label with its index.
		c, s := mustLoad(t, LoadInput{File: file, Hostname: hostname, Env: []string{"GALGO_REPLICA_ID="}})
		if from := s.Of("replica_id").Where; c.Cluster.ReplicaID != want || from != "host name "+hostname {
			t.Errorf("%s is replica %d by %s, want %d", hostname, c.Cluster.ReplicaID, from, want)
		}
	}
	for _, hostname := range []string{"", "galgo", "db", "10"} {
		wantText(t, onlyProblem(t, LoadInput{File: file, Hostname: hostname}), "--replica-id", "host name")
	}
	if c, _ := mustLoad(t, LoadInput{File: file, Hostname: "galgo-1", Env: []string{"GALGO_REPLICA_ID=0"}}); c.Cluster.ReplicaID != 0 {
		t.Error("the host name wins over the variable")
	}
}
