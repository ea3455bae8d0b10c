package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/replica"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// readiness decides whether the replicas of a running node let it be ready.
//
// That has two users. A load balancer needs some node to stay ready while a few partitions are unavailable. A rolling
// restart stops the next node as soon as the restarted one is ready. So a node must be caught up in all its replicas once
// after its start, which is called settled. From then on it ignores the partitions that it cannot catch up in.
type readiness struct {
	node    *Node
	settled atomic.Bool
}

const (
	// settleInterval is how often a node that nobody probes checks whether it has settled.
	settleInterval = time.Second
	// partitionsNamed limits the examples in a response.
	partitionsNamed = 3
)

// awaitSettled returns when the node has settled, or when ctx ends.
func (r *readiness) awaitSettled(ctx context.Context) {
	for r.node.cluster != nil && !r.settled.Load() {
		r.survey(ctx)
		if !clock.Sleep(ctx, clock.System{}, settleInterval) {
			return
		}
	}
}

// survey returns what keeps the whole node from serving, and the partitions that are not current.
func (r *readiness) survey(ctx context.Context) (waits []string, behind []replica.Status) {
	hasMetadata := r.node.cluster == nil || r.node.cluster.hasMetadata()
	groups, waits := r.node.health.running.Load().statuses(ctx)
	for _, g := range groups {
		switch what := whyBehind(&g); {
		case what == "":
		case g.Group == vsr.MetadataGroup:
			waits = append(waits, "the metadata group: "+what)
		default:
			behind = append(behind, g)
		}
	}
	if lacking := r.unreplacedMembers(); lacking > 0 {
		waits = append(waits, fmt.Sprintf("%d of the replicas that its former disk had; galgo cluster moves shows the copies", lacking))
	}
	// A new disk creates its replicas only after it has the metadata.
	switch {
	case r.settled.Load() || !hasMetadata || len(waits)+len(behind) > 0:
	case len(groups) > r.assignedPartitions():
		r.settled.Store(true)
	case r.node.cfg.Replace:
		waits = append(waits, "the creation of its replicas on the new disk")
	}
	return waits, behind
}

// unreplacedMembers counts the groups that still have a member on a former disk of this node. They can spare no other.
func (r *readiness) unreplacedMembers() int {
	c := r.node.cluster
	if c == nil || c.memberID == 0 || r.settled.Load() || !c.hasMetadata() {
		return 0
	}
	return r.node.engine.View().MembersOnFormerDisks(c.self, c.memberID)
}

func (r *readiness) assignedPartitions() (count int) {
	view := r.node.engine.View()
	for p := range view.AllPartitions() {
		if view.Stores(r.node.broker.NodeID(), p.Group) {
			count++
		}
	}
	return count
}

// check returns the reasons why the node is not ready, and warnings of the partitions that it ignores.
func (r *readiness) check(ctx context.Context) (waits, warnings []string) {
	waits, behind := r.survey(ctx)
	if len(behind) == 0 {
		return waits, nil
	}
	down, settled := unreachableIn(r.node.membership(anyClient)), r.settled.Load()
	awaited := slices.DeleteFunc(slices.Clone(behind), func(g replica.Status) bool { return lacksQuorum(&g, down) || settled && !g.Led })
	switch {
	case len(awaited) > 0:
		return append(waits, r.describeBehind(awaited)), nil
	case !settled && (len(waits) > 0 || !r.isColdStart(down)):
		return append(waits, r.describeBehind(behind)+"; galgo cluster status names the nodes to start"), nil
	}
	return waits, []string{"there is no leader for " + r.describeBehind(behind) + "; stop no node, and see galgo cluster status"}
}

// isColdStart reports whether no running node has settled. That is no rolling restart, and if all waited for the nodes that
// are down, clients would find none.
func (r *readiness) isColdStart(down membership.NodeSet) bool {
	for id, report := range r.node.problems.Load().allReports() {
		if !down.Has(id) && (report == nil || report.Settled) {
			return false
		}
	}
	return true
}

func (r *readiness) describeBehind(groups []replica.Status) string {
	var examples []string
	for _, g := range groups[:min(len(groups), partitionsNamed)] {
		examples = append(examples, fmt.Sprintf("%s (%s)", r.groupName(g.Group), whyBehind(&g)))
	}
	return fmt.Sprintf("%d of its partitions, such as %s", len(groups), strings.Join(examples, ", "))
}

// groupName gives ids instead of names without admin.show_names, because probes need no login.
func (r *readiness) groupName(group vsr.GroupID) string {
	view := r.node.engine.View()
	p, ok := view.PartitionOf(uint64(group))
	switch {
	case group == vsr.MetadataGroup:
		return "the metadata"
	case !ok:
		return "a deleted partition"
	case !r.node.cfg.Admin.ShowNames:
		return fmt.Sprintf("partition %d of topic %d in stream %d", p.ID, p.Topic, p.Stream)
	}
	stream, _ := view.Stream(galgo.NumericID(p.Stream))
	topic, _ := view.TopicOf(p)
	return fmt.Sprintf("partition %d of %s", p.ID, topicname.Join(stream.Name, topic.Name))
}
