package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

// repeated extends a list to n items with its own. Clients would take an invented broker for one that is down.
func repeated(ids []int32, n int) []int32 {
	for i := 0; len(ids) > 0 && len(ids) < n; i++ {
		ids = append(ids, ids[i])
	}
	return ids
}

// repeatReplicas makes a partition show at least n replicas.
func repeatReplicas(p *kmsg.MetadataResponseTopicPartition, n int) {
	stored := len(p.Replicas)
	p.Replicas = repeated(p.Replicas, n)
	for _, id := range p.Replicas[stored:] {
		if slices.Contains(p.ISR, id) {
			p.ISR = append(p.ISR, id)
		}
	}
}

// shownReplicas keeps the first replicas, and the leader. declared is 0 for all.
func shownReplicas(set backend.ReplicaSet, leader int32, declared int) backend.ReplicaSet {
	if declared == 0 || declared >= len(set.Future()) {
		return set
	}
	nodes := slices.Clone(set.Nodes[:declared])
	if id := membership.NodeID(leader); leader >= 0 && set.Has(id) && !slices.Contains(nodes, id) {
		nodes[declared-1] = id
	}
	// A hidden replica that is not in sync takes the place of a follower. A rolling restart then waits for it, and keeps the quorum.
	behind := slices.IndexFunc(set.Nodes, func(id membership.NodeID) bool { return !set.InSync.Has(id) && !slices.Contains(nodes, id) })
	if follower := slices.IndexFunc(nodes, func(id membership.NodeID) bool { return int32(id) != leader }); leader >= 0 && behind >= 0 && follower >= 0 && set.InSync.Has(nodes[follower]) {
		nodes[follower] = set.Nodes[behind]
	}
	return backend.ReplicaSet{Nodes: nodes, InSync: set.InSync.Intersect(membership.SetOf(nodes...))}
}

// shownLeader prefers a declared replica to a primary that is not among them, so that an assignment reads back before the
// primary has moved. That replica forwards the writes meanwhile.
func (c *cluster) shownLeader(set *backend.ReplicaSet, primary int32, declared int) int32 {
	leader := c.leaderOf(set, primary)
	if declared == 0 || declared >= len(set.Future()) || leader < 0 || slices.Contains(set.Nodes[:declared], membership.NodeID(leader)) {
		return leader
	}
	for _, id := range idsIn(set.Nodes[:declared], set.InSync) {
		if _, live := c.node(id); live {
			return id
		}
	}
	return leader
}

// nodesOf checks the replicas that a client has named for one partition.
func (c *cluster) nodesOf(ids []int32) (nodes []membership.NodeID, _ apiError) {
	for _, id := range ids {
		if id < 0 || id >= membership.NodesMax || !c.all.Has(membership.NodeID(id)) || slices.Contains(nodes, membership.NodeID(id)) {
			break
		}
		nodes = append(nodes, membership.NodeID(id))
	}
	if len(ids) == 0 || len(nodes) < len(ids) {
		return nil, newAPIError(kerr.InvalidReplicaAssignment, "want one or more of the brokers %d, each once", slices.Collect(c.all.Nodes()))
	}
	return nodes, apiError{}
}

// byPartition orders the assignment of a new topic.
func byPartition(assignment []kmsg.CreateTopicsRequestTopicReplicaAssignment) ([][]int32, apiError) {
	lists := make([][]int32, len(assignment))
	for _, a := range assignment {
		if a.Partition < 0 || int(a.Partition) >= len(lists) || lists[a.Partition] != nil {
			return nil, newAPIError(kerr.InvalidReplicaAssignment, "the assignment names partition %d: want 0 to %d, each once", a.Partition, len(lists)-1)
		}
		lists[a.Partition] = a.Replicas
	}
	return lists, apiError{}
}

// requestedNodes checks the assignment of new partitions. It returns no nodes where the cluster has no choice.
func requestedNodes(r *request, lists [][]int32, factor int) (all metadata.RequestedNodes, _ apiError) {
	if len(lists) == 0 {
		return nil, apiError{}
	}
	c, view := r.cluster(), r.conn.View()
	for _, ids := range lists {
		nodes, d := c.nodesOf(ids)
		if d.failed() {
			return nil, d
		}
		if len(nodes) != factor {
			return nil, newAPIError(kerr.InvalidReplicaAssignment, "the assignment %d has %d replicas, want %d for each partition", ids, len(ids), factor)
		}
		for _, id := range nodes {
			if n, known := view.Node(id); known && n.State != topology.NodeActive {
				return nil, newAPIError(kerr.InvalidReplicaAssignment, "broker %d is joining or leaving; see galgo node list", id)
			}
		}
		all = append(all, nodes)
	}
	if c.all.Len() == 1 {
		return nil, apiError{}
	}
	return all, apiError{}
}
