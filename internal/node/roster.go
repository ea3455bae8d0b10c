package node

import (
	"net/netip"

	"galgo/internal/broker"
	"galgo/internal/config"
	"galgo/internal/peer"
)

// roster describes the cluster to a client with this address. self is the index of this node.
func (n *Node) roster(bound config.Bound, client netip.Addr) (roster broker.Roster) {
	roster.Name = n.cfg.ClusterName()
	for i, m := range n.cfg.Roster(bound, client) {
		role, status, runs := broker.RoleLeader, broker.NodeHealthy, release(peer.VersionMax)
		if n.cluster != nil {
			if m.ReplicaID == int(n.cluster.self) {
				roster.Self = i
			} else {
				runs = n.cluster.releaseOf(m.ReplicaID)
			}
			role, status = n.cluster.memberState(m.ReplicaID)
		}
		roster.Nodes = append(roster.Nodes, broker.Node{
			Name: m.Name, Replica: uint8(m.ReplicaID), Address: m.Host, TCP: uint16(m.Ports.TCP), QUIC: uint16(m.Ports.QUIC),
			HTTP: uint16(m.Ports.HTTP), WebSocket: uint16(m.Ports.WebSocket), Role: role, Status: status,
			Older: runs.lacksKafka(), Bundles: runs.hasBundles(),
		})
	}
	if n.http == nil || n.http.awaited.Load() {
		roster.Nodes[roster.Self].HTTP = 0 // clients would take their credentials to whoever has the port
	}
	return roster
}

// release is what a peer runs, as the version of the links in its last handshake; 0 if there was none.
type release uint16

func (r release) lacksKafka() bool   { return r != 0 && r < peer.VersionKafka }
func (r release) lacksBundles() bool { return r != 0 && !r.hasBundles() }
func (r release) hasBundles() bool   { return r >= peer.VersionBundles }

func (c *cluster) releaseOf(replica int) release {
	return release(c.links.Status(uint8(replica)).Version)
}

// lacksBundles reports whether any node is known to stop at a bundle.
func (c *cluster) lacksBundles() bool {
	for replica := range c.replicas {
		if c.releaseOf(replica).lacksBundles() {
			return true
		}
	}
	return false
}

// memberState is the role and the state of a node of the roster, as far as this node knows.
func (c *cluster) memberState(replica int) (broker.NodeRole, broker.NodeStatus) {
	role := broker.RoleFollower
	if leader, known := c.node.engine.MetadataLeader(); known && int(leader) == replica {
		role = broker.RoleLeader
	}
	if replica == int(c.self) {
		if c.node.stopping.Load() {
			return role, broker.NodeStopping
		}
		return role, broker.NodeHealthy
	}
	switch s := c.links.Status(uint8(replica)); {
	case !s.Connected:
		return role, broker.NodeUnreachable
	case s.Phase != peer.Begun:
		return role, broker.NodeStarting
	}
	return role, broker.NodeHealthy
}
