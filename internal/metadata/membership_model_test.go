package metadata

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/testutil/testenv"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// membershipModel tracks the disk of each member, where the state machine compares member ids.
type membershipModel struct {
	nodes   map[membership.NodeID]*modelDisk
	removed map[topology.DiskID]bool
	groups  map[uint64]*modelAssignment
	lastID  uint64
}

type modelDisk struct {
	name       string
	disk       topology.DiskID
	metadataID uint64
}

type modelReplica struct {
	vsr.Member
	on *modelDisk
}

type modelAssignment struct {
	incarnation      uint64
	epoch            vsr.Epoch
	recorded, wanted []modelReplica
	cancelled        bool
}

func listOf(replicas []modelReplica) membership.List {
	var members []vsr.Member
	for _, r := range replicas {
		members = append(members, r.Member)
	}
	return membership.ListOf(members...)
}

func namesNode(replicas []modelReplica, node membership.NodeID) bool {
	_, ok := listOf(replicas).On(node)
	return ok
}

func (m *membershipModel) newID() uint64 { m.lastID++; return m.lastID }

func (m *membershipModel) replicas(group uint64, recorded []modelReplica, nodes []membership.NodeID) (list []modelReplica) {
	for _, node := range nodes {
		r := modelReplica{vsr.Member{Node: uint8(node), ID: m.nodes[node].metadataID}, m.nodes[node]}
		if i := slices.IndexFunc(recorded, func(o modelReplica) bool { return o.on == r.on }); i >= 0 {
			r = recorded[i]
		} else if group != 0 {
			r.ID = m.newID()
		}
		list = append(list, r)
	}
	return list
}

func (m *membershipModel) knows(nodes []membership.NodeID) bool {
	return !slices.ContainsFunc(nodes, func(n membership.NodeID) bool { return m.nodes[n] == nil })
}

func (m *membershipModel) counts(node membership.NodeID) (c topology.ReplicaCounts) {
	for id, g := range m.groups {
		if namesNode(g.recorded, node) {
			c.Recorded++
		}
		if id != 0 && g.recorded[id%uint64(len(g.recorded))].Node == uint8(node) {
			c.Preferred++
		}
		if namesNode(g.wanted, node) {
			c.Wanted++
		}
	}
	return c
}

func (m *membershipModel) node(o topology.NodeOp) {
	id := membership.NodeID(0)
	for m.nodes[id] != nil {
		id++
	}
	for known, n := range m.nodes {
		if n.disk == o.Disk {
			if o.Step == topology.NodeRemove && m.counts(known) == (topology.ReplicaCounts{}) {
				m.removed[o.Disk] = true
				delete(m.nodes, known)
			}
			return
		}
		if n.name == o.Name {
			id = known
		}
	}
	former := m.nodes[id]
	if o.Step != topology.NodeAdmit || m.removed[o.Disk] || former != nil && !o.Replace {
		return
	}
	if former != nil {
		m.removed[former.disk] = true
	}
	for _, g := range m.groups {
		g.cancelled = g.cancelled || namesNode(g.wanted, id)
	}
	m.nodes[id] = &modelDisk{o.Name, o.Disk, m.newID()}
}

func (m *membershipModel) reassign(step topology.ReassignStep, e topology.ReassignEntry) {
	g, reported := m.groups[e.Group], membership.ListOf(e.Members...)
	switch {
	case g == nil || g.incarnation != e.Incarnation:
	case step == topology.ReassignRequest && e.Epoch == g.epoch && g.wanted == nil && m.knows(e.Nodes):
		if wanted := m.replicas(e.Group, g.recorded, e.Nodes); !slices.Equal(wanted, g.recorded) {
			g.wanted = wanted
		}
	case step == topology.ReassignCancel && e.Epoch == g.epoch && g.wanted != nil:
		g.cancelled = true
	case step == topology.ReassignRecord && e.Epoch == g.epoch+1 && reported == listOf(g.wanted):
		*g = modelAssignment{incarnation: g.incarnation, epoch: e.Epoch, recorded: g.wanted}
	case step == topology.ReassignRecord && e.Epoch == g.epoch+1 && reported == listOf(g.recorded) && g.cancelled:
		*g = modelAssignment{incarnation: g.incarnation, epoch: e.Epoch, recorded: g.recorded}
	}
}

// membershipRun drives the machine and the model with ops that were decided on recent views, and some of which are repeated.
type membershipRun struct {
	*rig
	rng    *rand.Rand
	model  membershipModel
	views  []*View
	owners map[uint64]string // the group and the disk of every member id that was ever seen
}

func (r *membershipRun) recent() *View {
	return r.views[max(0, len(r.views)-1-r.rng.IntN(2)*r.rng.IntN(20))]
}

func (r *membershipRun) drawNodes(v *View) (nodes []membership.NodeID) {
	for n := range v.Nodes() {
		nodes = append(nodes, n.ID)
	}
	r.rng.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes[:1+2*r.rng.IntN(min(3, (len(nodes)+1)/2))]
}

func (r *membershipRun) step() Output {
	v, topic := r.recent(), name(fmt.Sprint(r.rng.IntN(3)))
	switch r.rng.IntN(12) {
	case 0:
		o := topology.NodeOp{Step: topology.NodeAdmit, Replace: r.rng.IntN(3) == 0, NodeInfo: topology.NodeInfo{Name: testNode(r.rng.IntN(7)).Name, Disk: testDisk(r.rng.IntN(60))}}
		r.model.node(o)
		out, _ := r.node(o)
		return out
	case 1:
		n, _ := v.Node(r.drawNodes(v)[0])
		o := topology.NodeOp{Step: topology.NodeRemove, NodeInfo: n.NodeInfo}
		r.model.node(o)
		out, _ := r.node(o)
		return out
	case 2:
		return r.changeCatalog(v, schema.OperationCreateTopic, createTopicBody(id(0), topic.Name, r.rng.Uint32N(3)))
	case 3:
		op := []schema.Operation{schema.OperationCreatePartitions, schema.OperationDeletePartitions, schema.OperationDeleteTopic}[r.rng.IntN(3)]
		return r.changeCatalog(v, op, partitionsBody(id(0), topic, 1))
	}
	o := topology.ReassignOp{Step: []topology.ReassignStep{topology.ReassignRequest, topology.ReassignRequest, topology.ReassignCancel, topology.ReassignRecord, topology.ReassignRecord}[r.rng.IntN(5)]}
	for a := range v.Assignments() {
		e := a.Entry(r.drawNodes(v)...)
		if o.Step == topology.ReassignRecord {
			e = recordOf(a, a.Recorded)
			if a.Reassigning() && r.rng.IntN(3) > 0 {
				e = recordOf(a, a.Wanted)
			}
		}
		for range r.rng.IntN(3) {
			o.Groups = append(o.Groups, e)
			r.model.reassign(o.Step, e)
		}
	}
	return r.apply(Input{Operation: schema.OperationReassign, Body: o.Encode()})
}

func (r *membershipRun) changeCatalog(v *View, op schema.Operation, body []byte) Output {
	in, nodes := r.admit(op, body), r.drawNodes(v)
	in.Body, _ = v.Place(in.Operation, in.Body, on(nodes...))
	out := r.apply(in)
	r.sessions[clientID(1)].next++
	for _, c := range out.Changes {
		if c.Kind == GroupRemoved {
			delete(r.model.groups, c.Group)
			continue
		}
		if !r.model.knows(nodes) {
			r.t.Fatalf("group %d is created on the nodes %d, of which one is removed", c.Group, nodes)
		}
		r.model.groups[c.Group] = &modelAssignment{incarnation: c.Revision, recorded: r.model.replicas(c.Group, nil, nodes)}
	}
	return out
}

func (r *membershipRun) check(before, v *View, out Output) {
	var open []topology.Assignment
	for _, group := range slices.Sorted(maps.Keys(r.model.groups)) {
		g := r.model.groups[group]
		want := topology.Assignment{Group: group, Incarnation: g.incarnation, Assignment: membership.Assignment{Epoch: g.epoch, Recorded: listOf(g.recorded), Wanted: listOf(g.wanted), Cancelled: g.cancelled}}
		if got, _ := v.Assignment(group); got != want {
			r.t.Fatalf("op %d: got %+v, want %+v", r.op, got, want)
		}
		if want.Reassigning() {
			open = append(open, want)
		}
		if old, existed := before.Assignment(group); existed && (old != want) != slices.Contains(reassigned(out), group) {
			r.t.Fatalf("op %d: %+v has become %+v, and the changes are %v", r.op, old, want, out.Changes)
		}
		r.checkMemberIDs(v, group, slices.Concat(g.recorded, g.wanted))
	}
	if got := slices.Collect(v.Reassignments()); !slices.Equal(got, open) || v.CountReassignments() != len(open) {
		r.t.Fatalf("op %d: the reassignments are %+v, want %+v", r.op, got, open)
	}
	for node := range membership.NodeID(8) {
		n, ok := v.Node(node)
		if want := r.model.nodes[node]; ok != (want != nil) || ok && *want != (modelDisk{n.Name, n.Disk, n.FirstMemberID}) {
			r.t.Fatalf("op %d: node %d is %+v, want %+v", r.op, node, n, want)
		}
		if got, want := v.ReplicasOn(node), r.model.counts(node); got != want {
			r.t.Fatalf("op %d: node %d has the replicas %+v, want %+v", r.op, node, got, want)
		}
	}
}

func (r *membershipRun) checkMemberIDs(v *View, group uint64, replicas []modelReplica) {
	for _, m := range replicas {
		owner := fmt.Sprint(group, m.on.disk)
		if former, seen := r.owners[m.ID]; m.ID != 0 && seen && former != owner || !v.IsMemberIDIssued(m.ID) {
			r.t.Fatalf("op %d: the member id %d of %s was given to %q", r.op, m.ID, owner, former)
		}
		r.owners[m.ID] = owner
	}
	for node, disk := range r.model.nodes {
		want, named := disk.metadataID, group == 0
		if i := slices.IndexFunc(replicas, func(m modelReplica) bool { return m.on == disk }); i >= 0 {
			want, named = replicas[i].ID, true
		}
		if got, ok := v.MemberID(group, node); ok != named || ok && got != want {
			r.t.Fatalf("op %d: node %d is to have the replica %d (%t) of group %d, want %d (%t)", r.op, node, got, ok, group, want, named)
		}
	}
}

func TestMembershipAgainstAModel(t *testing.T) {
	testenv.Long(t)
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := &membershipRun{rig: newRig(t), rng: rand.New(rand.NewPCG(seed, 0)), owners: map[uint64]string{}}
			r.createStream("s")
			r.createTopic(0, "0", 2)
			founders := 1 + r.rng.IntN(4)
			r.found(founders)
			r.model = membershipModel{nodes: map[membership.NodeID]*modelDisk{}, removed: map[topology.DiskID]bool{}}
			var all []modelReplica
			for _, n := range testNodes(founders) {
				r.model.nodes[n.ID] = &modelDisk{n.Name, n.Disk, 0}
				all = append(all, modelReplica{vsr.Member{Node: uint8(n.ID)}, r.model.nodes[n.ID]})
			}
			r.model.groups = map[uint64]*modelAssignment{0: {recorded: all}, 1: {incarnation: 1, recorded: all}, 2: {incarnation: 1, recorded: all}}
			for range 500 {
				before := r.m.View()
				r.views = append(r.views, before)
				encoded := before.EncodeState()
				out := r.step()
				if r.rng.IntN(4) == 0 {
					r.reopen()
				}
				r.check(before, r.m.View(), out)
				if !bytes.Equal(before.EncodeState(), encoded) {
					t.Fatalf("op %d has changed an earlier view", r.op)
				}
			}
		})
	}
}
