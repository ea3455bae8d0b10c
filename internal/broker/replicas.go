package broker

import (
	"iter"
	"net/netip"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr/membership"
)

// ReplicaRules returns the rules for the replicas of topics, as far as this node knows them. The primary of the metadata
// enforces them.
func (b *Broker) ReplicaRules() schema.ReplicaRules {
	return b.backend.View().ReplicaRules(0, b.options.MinReplicas)
}

// ReplicaRules is Broker.ReplicaRules.
func (c *Conn) ReplicaRules() schema.ReplicaRules { return c.broker.ReplicaRules() }

// MembersIn returns a function that gives the ids of the nodes that have a partition of a topic, and of those among them
// that are in sync, in ascending order. It checks no permission.
func (b *Broker) MembersIn(stream galgo.Identifier, topic uint32) func(partition uint32) (all, inSync []uint8) {
	view := b.backend.View()
	replicas := b.backend.Cluster(netip.Addr{}).ReplicaMap(view)
	t, err := view.Topic(stream, galgo.NumericID(topic))
	return func(partition uint32) (all, inSync []uint8) {
		if err != nil {
			return nil, nil
		}
		if p, ok := view.Partition(t, partition); ok {
			set := replicas.Of(p.Group)
			for id := range membership.SetOf(set.Nodes...).Nodes() {
				all = append(all, uint8(id))
				if set.InSync.Has(id) {
					inSync = append(inSync, uint8(id))
				}
			}
		}
		return all, inSync
	}
}

// partitionReplicasSize is the estimated size of a PartitionReplicas in a response.
const partitionReplicasSize = 256

// FindReplicas describes a topic on which the session has any permission. Kafka's Metadata tells that session the same.
func (q *Query) FindReplicas(stream, topic galgo.Identifier) (adminapi.TopicReplicas, galgo.Code) {
	e, code := FindTopic(q.view, q.by, stream, topic)
	switch {
	case code != galgo.CodeOK:
		return adminapi.TopicReplicas{}, code
	case !q.Reserve(int(e.Topic.Partitions) * partitionReplicasSize):
		return adminapi.TopicReplicas{}, galgo.CodeTransientNotAccepted
	}
	return q.Replicas(e), galgo.CodeOK
}

// Replicas describes a topic that the query has found.
func (q *Query) Replicas(e Entry) adminapi.TopicReplicas {
	leaders, cluster := q.conn.Leaders(q.ctx, []Entry{e})[0], q.conn.Cluster()
	t := adminapi.TopicReplicas{Replicas: q.conn.broker.ReplicaRules().Of(&e.Topic.Options), Partitions: []adminapi.PartitionReplicas{}, Responding: cluster.Nodes[cluster.Self].Name}
	known := map[membership.NodeID]string{}
	for _, n := range cluster.Nodes {
		known[n.Replica] = n.Name
		if n.Status == backend.NodeHealthy {
			t.Nodes = append(t.Nodes, adminapi.ReplicaNode{Name: n.Name, Address: n.Address, TCP: n.TCP, QUIC: n.QUIC, WebSocket: n.WebSocket})
		}
	}
	replicas := cluster.ReplicaMap(q.view)
	for p := range q.view.Partitions(e.Topic) {
		set := replicas.Of(p.Group)
		namesIn := func(some membership.NodeSet) []string {
			names := []string{}
			for _, id := range set.Nodes {
				if name, ok := known[id]; ok && some.Has(id) {
					names = append(names, name)
				}
			}
			return names
		}
		one := adminapi.PartitionReplicas{Replicas: namesIn(membership.Everyone), Adding: namesIn(set.Adding), Removing: namesIn(set.Removing), Pinned: q.view.IsPinned(p.Group)}
		if leader := membership.NodeID(leaders[p.ID]); leaders[p.ID] >= 0 && set.Has(leader) {
			one.Primary, set.InSync = known[leader], set.InSync.With(leader)
		}
		one.InSync = namesIn(set.InSync)
		t.Partitions = append(t.Partitions, one)
	}
	return t
}

// Disk returns the total and the free bytes of this node's disk. It checks no permission.
func (q *Query) Disk() (total, free uint64) {
	s := q.conn.broker.backend.Host()
	return s.TotalDiskSpace, s.FreeDiskSpace
}

// OwnSizes yields the id and the local bytes of each partition of a topic that this node has.
func (q *Query) OwnSizes(e Entry) iter.Seq2[uint32, uint64] {
	return func(yield func(uint32, uint64) bool) {
		for p := range q.view.Partitions(e.Topic) {
			if _, ok := q.conn.broker.ownStats(q.view, p); !ok {
				continue
			}
			if f := q.StatsOf(p); !yield(p.ID, f.SizeBytes-f.ColdBytes) {
				return
			}
		}
	}
}

// CheckFactor refuses the replication factor in an update by one of Iggy's clients if the topic has fewer replicas. The
// clients send one with every update, so it changes nothing. Other errors are left to the update.
func (q *Query) CheckFactor(stream, topic galgo.Identifier, factor int) error {
	e, code := FindTopic(q.view, q.by, stream, topic)
	if rules := q.conn.broker.ReplicaRules(); code == galgo.CodeOK && rules.Placed && factor > rules.Of(&e.Topic.Options) {
		return galgo.Errorf(galgo.CodeInvalidReplicationFactor, "the topic has %d replicas, and an update cannot raise its replication factor to %d; set the option replicas",
			rules.Of(&e.Topic.Options), factor)
	}
	return nil
}
