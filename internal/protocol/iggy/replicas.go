package iggy

import (
	"slices"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/vsr/membership"
)

// alwaysListed is the lowest node id that a list for Iggy's clients lacks if the cluster is too large for it. That leaves
// one entry for the node that responds.
const alwaysListed = wire.ClusterNodesMax - 1

// isListed reports whether the lists of all nodes have a node.
func isListed(c *conn, id membership.NodeID) bool {
	return id < alwaysListed || len(c.Cluster().Nodes) <= wire.ClusterNodesMax
}

// cluster responds with the nodes as Iggy's clients need them.
func (a *reader) cluster([]byte) galgo.Code {
	view, m := a.conn.View(), a.conn.Cluster()
	nodes, changed := nodesForClients(&m, view.IsSpread() && !a.conn.v012)
	if a.conn.v012 && a.conn.as012.known.noteList(view.Op()) {
		nameAnotherLeader(nodes, m.Nodes[m.Self].Replica)
	}
	a.conn.KnowsOneNode.Store(len(nodes) == 1)
	if changed && !a.conn.v012 {
		a.request.replyContext = wire.ContextSpread
	}
	a.body = a.layout.AppendCluster(nil, wire.ClusterMetadata{Name: m.Name, Nodes: nodes})
	return galgo.CodeOK
}

// nodesForClients returns at most wire.ClusterNodesMax nodes, and reports whether that list differs from the true one.
//
// A client of protocol 0.11 moves to the leader and sends everything there, which would take all bytes of a large cluster
// through one node. So with stay this node calls itself the leader, unless it knows of none or is stopping.
func nodesForClients(m *backend.Membership, stay bool) (nodes []wire.ClusterNode, changed bool) {
	isLeader := func(n backend.Node) bool { return n.Role == backend.RoleLeader }
	isOmitted := func(i int) bool {
		return len(m.Nodes) > wire.ClusterNodesMax && m.Nodes[i].Replica >= alwaysListed && i != m.Self
	}
	leader := slices.IndexFunc(m.Nodes, isLeader)
	if leader >= 0 && (stay && m.Nodes[m.Self].Status == backend.NodeHealthy || isOmitted(leader)) {
		leader, changed = m.Self, leader != m.Self
	}
	for i := range m.Nodes {
		n := nodeOf(&m.Nodes[i])
		n.Role = wire.RoleFollower
		if i == leader {
			n.Role = wire.RoleLeader
		}
		if !isOmitted(i) {
			nodes = append(nodes, n)
		}
	}
	return nodes, changed || len(nodes) < len(m.Nodes)
}

func (a *reader) allNodes([]byte) galgo.Code {
	m := a.conn.Cluster()
	reply := wire.ClusterMetadata{Name: m.Name}
	for i := range m.Nodes {
		reply.Nodes = append(reply.Nodes, nodeOf(&m.Nodes[i]))
	}
	a.body = reply.Append(nil)
	return galgo.CodeOK
}

func (a *reader) replicas(body []byte) galgo.Code {
	m, err := schema.DecodeTopicRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	return a.json(a.FindReplicas(m.Stream, m.Topic))
}

func findPartition(view *metadata.View, stream, topic galgo.Identifier, id uint32) (*metadata.Partition, bool) {
	t, err := view.Topic(stream, topic)
	if err != nil {
		return nil, false
	}
	return view.Partition(t, id)
}

// nodeFor returns the node that a single consumer should use for a partition. That is this one, unless it lacks the
// partition and the client can dial one that has it.
func (c *conn) nodeFor(m *backend.Membership, stream, topic galgo.Identifier, id uint32) *backend.Node {
	self, view := &m.Nodes[m.Self], c.View()
	p, ok := findPartition(view, stream, topic, id)
	if !ok || view.Stores(self.Replica, p.Group) {
		return self
	}
	set := m.ReplicaMap(view).Of(p.Group)
	if primary, elsewhere := c.server.broker.PrimaryElsewhere(p.Group); elsewhere {
		set.Nodes = slices.Insert(set.Nodes, 0, primary.Node)
	}
	for _, id := range set.Nodes {
		i := slices.IndexFunc(m.Nodes, func(n backend.Node) bool { return n.Replica == id })
		if i >= 0 && set.InSync.Has(id) && portOf(&m.Nodes[i], c.Transport) != 0 {
			return &m.Nodes[i]
		}
	}
	return self
}

func portOf(n *backend.Node, t broker.Transport) uint16 {
	switch t {
	case broker.TransportQUIC:
		return n.QUIC
	case broker.TransportWebSocket:
		return n.WebSocket
	}
	return n.TCP
}
