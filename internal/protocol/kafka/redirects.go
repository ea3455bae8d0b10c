package kafka

import (
	"time"

	"galgo/internal/vsr/membership"
)

// A node can serve any partition by asking those that have it. But a Kafka client that gets no error reads the metadata only
// every five minutes, and its bytes would cross one more link until then. So a node without the partition refuses, unless
// the client has no better way:
//
//   - no node that has the partition is reachable at another address than this one, as behind one load balancer;
//   - the client keeps coming back, as it does if several names lead to one load balancer;
//   - it produces with acks=0, and would lose the records.

const (
	// refusalTime is how long a connection is refused a partition. Clients find the leader well within it.
	refusalTime = 10 * time.Second
	// refusalMemory is the pause after which a connection's request for a partition counts as its first again.
	refusalMemory = 5 * time.Minute
	refusalsMax   = 1 << 14
)

// refusals are the partitions on other nodes that a connection has asked for. Requests use them one at a time.
type refusals map[uint64]struct{ first, last time.Time }

// shouldRefuse records a request for a partition, and reports whether to refuse it. It counts as the first after a pause of memory.
func (all *refusals) shouldRefuse(group uint64, now time.Time, memory time.Duration) bool {
	if _, known := (*all)[group]; *all == nil || !known && len(*all) == refusalsMax {
		*all = refusals{}
	}
	r := (*all)[group]
	if now.Sub(r.last) > memory {
		r.first = now
	}
	r.last = now
	(*all)[group] = r
	return now.Sub(r.first) < refusalTime
}

// redirector decides for the partitions of one request whether the client should use another node.
type redirector struct {
	*request
	known *cluster // nil until it is needed, which is rare
}

func (d *redirector) nodes() *cluster {
	if d.known == nil {
		d.known = new(d.cluster())
	}
	return d.known
}

// other finds a live node whose address differs from that of this one.
func (c *cluster) other(id membership.NodeID) (node, bool) {
	n, live := c.node(int32(id))
	return n, live && (n.host != c.self.host || n.port != c.self.port)
}

// refuses reports whether a partition gets NOT_LEADER_OR_FOLLOWER.
func (d *redirector) refuses(l *partitionLog) bool {
	return l.Stats.Remote && d.refusesRemote(l.Group())
}

// refusesRemote is refuses for a partition that is on other nodes.
func (d *redirector) refusesRemote(group uint64) bool {
	c := d.nodes()
	set := c.replicas.Of(group)
	if set.Has(membership.NodeID(c.self.id)) { // Metadata may name this node.
		return false
	}
	for _, id := range set.Nodes {
		if _, ok := c.other(id); ok {
			return d.link.refusals.shouldRefuse(group, time.Now(), refusalMemory)
		}
	}
	return false
}

// nearer returns a replica in a consumer's rack, or -1 if it should stay. As in Kafka only the leader names one, so that a
// consumer is never passed on twice.
func (d *redirector) nearer(l *partitionLog, rack string) int32 {
	if rack == "" || !l.Stats.Primary.Known || l.Stats.Remote {
		return -1
	}
	c := d.nodes()
	if c.self.id != int32(l.Stats.Primary.Node) || c.self.zone == rack {
		return -1
	}
	set := shownReplicas(c.replicas.Of(l.Group()), -1, l.topic.Options.DeclaredFactor()) // Java's client reads from no other.
	for _, id := range set.Future() {
		if n, ok := c.other(id); ok && n.zone == rack && set.InSync.Has(id) {
			// A consumer that keeps coming back cannot reach it. One that can returns when its choice expires.
			if !d.link.refusals.shouldRefuse(l.Group(), time.Now(), refusalTime) {
				return -1
			}
			return n.id
		}
	}
	return -1
}
