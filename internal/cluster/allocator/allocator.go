// Package allocator decides which nodes have the replicas of each consensus group, and which of them is the preferred
// primary. It is a pure function of the metadata and of the nodes' reports, which the primary of the metadata runs. Package
// balancer moves the primaries to the preferred nodes.
//
// [Decide] requests reassignments in the order of their [Cause]. It keeps these guards:
//
//   - A group that is disputed, has no quorum, or would keep a member that is down, stays as it is. A move must not
//     lower what the group tolerates.
//   - The replicas of a node that is down stay while a whole zone or a third of the nodes is down. That is an outage,
//     and the copies would fill the other nodes.
//   - A target stays below Limits.Full with everything that is on its way there, so that moves do not chase each other.
//   - No zone has more members of a group than the zones and their nodes make necessary.
//   - A partition that an operator has pinned is not moved for evenness.
//   - Limits.Copies bounds the copies into and out of each node.
//
// Reassignments that are under way count as done, so a later call continues the work of an earlier one. The ops of a
// decision may be lost, late or repeated, because the metadata ignores those that no longer apply.
package allocator

import (
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

// NodeReport is what the primary knows about a node.
type NodeReport struct {
	Up    bool      // It responds with its current disk, and has the metadata.
	Since time.Time // when Up last changed
	// Capacity and Used are the bytes of its disk. A node without a Capacity counts as average, and is never full.
	Capacity, Used uint64
}

// GroupReport is what the primary knows about a group. A time is zero if it is unknown.
type GroupReport struct {
	Bytes    uint64             // of one replica
	Disputed bool               // Its replicas disagree about their state.
	Moved    time.Time          // when its last reassignment ended
	MovedTo  membership.NodeSet // the nodes that got their replicas within Limits.Rest before Moved
	Progress time.Time          // when its current reassignment began, or last made progress
}

// Limits are the thresholds of the allocator.
type Limits struct {
	// Up is how long a node must be up before it gets replicas, and Down how long it may be down before it loses them.
	Up, Down time.Duration
	// Stall is how long a reassignment may make no progress before that is reported, and how long its target may be down.
	Stall time.Duration
	// Rest is how long after its move a replica is not moved for evenness. The other replicas of its group may move, or a
	// cluster that doubles its nodes would stay uneven for that long.
	Rest time.Duration
	// Full is the used fraction of a disk above which replicas leave it.
	Full float64
	// Uneven is the tolerated difference between two nodes, as a fraction of the mean of their replicas, bytes or primaries.
	// The mean of the bytes counts as at least UnevenBytesMin.
	Uneven         float64
	UnevenBytesMin uint64
	// Copies is the number of copies into a node, and out of it, from which no further one begins. A group below CopyBytes
	// counts in proportion to its size, so that idle partitions move by the thousand.
	Copies    int
	CopyBytes uint64
}

// DefaultLimits returns the limits for real clusters.
func DefaultLimits() Limits {
	return Limits{
		Up: 30 * time.Second, Down: 15 * time.Minute, Stall: 10 * time.Minute, Rest: time.Hour,
		Full: 0.8, Uneven: 0.1, UnevenBytesMin: 1 << 30, Copies: 4, CopyBytes: 256 << 20,
	}
}

// Input is what the allocator decides on besides the metadata.
type Input struct {
	Now time.Time
	// Nodes has the reports. A node without one counts as having gone down just now.
	Nodes map[membership.NodeID]NodeReport
	Group func(group uint64) GroupReport
	// Replicas returns how many replicas each partition of a topic should have, in a cluster with so many nodes that are
	// not draining. It is rounded to 1, 3 or 5, upwards if possible. A topic that does not exist yet has only its options.
	Replicas func(t *metadata.Topic, nodes int) int
	Limits   Limits
}

// TopicReplicas is the Input.Replicas that follows the options of the topics.
func TopicReplicas(t *metadata.Topic, nodes int) int { return t.Options.ReplicasIn(nodes) }

// roundSize rounds up to a number of members that a reassignment can have.
func roundSize(replicas int) int { return schema.ReplicasPossible(replicas + 1) }

// Cause says why a group should have other members. The causes are ordered by urgency.
type Cause uint8

const (
	CauseNone      Cause = iota
	CauseLost            // The disk of a member was replaced, or its node has been down for too long.
	CauseDraining        // The node of a member is draining.
	CauseCount           // It has too few or too many members.
	CauseZones           // Too many of its members are in one zone.
	CauseFull            // The disk of a member is full.
	CauseUneven          // The node of a member has more replicas or bytes than another.
	CausePrimaries       // Its preferred primary has more primaries than another member.
	CausePinned          // An operator has chosen its nodes.
)

func (c Cause) String() string {
	return [...]string{"none", "lost replica", "draining node", "number of replicas", "zones", "full disk", "uneven load", "uneven primaries", "an operator's move"}[c]
}

// Wait says what a group or a node waits for. It completes the sentence "it waits for".
type Wait string

// What a group waits for.
const (
	WaitAgreement  Wait = "its replicas to agree on their state"
	WaitQuorum     Wait = "a quorum of its members to be up"
	WaitMember     Wait = "a member that is down or joining"
	WaitNode       Wait = "another active node in a suitable zone"
	WaitRoom       Wait = "disk space on another node, below cluster.rebalance.disk_percent_max"
	WaitCopies     Wait = "other copies to finish"
	WaitPartitions Wait = "the partitions to leave a draining node"
	WaitCopy       Wait = "its reassignment to finish"
	WaitStalled    Wait = "its reassignment, which makes no progress"
)

// What a node waits for, besides WaitRoom.
const (
	WaitUp      Wait = "being up for long enough to get replicas"
	WaitReturn  Wait = "its return, before its replicas are replaced"
	WaitOutage  Wait = "the end of an outage, during which no replicas are replaced"
	WaitDrained Wait = "its replicas to move away"
)

// Request is a reassignment that should begin.
type Request struct {
	topology.ReassignEntry
	Cause Cause
	step  topology.ReassignStep
}

// WaitingGroup is a group that needs other members, and gets no request now. It may have a reassignment.
type WaitingGroup struct {
	Group uint64
	Cause Cause
	For   Wait
}

// WaitingNode is a node that is down, joining, draining or full.
type WaitingNode struct {
	Node membership.NodeID
	For  Wait
}

// Decision is what should happen next. Requests and Cancellations each fit into one op.
type Decision struct {
	Requests      []Request
	Cancellations []topology.ReassignEntry
	// NodeOps activate the nodes that have joined, and remove those that are drained.
	NodeOps []topology.NodeOp

	WaitingGroups []WaitingGroup
	WaitingNodes  []WaitingNode
}

// Decide returns the next steps towards the wanted members of all groups. It takes time in proportion to the number of
// groups, so it should not run on an event loop.
func Decide(v *metadata.View, in Input) Decision {
	r := newRound(v, &in)
	r.reviewReassignments()
	r.repair()
	r.relieveFullDisks()
	if !r.outage && !r.backlog {
		r.even()
		r.evenPrimaries()
	}
	r.reviewNodes()
	return r.Decision
}

// Ops returns the operations that carry out the decision.
func (d *Decision) Ops() (ops []metadata.Request) {
	for _, o := range d.NodeOps {
		ops = append(ops, metadata.Request{Operation: schema.OperationNode, Body: o.Encode()})
	}
	requests, unpinned := topology.ReassignOp{Step: topology.ReassignRequest}, topology.ReassignOp{Step: topology.ReassignUnlessPinned}
	for _, r := range d.Requests {
		o := &requests
		if r.step == unpinned.Step {
			o = &unpinned
		}
		o.Groups = append(o.Groups, r.ReassignEntry)
	}
	for _, o := range []topology.ReassignOp{{Step: topology.ReassignCancel, Groups: d.Cancellations}, requests, unpinned} {
		if len(o.Groups) > 0 {
			ops = append(ops, metadata.Request{Operation: schema.OperationReassign, Body: o.Encode()})
		}
	}
	return ops
}
