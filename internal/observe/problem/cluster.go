package problem

import (
	"fmt"
	"slices"
	"strings"

	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Report is what a node says about itself, as JSON.
type Report struct {
	// Supported is always set. Release 0.5.0 needs it during a rolling upgrade.
	Supported   bool     `json:"supported"`
	Problems    List     `json:"problems,omitempty"`
	Unreachable []string `json:"unreachable,omitempty"` // the nodes that it has no contact with
	// Settled means that the node has been caught up in all its replicas at some time since its start.
	Settled bool `json:"settled"`
	// Allowed is the highest level that the node can reach.
	Allowed schema.Level `json:"allowed_level,omitempty"`
}

// lacksSpace reports whether the node has no room for the messages that it has missed. r may be nil.
func (r *Report) lacksSpace() bool {
	return r != nil && (r.Problems.Has(DiskFull) || r.Problems.Has(NoRoomToCatchUp))
}

// Replicas is the state of the members of a consensus group.
type Replicas struct {
	Group             uint64
	Members, CaughtUp membership.NodeSet
}

// Cluster is what one node knows about the whole cluster.
type Cluster struct {
	backend.Membership
	View *metadata.View
	// Replicas is empty unless the nodes were surveyed.
	Replicas []Replicas
	// Reports has an entry for each node that was asked, which is nil if it has not responded.
	Reports map[membership.NodeID]*Report
}

// Problems returns those of the nodes, of the partitions and of restores. Their number does not grow with the partitions.
func (c *Cluster) Problems() (l List) {
	c.checkReplicas(&l)
	c.checkRestore(&l)
	c.checkLevel(&l)
	for i := range c.Nodes {
		c.checkNode(&l, &c.Nodes[i])
	}
	for n := range c.View.Nodes() {
		switch n.State {
		case topology.NodeJoining:
			l.Add(NodeWaits, n.Name, "node %q is joining, and waits until it has been up for long enough to get replicas", n.Name)
		case topology.NodeDraining:
			l.Add(NodeWaits, n.Name, "node %q is being removed, and waits for its replicas to move away", n.Name)
		}
	}
	return l
}

// checkLevel is silent unless the command would have an effect, and so during a rolling upgrade, and if a setting holds the level.
func (c *Cluster) checkLevel(l *List) {
	level, allowed := c.View.Level(), schema.LevelKnown
	for _, r := range c.Reports {
		if r == nil {
			return
		}
		allowed = min(allowed, r.Allowed)
	}
	if level < allowed && len(c.Reports) > 0 {
		l.Add(LevelOutdated, "", "the cluster is at level %d of %d, and lacks the features and the fixes of the later ones", level, schema.LevelKnown)
	}
}

func (c *Cluster) checkNode(l *List, n *backend.Node) {
	r, asked := c.Reports[n.Replica]
	switch {
	case n.Status == backend.NodeUnreachable:
		l.Add(NodeUnreachable, n.Name, "node %q is unreachable", n.Name)
	case n.Status == backend.NodeStarting:
		l.Add(NodeStarting, n.Name, "node %q is starting", n.Name)
	case n.Status == backend.NodeStopping:
		l.Add(NodeStopping, n.Name, "node %q is stopping", n.Name)
	case asked && r == nil:
		l.Add(Unknown, n.Name, "node %q does not respond with its state", n.Name)
	}
	isSelf := n == &c.Nodes[c.Self]
	catchesUp := n.CatchingUp && n.Status == backend.NodeHealthy && !isSelf
	if catchesUp {
		l.Add(NodeCatchingUp, n.Name, "node %q is catching up, so some partitions lack a copy", n.Name)
	}
	if r == nil {
		return
	}
	for _, p := range r.Problems {
		switch {
		case catchesUp && (Behind.Matches(p) || NodeCatchingUp.Matches(p)):
		case !isSelf && Leaderless.Matches(p) && l.Has(Unavailable): // Every node would repeat it.
		case p.Node == "" && slices.ContainsFunc(*l, p.repeats):
		default:
			*l = append(*l, p)
		}
	}
	if cut := c.names(func(m *backend.Node) bool {
		return m.Status == backend.NodeHealthy && slices.Contains(r.Unreachable, m.Name)
	}); cut != "" {
		l.Add(NodeUnreachable, n.Name, "node %q does not reach these running nodes: %s", n.Name, cut)
	}
}

// repeats reports whether two nodes have found the same problem of the cluster. Their figures may differ a little.
func (p *Problem) repeats(q Problem) bool {
	return q.Class == p.Class && q.Group == p.Group && q.Mirror == p.Mirror && q.Token == p.Token && slices.Equal(q.Examples, p.Examples)
}

func (c *Cluster) names(chosen func(*backend.Node) bool) string {
	var names []string
	for i := range c.Nodes {
		if chosen(&c.Nodes[i]) {
			names = append(names, c.Nodes[i].Name)
		}
	}
	return strings.Join(names, ", ")
}

// checkReplicas counts each partition once, under its worst problem.
func (c *Cluster) checkReplicas(l *List) {
	var unavailable, under, single Partitions
	var needed, lacking membership.NodeSet
	rules, voters := c.View.ReplicaRules(len(c.Nodes), 0), 0
	wantsCopies := len(c.Nodes) > 1 || c.View.HasLostNodes() // The only survivor of a recovery has not chosen to be alone.
	for _, g := range c.Replicas {
		members, absent := g.Members.Len(), g.Members.Minus(g.CaughtUp)
		if g.Group == uint64(vsr.MetadataGroup) {
			voters = members
			continue
		}
		p, exists := c.View.PartitionOf(g.Group)
		if !exists {
			continue
		}
		switch t, _ := c.View.TopicOf(p); {
		case g.CaughtUp.Len() < vsr.QuorumsOf(members).Replication:
			unavailable.Add(c.View, g.Group)
			needed = needed.Union(absent)
		case !absent.Empty() || members < rules.Of(&t.Options):
			under.Add(c.View, g.Group)
			lacking = lacking.Union(absent)
		case members == 1 && wantsCopies && t.Options.ReplicasIn(schema.TopicReplicasMax) > 1:
			single.Add(c.View, g.Group)
		}
	}
	unavailable.Report(l, c.blame(Unavailable, needed), "", "unavailable partitions, which have no quorum")
	under.Report(l, c.blame(UnderReplicated, lacking), "", "under-replicated partitions, which work but lack a copy")
	lone := NoRedundancy
	if len(c.Nodes) <= 2 {
		lone = TwoNodes
	}
	single.Report(l, lone, "", "partitions that are not redundant, so that the loss of one disk loses them")
	switch {
	case voters == 1 && len(c.Nodes) > 1 && single.count == 0:
		l.Add(lone, "", "the metadata is not redundant: one node decides it, and the cluster stops without that node")
	case voters == 2:
		l.Add(NoFailover, "", "the cluster needs both of its two voting nodes, and stops if either does")
	}
}

// blame begins the next step with the nodes whose replicas are absent.
func (c *Cluster) blame(k Kind, absent membership.NodeSet) Kind {
	if full := c.names(func(n *backend.Node) bool { return absent.Has(n.Replica) && c.Reports[n.Replica].lacksSpace() }); full != "" && k == Unavailable {
		k.Next = fmt.Sprintf("there is no room to catch up on %s, and a purge or retention waits for a quorum: delete a topic, remove other files or enlarge the disk; %s", full, k.Next)
	}
	if behind := c.names(func(n *backend.Node) bool { return absent.Has(n.Replica) && n.Status != backend.NodeUnreachable }); behind != "" {
		k.Next = fmt.Sprintf("their replicas on %s are not caught up; %s", behind, k.Next)
	}
	if down := c.names(func(n *backend.Node) bool { return absent.Has(n.Replica) && n.Status == backend.NodeUnreachable }); down != "" {
		k.Next = fmt.Sprintf("these nodes are down: %s; start them; %s", down, k.Next)
	}
	return k
}

func (c *Cluster) checkRestore(l *List) {
	if r := c.View.Restore(); r.Delay != "" {
		l.Add(RestoreDelayed, r.DelayedNode, "the restore waits: %s", r.Delay)
	}
	var paused Partitions
	for t := range c.View.PausedTopics() {
		for p := range c.View.Partitions(t) {
			paused.Add(c.View, p.Group)
		}
	}
	paused.Report(l, RetentionPaused, "", "promoted or restored partitions that grow without a limit, because their retention is paused")
}
