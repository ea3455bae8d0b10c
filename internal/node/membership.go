package node

import (
	"net/netip"
	"time"

	"galgo/internal/backend"
	"galgo/internal/cluster/peer"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/vsr/membership"
)

// membership describes the cluster to a client with this address. It may be called before the listeners are open.
func (n *Node) membership(client netip.Addr) (members backend.Membership) {
	var bound config.Bound
	if n.announced.Load() {
		bound = n.bound
	}
	view, names := n.engine.View(), n.resolved()
	members.Name, members.Unnamed, members.ID = names.ClusterName, n.cfg.Cluster.Name == "", view.ClusterID()
	members.LevelAllowed = highestLevel(&n.cfg.Cluster)
	var advertised []config.Member
	if n.cluster != nil {
		advertised = n.cfg.Advertise(n.cluster.nodes(), client)
	} else {
		advertised = n.cfg.AdvertisedNodes(bound, client)
	}
	if !n.cfg.Cluster.Enabled {
		members.Name, advertised[0].Name = config.AloneClusterName, names.SingleName
	}
	for i, m := range advertised {
		role, status := backend.RoleLeader, backend.NodeHealthy
		var movedAt time.Time
		if n.cluster != nil {
			movedAt = n.cluster.addresses.last(membership.NodeID(m.ReplicaID))
			if m.ReplicaID == int(n.cluster.self) {
				members.Self = i
			}
			role, status = n.cluster.memberState(m.ReplicaID)
		}
		zone, external := announced(view, membership.NodeID(m.ReplicaID))
		members.Nodes = append(members.Nodes, backend.Node{
			Zone: zone, BrokerExternal: external, MovedAt: movedAt,
			Name: m.Name, Replica: membership.NodeID(m.ReplicaID), Address: m.Host, TCP: uint16(m.Ports.TCP), QUIC: uint16(m.Ports.QUIC),
			HTTP: uint16(m.Ports.HTTP), WebSocket: uint16(m.Ports.WebSocket), Broker: uint16(m.Ports.Kafka), Role: role, Status: status,
			CatchingUp: n.cluster != nil && n.cluster.catchingUp(membership.NodeID(m.ReplicaID)),
		})
	}
	if bound.HTTP == "" {
		members.Nodes[members.Self].HTTP = 0 // This node does not listen there, so clients would take their credentials to another program.
	}
	return members
}

// externalListener is the topology.Address.Listener of a node's entry in kafka.external_addresses.
const externalListener = "kafka external"

// announced returns what a node has stored about itself in the metadata.
func announced(view *metadata.View, id membership.NodeID) (zone, kafkaExternal string) {
	n, ok := view.Node(id)
	if !ok {
		return "", ""
	}
	for _, a := range n.Addresses {
		if a.Listener == externalListener {
			kafkaExternal = a.HostPort
		}
	}
	return n.Zone, kafkaExternal
}

// catchingUp reports whether a node says that it is far behind.
func (c *cluster) catchingUp(replica membership.NodeID) bool {
	s := c.services.Load()
	return s != nil && s.Monitor.Lagging(replica)
}

// memberState returns the role and the status of a cluster node, as far as this node knows.
func (c *cluster) memberState(replica int) (backend.NodeRole, backend.NodeStatus) {
	role := backend.RoleFollower
	if leader, known := c.node.engine.MetadataLeader(); known && int(leader) == replica && !c.isolated() {
		role = backend.RoleLeader
	}
	if replica == int(c.self) {
		if c.node.stopping.Load() {
			return role, backend.NodeStopping
		}
		return role, backend.NodeHealthy
	}
	switch s := c.links.Status(membership.NodeID(replica)); {
	case !s.Connected:
		return role, backend.NodeUnreachable
	case s.Phase != peer.Joined:
		return role, backend.NodeStarting
	case c.services.Load().Monitor.Unreachable(membership.NodeID(replica)):
		return role, backend.NodeUnreachable
	}
	return role, backend.NodeHealthy
}
