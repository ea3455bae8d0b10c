package allocator

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const gib = 1 << 30

// world is the real state machine of the metadata, with nodes that do what it says. It checks the guards of every request.
type world struct {
	t  testing.TB
	m  *metadata.Machine
	in Input
	// rng, unless it is nil, delays the end of reassignments.
	rng *rand.Rand

	op, session, request uint64
	disks, topics        int
	groups               map[uint64]GroupReport
	foreign              map[membership.NodeID]uint64 // bytes on a disk that belong to no replica
	capacity             uint64

	last     Decision
	requests int
	copied   uint64 // bytes
}

// newWorld founds a cluster with a node for each zone.
func newWorld(t testing.TB, zones ...string) *world {
	w := &world{t: t, m: metadata.New(), groups: map[uint64]GroupReport{}, foreign: map[membership.NodeID]uint64{}, capacity: 1000 * gib}
	w.in = Input{
		Now: time.Unix(1e9, 0), Nodes: map[membership.NodeID]NodeReport{}, Replicas: TopicReplicas, Limits: DefaultLimits(),
		Group: func(group uint64) GroupReport { return w.groups[group] },
	}
	raise := metadata.RaiseLevel{Level: schema.Level4, ID: metadata.ClusterID{1}}
	for i, zone := range zones {
		raise.Founders = append(raise.Founders, w.newDisk(fmt.Sprint("n", i), zone))
		raise.Founders[i].ID = membership.NodeID(i)
		w.in.Nodes[membership.NodeID(i)] = NodeReport{Up: true, Capacity: w.capacity}
	}
	w.apply(schema.OperationRaiseLevel, raise.Encode())
	bootstrap, _ := metadata.Bootstrap{Username: "root", PasswordHash: "x", Settings: metadata.Settings{ClientsMax: 2}}.Encode()
	w.apply(schema.OperationBootstrap, bootstrap)
	login := metadata.Credential{Kind: metadata.CredentialPassword, Op: w.op}
	w.op++
	w.session = w.m.Apply(metadata.Input{Op: w.op, Operation: schema.OperationRegister, Client: galgo.ClientID{1}, Body: login.Append(nil)}).Session
	w.change(schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"})
	return w
}

func unzoned(nodes int) []string { return make([]string, nodes) }

func (w *world) newDisk(name, zone string) topology.NodeInfo {
	w.disks++
	return topology.NodeInfo{Name: name, Zone: zone, Disk: topology.DiskID{1, byte(w.disks), byte(w.disks >> 8)}}
}

func (w *world) apply(op schema.Operation, body []byte) []metadata.Change {
	w.t.Helper()
	w.op++
	in := metadata.Input{Op: w.op, Operation: op, Body: body}
	if op >= schema.OperationCreateStream || op < schema.OperationBootstrap {
		w.request++
		in.Client, in.Session, in.Request = galgo.ClientID{1}, w.session, w.request
	}
	out := w.m.Apply(in)
	if code, _, err := schema.SplitResult(out.Body); err != nil || code != galgo.CodeOK {
		w.t.Fatalf("%v: %v, %v", op, code, err)
	}
	return out.Changes
}

func (w *world) change(op schema.Operation, request schema.Body) []metadata.Change {
	w.t.Helper()
	op, body, err := metadata.Admit(w.m.View(), op, request.Append(nil))
	body, placed := w.m.View().Place(op, body, w.in.ChooseNodes)
	if err != nil || !placed {
		w.t.Fatalf("%v: %v, placed: %t", op, err, placed)
	}
	return w.apply(op, body)
}

// create makes a topic, and returns its groups.
func (w *world) create(partitions uint32, size func() uint64) (groups []uint64) {
	w.t.Helper()
	w.topics++
	for _, c := range w.change(schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Name: fmt.Sprint("t", w.topics), Partitions: partitions}) {
		w.groups[c.Group], groups = GroupReport{Bytes: size()}, append(groups, c.Group)
	}
	return groups
}

func each(size uint64) func() uint64 { return func() uint64 { return size } }

// skewed returns sizes of which a few are far above the mean.
func skewed(seed uint64, mean float64) func() uint64 {
	rng := rand.New(rand.NewPCG(seed, 1))
	return func() uint64 { return uint64(rng.ExpFloat64() * mean) }
}

func (w *world) admit(name, zone string) membership.NodeID {
	w.apply(schema.OperationNode, topology.NodeOp{Step: topology.NodeAdmit, Replace: true, NodeInfo: w.newDisk(name, zone)}.Encode())
	n, _ := w.m.View().NodeNamed(name)
	w.in.Nodes[n.ID] = NodeReport{Up: true, Since: w.in.Now, Capacity: w.capacity}
	return n.ID
}

func (w *world) join(zones ...string) (last membership.NodeID) {
	for _, zone := range zones {
		last = w.admit(fmt.Sprint("n", w.disks), zone)
	}
	return last
}

func (w *world) node(id membership.NodeID) *topology.Node {
	n, _ := w.m.View().Node(id)
	return n
}

func (w *world) replaceDisk(id membership.NodeID) { w.admit(w.node(id).Name, w.node(id).Zone) }

func (w *world) setState(state topology.NodeState, ids ...membership.NodeID) {
	for _, id := range ids {
		w.apply(schema.OperationNode, topology.NodeOp{Step: topology.NodeSetState, State: state, NodeInfo: w.node(id).NodeInfo}.Encode())
	}
}

func (w *world) setUp(up bool, ids ...membership.NodeID) {
	for _, id := range ids {
		r := w.in.Nodes[id]
		r.Up, r.Since = up, w.in.Now
		w.in.Nodes[id] = r
	}
}

// differSlightly gives each disk another use, as real ones have.
func (w *world) differSlightly() {
	for n := range w.m.View().Nodes() {
		w.foreign[n.ID] = 4096 * uint64(n.ID)
	}
	w.decide()
}

func (w *world) pass(d time.Duration) { w.in.Now = w.in.Now.Add(d) }

func (w *world) assignment(group uint64) topology.Assignment {
	a, _ := w.m.View().Assignment(group)
	return a
}

// exists reports whether a member's disk is still in its node.
func (w *world) exists(m vsr.Member) bool {
	return m.ID >= w.node(membership.NodeID(m.Node)).FirstMemberID
}

func (w *world) responds(m vsr.Member) bool {
	return w.exists(m) && w.in.Nodes[membership.NodeID(m.Node)].Up
}

func (w *world) hasQuorum(l membership.List) bool {
	return 2*len(slices.DeleteFunc(l.Slice(), func(m vsr.Member) bool { return !w.responds(m) })) > l.Len()
}

func added(a topology.Assignment) []vsr.Member {
	return slices.DeleteFunc(a.Wanted.Slice(), func(m vsr.Member) bool { return slices.Contains(a.Recorded.Slice(), m) })
}

// loads returns the bytes and the replicas of the partitions on each node.
func (w *world) loads() (sizes, counts [topology.NodesMax]uint64) {
	for a := range w.m.View().Assignments() {
		for m := range a.Recorded.All() {
			if a.Group != 0 && w.exists(m) {
				sizes[m.Node] += w.groups[a.Group].Bytes
				counts[m.Node]++
			}
		}
	}
	return sizes, counts
}

// decide reports the use of the disks, and carries out one decision.
func (w *world) decide() Decision {
	w.t.Helper()
	sizes, _ := w.loads()
	for n := range w.m.View().Nodes() {
		r := w.in.Nodes[n.ID]
		r.Used = sizes[n.ID] + w.foreign[n.ID]
		w.in.Nodes[n.ID] = r
	}
	w.last = Decide(w.m.View(), w.in)
	changes := 0
	for _, op := range w.last.Ops() {
		changes += len(w.apply(op.Operation, op.Body))
	}
	if want := len(w.last.Requests) + len(w.last.Cancellations) + len(w.last.NodeOps); changes != want {
		w.t.Fatalf("%d of the %d entries of %+v have had an effect", changes, want, w.last)
	}
	w.requests += len(w.last.Requests)
	for _, r := range w.last.Requests {
		w.checkRequest(w.assignment(r.Group), r.Cause)
	}
	w.checkTargets()
	return w.last
}

func (w *world) checkRequest(a topology.Assignment, cause Cause) {
	report := w.groups[a.Group]
	resting := w.in.Now.Sub(report.Moved) < w.in.Limits.Rest && !report.MovedTo.Minus(a.Wanted.Set()).Empty()
	if report.Disputed || !w.hasQuorum(a.Recorded) || cause == CauseUneven && resting {
		w.t.Fatalf("%+v is disputed, has no quorum, or was just moved: %+v", a, report)
	}
	if slices.ContainsFunc(a.Wanted.Slice(), func(m vsr.Member) bool { return !w.responds(m) }) {
		w.t.Fatalf("%+v wants a member that is down", a)
	}
	for _, m := range added(a) {
		if n := w.node(membership.NodeID(m.Node)); n.State != topology.NodeActive {
			w.t.Fatalf("%+v wants a new member on %+v", a, n)
		}
		w.copied += report.Bytes
	}
}

// checkTargets checks the nodes to which the last decision has sent something.
func (w *world) checkTargets() {
	var arriving, copies [topology.NodesMax]uint64
	for a := range w.m.View().Reassignments() {
		for _, m := range added(a) {
			if !a.Cancelled {
				arriving[m.Node] += w.groups[a.Group].Bytes
				copies[m.Node] += min(w.groups[a.Group].Bytes, w.in.Limits.CopyBytes)
			}
		}
	}
	for _, r := range w.last.Requests {
		for _, m := range added(w.assignment(r.Group)) {
			n := w.in.Nodes[membership.NodeID(m.Node)]
			if r.Group != 0 && (float64(n.Used+arriving[m.Node]) > 0.8*float64(n.Capacity) || copies[m.Node] >= 5*w.in.Limits.CopyBytes) {
				w.t.Fatalf("node %d, with %+v, is sent %d bytes in %d copies", m.Node, n, arriving[m.Node], copies[m.Node]/w.in.Limits.CopyBytes)
			}
		}
	}
}

// finish records the reassignments that can end, and returns how many those are.
func (w *world) finish() (count int) {
	var entries []topology.ReassignEntry
	for a := range w.m.View().Reassignments() {
		members := futureMembers(a)
		lacksTarget := !a.Cancelled && slices.ContainsFunc(added(a), func(m vsr.Member) bool { return !w.responds(m) })
		if lacksTarget || !w.hasQuorum(a.Recorded) || !w.hasQuorum(members) {
			continue
		}
		if count++; w.rng != nil && w.rng.IntN(2) == 0 {
			continue
		}
		entries = append(entries, topology.ReassignEntry{Group: a.Group, Incarnation: a.Incarnation, Epoch: a.Epoch + 1, Members: members.Slice()})
		report := w.groups[a.Group]
		report.Moved, report.MovedTo = w.in.Now, members.Set().Minus(a.Recorded.Set())
		w.groups[a.Group] = report
	}
	for chunk := range slices.Chunk(entries, topology.ReassignGroupsMax) {
		w.apply(schema.OperationReassign, topology.ReassignOp{Step: topology.ReassignRecord, Groups: chunk}.Encode())
	}
	return count
}

// converge runs until nothing happens even after all waiting times, and returns the number of rounds.
func (w *world) converge() (rounds int) {
	w.t.Helper()
	for idle := 0; idle < 2; rounds++ {
		d := w.decide()
		w.pass(time.Second)
		if idle++; w.finish() > 0 || len(d.Ops()) > 0 {
			idle = 0
		} else {
			w.pass(2 * time.Hour)
		}
		if rounds == 5000 {
			w.t.Fatalf("the moves do not end: %+v", d)
		}
	}
	return rounds
}

// wantAtRest checks that nothing waits, and that all groups have their number of members, on disks that exist.
func (w *world) wantAtRest(nodes, voters, size int) {
	w.t.Helper()
	if got := len(slices.Collect(w.m.View().Nodes())); got != nodes || len(w.last.WaitingGroups)+len(w.last.WaitingNodes) > 0 {
		w.t.Fatalf("%d nodes, want %d and nothing that waits: %+v", got, nodes, w.last)
	}
	for a := range w.m.View().Assignments() {
		want := size
		if a.Group == 0 {
			want = voters
		}
		if a.Recorded.Len() != want || slices.ContainsFunc(a.Recorded.Slice(), func(m vsr.Member) bool { return !w.responds(m) }) {
			w.t.Fatalf("%+v, want %d members that are up", a, want)
		}
	}
}

// wantEven checks that no node differs from the mean by more than a fraction, in bytes or in replicas.
func (w *world) wantEven(fraction float64) {
	w.t.Helper()
	sizes, counts := w.loads()
	nodes := slices.Collect(w.m.View().Nodes())
	for _, loads := range [][topology.NodesMax]uint64{sizes, counts} {
		var mean float64
		for _, n := range nodes {
			mean += float64(loads[n.ID]) / float64(len(nodes))
		}
		for _, n := range nodes {
			if l := float64(loads[n.ID]); l < (1-fraction)*mean || l > (1+fraction)*mean {
				w.t.Fatalf("node %d is too far from the mean: %d", n.ID, loads[:nodes[len(nodes)-1].ID+1])
			}
		}
	}
}

// mostInAZone returns the largest number of members that a group has in one zone.
func (w *world) mostInAZone(groups ...uint64) (most int) {
	for _, group := range groups {
		counts := map[string]int{}
		for m := range w.assignment(group).Recorded.All() {
			zone := w.node(membership.NodeID(m.Node)).Zone
			counts[zone]++
			most = max(most, counts[zone])
		}
	}
	return most
}

func (w *world) wantGroupWait(group uint64, want Wait) {
	w.t.Helper()
	if !slices.ContainsFunc(w.last.WaitingGroups, func(g WaitingGroup) bool { return g.Group == group && g.For == want }) {
		w.t.Fatalf("want group %d to wait for %s: %+v", group, want, w.last)
	}
}

func (w *world) wantNodeWait(id membership.NodeID, want Wait) {
	w.t.Helper()
	if !slices.Contains(w.last.WaitingNodes, WaitingNode{id, want}) {
		w.t.Fatalf("want node %d to wait for %s: %+v", id, want, w.last.WaitingNodes)
	}
}

func (w *world) wantRequests(want int) {
	w.t.Helper()
	if w.requests != want {
		w.t.Fatalf("%d requests, want %d: %+v", w.requests, want, w.last)
	}
}
