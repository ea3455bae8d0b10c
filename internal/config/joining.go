package config

import (
	"cmp"
	"errors"
	"net"
	"slices"
	"strconv"
)

const (
	peerAddressSetting = "cluster.peer_address"
	joinSetting        = "cluster.join"

	awaitRecoverySetting = "cluster.await_recovery"
)

// HasLinks reports whether the node listens for other nodes. A cluster of one does so only with a secret, which a node
// that wants to join must know.
func (c Cluster) HasLinks() bool { return c.Enabled && (len(c.Nodes) > 1 || c.Auth.Enabled) }

func checkPeerAddress(text string) error {
	if _, _, err := net.SplitHostPort(text); err != nil || checkAdvertised(text) != nil {
		return errors.New("want host:port that the other nodes can dial, such as 10.0.0.4:9090")
	}
	return nil
}

// ownEntry makes cluster.peer_address stand for a cluster.nodes with only this node, which has the ports of its listeners.
// A node that cluster.nodes does not list joins the listed ones, so that founders and later nodes can share one file.
func (l *loader) ownEntry(hostname string) {
	c := &l.cfg
	name, listed := cmp.Or(c.Cluster.NodeName, hostname), c.Cluster.Nodes
	isSelf := func(n Node) bool { return sameMachine(n.Name, name) || n.PeerAddress() == c.Cluster.PeerAddress }
	if checkPeerAddress(c.Cluster.PeerAddress) != nil || slices.ContainsFunc(listed, isSelf) {
		return
	}
	port := func(t Transport) int {
		if !t.Enabled {
			return 0
		}
		return portOf(t.Address)
	}
	n := Node{
		Name: name, IP: hostOf(c.Cluster.PeerAddress), AdvertisedAddress: cmp.Or(hostOf(c.TCP.AdvertisedAddress), c.TCP.AdvertisedAddress),
		Ports: Ports{
			TCP: port(c.TCP.Transport), QUIC: port(c.QUIC.Transport), HTTP: port(c.HTTP.Transport), WebSocket: port(c.WebSocket.Transport),
			Kafka: port(c.Kafka.Transport), TCPReplica: portOf(c.Cluster.PeerAddress),
		},
	}
	for _, founder := range listed {
		if !slices.Contains(c.Cluster.Join, founder.PeerAddress()) {
			c.Cluster.Join = append(c.Cluster.Join, founder.PeerAddress())
		}
		if founder.Ports.Kafka == 0 { // kafka.enabled is true by default, and an entry without the port is what disables it.
			n.Ports.Kafka = 0
		}
		c.Cluster.ReplicaID = 0
	}
	c.Cluster.Enabled, c.Cluster.Auth.Enabled, c.Cluster.Nodes = true, true, []Node{n}
	for _, key := range []string{"cluster.enabled", "cluster.auth.enabled", "replica_id", nodesKey} {
		l.sources.of[key] = l.sources.Of(peerAddressSetting)
	}
}

// joining checks the settings with which a node joins a cluster.
func (v *validation) joining(c *Cluster) {
	if len(c.Zone) > clusterNameMax {
		v.add("cluster.zone", c.Zone, "want at most "+strconv.Itoa(clusterNameMax)+" bytes")
	}
	if self, ok := c.Self(); ok && c.PeerAddress != "" && c.PeerAddress != self.PeerAddress() {
		v.add(peerAddressSetting, c.PeerAddress, "want either this or cluster.nodes, which says "+self.PeerAddress())
	}
	if c.AwaitRecovery && (!c.Enabled || !c.Auth.Enabled) {
		v.add(awaitRecoverySetting, "true", "a recovery needs cluster.auth.enabled, and the same cluster.auth.shared_secret on all survivors")
	}
	for _, address := range c.Join {
		if err := checkPeerAddress(address); err != nil {
			v.add(joinSetting, address, "want host:port at which a node of the cluster listens for other nodes, such as 10.0.0.1:9090")
		}
	}
	switch {
	case len(c.Join) == 0:
	case !c.Enabled && c.PeerAddress != "" && len(c.Nodes) > 0:
		v.add(joinSetting, valueText(&c.Join), "want no entry of this node in cluster.nodes, for which cluster.peer_address stands; or set cluster.enabled")
	case !c.Enabled:
		v.add(joinSetting, valueText(&c.Join), "want --host or cluster.peer_address too, at which the other nodes dial this one, and cluster.auth.shared_secret")
	case !c.Auth.Enabled:
		v.add(joinSetting, valueText(&c.Join), "want cluster.auth.enabled too, because a cluster admits only nodes that know its secret")
	}
}
