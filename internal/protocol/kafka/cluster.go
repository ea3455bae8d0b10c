package kafka

import (
	"slices"
	"time"

	"galgo/internal/backend"
	"galgo/internal/config"
	"galgo/internal/vsr/membership"
)

// node is a node with the address at which this client can reach it. Its id is the replica id.
type node struct {
	id   int32
	host string
	port int32
	zone string

	movedAt time.Time
}

// rack returns the zone as a response has it.
func (n node) rack() *string {
	if n.zone == "" {
		return nil
	}
	return &n.zone
}

// cluster is the membership as it is reported to this client.
type cluster struct {
	id           string
	self         node
	live         []node // reachable nodes with a Kafka listener
	down         []node // the other nodes with one
	all, offline membership.NodeSet
	primary      int32 // of the metadata; -1 if none is known
	replicas     backend.ReplicaMap
	repeats      bool // see config.Kafka.PretendReplicas
}

func (r *request) cluster() cluster {
	members := r.conn.Cluster()
	c := cluster{id: members.ID.String(), primary: -1, replicas: members.ReplicaMap(r.conn.View()), repeats: r.server.cfg.Kafka.PretendReplicas}
	local := r.link.dialedAddress()
	for i, m := range members.Nodes {
		host, port := r.server.cfg.KafkaEndpoint(config.Member{Name: m.Name, Host: m.Address, Ports: config.Ports{Kafka: int(m.Broker)}, KafkaExternal: m.BrokerExternal}, local)
		n := node{int32(m.Replica), host, int32(port), m.Zone, m.MovedAt}
		c.all = c.all.With(m.Replica)
		if i == members.Self {
			c.self = n
		} else if m.Status != backend.NodeHealthy {
			c.offline = c.offline.With(m.Replica)
			if port != 0 {
				c.down = append(c.down, n)
			}
			continue
		}
		if port != 0 {
			c.live = append(c.live, n)
		}
		if m.Role == backend.RoleLeader {
			c.primary = n.id
		}
	}
	return c
}

// idsIn returns those of the nodes that are in a set, in their order.
func idsIn(nodes []membership.NodeID, set membership.NodeSet) []int32 {
	ids := []int32{}
	for _, id := range nodes {
		if set.Has(id) {
			ids = append(ids, int32(id))
		}
	}
	return ids
}

// leaderOf returns the node to which clients should send the requests for a partition, or -1 if all its replicas are
// offline. That is its primary if they can reach it. Otherwise it is another replica, or at last this node, because
// every node can forward requests.
//
// While no primary is known, as in a new partition, the preferred one is the best guess. A client that gets no error keeps
// using the leader that it was told first.
func (c *cluster) leaderOf(set *backend.ReplicaSet, primary int32) int32 {
	if primary < 0 && len(set.Nodes) > 0 && set.InSync.Has(set.Nodes[0]) {
		primary = int32(set.Nodes[0])
	}
	if _, live := c.node(primary); live && set.Has(membership.NodeID(primary)) {
		return primary
	}
	if set.Has(membership.NodeID(c.self.id)) {
		return c.self.id
	}
	for _, candidates := range [...]membership.NodeSet{set.InSync, membership.Everyone} {
		for _, id := range idsIn(set.Nodes, candidates) {
			if _, live := c.node(id); live {
				return id
			}
		}
	}
	if len(idsIn(set.Nodes, c.offline)) == len(set.Nodes) {
		return -1
	}
	return c.self.id
}

// inSyncWith returns the in-sync replicas of a partition with this leader. In Kafka the leader is always in sync.
func inSyncWith(set *backend.ReplicaSet, leader int32) []int32 {
	ids := mapped(slices.Collect(set.InSync.Nodes()), func(id membership.NodeID) int32 { return int32(id) })
	if leader < 0 || slices.Contains(ids, leader) || !set.Has(membership.NodeID(leader)) {
		return ids
	}
	return slices.Insert(ids, 0, leader)
}

// node finds a live node.
func (c *cluster) node(id int32) (node, bool) {
	if i := slices.IndexFunc(c.live, func(n node) bool { return n.id == id }); i >= 0 {
		return c.live[i], true
	}
	return node{}, false
}

// orSelf returns id if that node is live, and otherwise this node's id, because every node forwards
// requests.
func (c *cluster) orSelf(id int32) int32 {
	if _, ok := c.node(id); ok {
		return id
	}
	return c.self.id
}
