package kafka

import (
	"cmp"
	"slices"

	"galgo/internal/backend"
	"galgo/internal/config"
	"galgo/internal/metadata"
)

// node is a node with the address at which this client can reach it. Its id is the replica id.
type node struct {
	id   int32
	host string
	port int32
}

// cluster is the membership as it is reported to this client.
type cluster struct {
	id       string // the cluster's name below feature level 3
	self     node
	live     []node  // reachable nodes with a Kafka listener
	replicas []int32 // all nodes
	twice    []int32 // replicas, repeated, so that each rotation of them is a slice
	offline  []int32 // unreachable nodes
	inSync   []int32 // reachable nodes that are not catching up
	primary  int32   // of the metadata; -1 if none is known
}

func (r *request) cluster() cluster {
	membership := r.conn.Cluster()
	c := cluster{id: cmp.Or(membership.ID.String(), membership.Name), primary: -1}
	for i, m := range membership.Nodes {
		host, port := r.server.cfg.KafkaEndpoint(config.Member{Name: m.Name, Host: m.Address, Ports: config.Ports{Kafka: int(m.Broker)}}, r.link.socket.LocalAddr().String())
		n := node{int32(m.Replica), host, int32(port)}
		c.replicas = append(c.replicas, n.id)
		if i == membership.Self {
			c.self = n
		} else if m.Status != backend.NodeHealthy {
			c.offline = append(c.offline, n.id)
			continue
		}
		if !m.CatchingUp {
			c.inSync = append(c.inSync, n.id)
		}
		if port != 0 {
			c.live = append(c.live, n)
		}
		if m.Role == backend.RoleLeader {
			c.primary = n.id
		}
	}
	c.twice = slices.Repeat(c.replicas, 2)
	return c
}

// replicasOf returns all nodes, beginning with the preferred leader of a partition. Kafka's tools compare the first
// replica with the leader to see whether a cluster is balanced.
func (c *cluster) replicasOf(p *metadata.Partition) []int32 {
	n := len(c.replicas)
	first := max(slices.Index(c.replicas, int32(backend.PreferredLeader(p.Group, n))), 0)
	return c.twice[first : first+n]
}

// inSyncWith returns the in-sync replicas of a partition with this leader. The list is for operators' tools,
// and decides nothing. A node does not say in which partitions it is catching up, so it is left out of all
// but those that it leads: in Kafka the leader is always in sync.
func (c *cluster) inSyncWith(leader int32) []int32 {
	if slices.Contains(c.inSync, leader) {
		return c.inSync
	}
	return append([]int32{leader}, c.inSync...)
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
