package metadata

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"testing"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

func hexOfDisk(n int) string { disk := testDisk(n); return hex.EncodeToString(disk[:]) }

var (
	goldenNode    = NodeInfo{Name: "a", Disk: testDisk(7), Zone: "z", Addresses: []Address{{"l", "h"}}}
	goldenNodeHex = "00" + "0161" + hexOfDisk(7) + "017a" + "01000000" + "016c" + "0168"

	goldenRaise     = RaiseLevel{schema.Level4, ClusterID(testDisk(1)), []NodeInfo{goldenNode}}
	goldenNodeOp    = NodeOp{Step: NodeSetState, Replace: true, From: NodeActive, State: NodeDraining, Staying: 5, NodeInfo: goldenNode}
	goldenRequest   = ReassignOp{ReassignRequest, []ReassignEntry{{Group: 1, Incarnation: 2, Epoch: 3, Nodes: []membership.NodeID{4, 127, 0}}}}
	goldenCancel    = ReassignOp{ReassignCancel, []ReassignEntry{{Group: 1, Incarnation: 2, Epoch: 3}}}
	goldenRecord    = ReassignOp{ReassignRecord, []ReassignEntry{{Group: 1, Incarnation: 2, Epoch: 3, Members: []vsr.Member{{Node: 4, ID: 5}}}}}
	goldenPlacement = placement{nil, {{4}, {0, 1, 2}}}
)

func TestGoldenMembershipOps(t *testing.T) {
	got := fmt.Sprintf("%d %d %d", []schema.Operation{schema.OperationNode, schema.OperationReassign},
		[]NodeStep{NodeAdmit, NodeUpdate, NodeSetState, NodeRemove}, []NodeState{NodeJoining, NodeActive, NodeDraining})
	if want := "[105 106] [1 2 3 4] [1 2 3]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	checkGoldenOp(t, goldenRaise, DecodeRaiseLevel, "01"+"04"+hexOfDisk(1)+"01000000"+goldenNodeHex)
	checkGoldenOp(t, goldenNodeOp, DecodeNodeOp, "01"+"03"+"01"+"02"+"03"+"05"+goldenNodeHex)
	entry := "01000000" + hexOfUint64s(1, 2) + "03000000"
	checkGoldenOp(t, goldenRequest, DecodeReassignOp, "01"+"01"+entry+"03"+"047f00")
	checkGoldenOp(t, goldenCancel, DecodeReassignOp, "01"+"02"+entry)
	checkGoldenOp(t, goldenRecord, DecodeReassignOp, "01"+"03"+entry+"01"+"04"+hexOfUint64s(5))
	if got, want := hex.EncodeToString(goldenPlacement.encode([]byte{0xbb})), "80"+"02000000"+"00000000"+"02000000"+"0104"+"03000102"+"bb"; got != want {
		t.Errorf("the placement encodes to %s, want %s", got, want)
	}
}

func TestInvalidMembershipOps(t *testing.T) {
	raise := func(founders ...NodeInfo) error {
		_, err := DecodeRaiseLevel(RaiseLevel{schema.Level4, ClusterID{1}, founders}.Encode())
		return err
	}
	node := func(o NodeOp) error { _, err := DecodeNodeOp(o.Encode()); return err }
	reassign := func(step ReassignStep, entries ...ReassignEntry) error {
		_, err := DecodeReassignOp(ReassignOp{step, entries}.Encode())
		return err
	}
	for name, err := range map[string]error{
		"no founder":            raise(),
		"too many founders":     raise(testNodes(vsr.ReplicasMax + 1)...),
		"gap in the founders":   raise(testNodes(2)[1]),
		"a name twice":          raise(testNode(0), NodeInfo{ID: 1, Name: "n0", Disk: testDisk(1)}),
		"a disk twice":          raise(testNode(0), NodeInfo{ID: 1, Name: "n1", Disk: testDisk(0)}),
		"unknown step of nodes": node(NodeOp{Step: NodeRemove + 1, NodeInfo: goldenNode}),
		"no name":               node(NodeOp{Step: NodeAdmit, NodeInfo: NodeInfo{Disk: testDisk(1)}}),
		"no disk":               node(NodeOp{Step: NodeAdmit, NodeInfo: NodeInfo{Name: "a"}}),
		"back to joining":       node(NodeOp{Step: NodeSetState, State: NodeJoining, NodeInfo: goldenNode}),
		"unknown step":          reassign(ReassignUnlessPinned + 1),
		"too many groups":       reassign(ReassignCancel, make([]ReassignEntry, ReassignGroupsMax+1)...),
		"two nodes":             reassign(ReassignRequest, Assignment{}.Entry(0, 1)),
		"a node twice":          reassign(ReassignRequest, Assignment{}.Entry(0, 1, 0)),
		"node id too high":      reassign(ReassignRequest, Assignment{}.Entry(NodesMax)),
		"no members":            reassign(ReassignRecord, ReassignEntry{}),
		"two members on a node": reassign(ReassignRecord, ReassignEntry{Members: make([]vsr.Member, 3)}),
	} {
		if err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func FuzzMembershipOps(f *testing.F) {
	create := goldenPlacement[1:].encode(partitionsBody(id(0), id(0), 2))
	for _, body := range [][]byte{goldenNodeOp.Encode(), replacement(3, 9).Encode(), goldenRequest.Encode(), goldenCancel.Encode(), goldenRecord.Encode(), create} {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		r := clusterRig(t)
		check := func(op schema.Operation, encoded []byte) {
			if !bytes.Equal(encoded, body) {
				t.Fatalf("%x encodes as %x", body, encoded)
			}
			r.apply(Input{Operation: op, Body: body})
			r.reopen()
		}
		if o, err := DecodeNodeOp(body); err == nil {
			check(schema.OperationNode, o.Encode())
		}
		if o, err := DecodeReassignOp(body); err == nil {
			check(schema.OperationReassign, o.Encode())
		}
		if o, err := DecodeBalanceOp(body); err == nil {
			check(schema.OperationBalance, o.Encode())
		}
		if p, rest, err := splitPlacement(schema.OperationBundle, body); err == nil && len(rest) < len(body) && !bytes.Equal(p.encode(rest), body) {
			t.Fatalf("%x encodes as %x", body, p.encode(rest))
		}
	})
}

// membershipRig has an entry in each list of the section. Group 1 is older than the level, and group 2 is not.
func membershipRig(t testing.TB) *rig {
	r := newRig(t).raise()
	r.createStream("s")
	r.createTopic(0, "old", 1)
	r.apply(Input{Operation: schema.OperationRaiseLevel, Body: goldenRaise.Encode()})
	r.node(NodeOp{Step: NodeAdmit, NodeInfo: testNode(1)})
	r.choose = on(0)
	r.createTopic(0, "new", 1)
	r.requestMove(2, 1)
	r.node(replacement(1, 2))
	r.move(0, 1)
	return r
}

var goldenMembershipHex = "01" + "04" +
	"02000000" + goldenNodeHex + "02" + hexOfUint64s(6, 0) + "01" + "026e31" + hexOfDisk(2) + "00" + "00000000" + "01" + hexOfUint64s(10, 4) +
	"01000000" + hexOfDisk(1) + "026e31" + hexOfUint64s(10) + "01" +
	"01" + hexOfUint64s(4) +
	"02000000" + hexOfUint64s(0) + "01000000" + "01" + "01" + hexOfUint64s(4) + hexOfUint64s(2) + "00000000" + "01" + "00" + hexOfUint64s(2) +
	"01000000" + hexOfUint64s(2) + "01" + "01" + "01" + hexOfUint64s(3)

func TestGoldenMembershipSection(t *testing.T) {
	r := membershipRig(t)
	if got := hex.EncodeToString(r.m.s.encodeSections()); got != goldenMembershipHex {
		t.Errorf("the sections encode to\n%s, want\n%s", got, goldenMembershipHex)
	}
	r.reopen()
}

func TestInvalidMembershipSections(t *testing.T) {
	one := func(node uint8, id uint64) membership.List { return membership.ListOf(vsr.Member{Node: node, ID: id}) }
	members := func(group uint64, epoch vsr.Epoch, l membership.List) func(*state) {
		return func(s *state) { s.assignments.addGroup(group, epoch, l) }
	}
	wanted := func(group uint64, l membership.List) func(*state) {
		return func(s *state) { s.assignments.setReassignment(group, reassignment{wanted: l}) }
	}
	node := func(change func(*Node)) func(*state) {
		return func(s *state) {
			old, _ := s.nodes.Node(1)
			n := *old
			change(&n)
			s.nodes.putNode(n)
		}
	}
	two := membership.ListOf(vsr.Member{}, vsr.Member{Node: 1, ID: 1})
	for _, c := range []struct {
		want   string
		change func(*state)
	}{
		{"founders at level 3", func(s *state) { s.level = schema.Level3 }},
		{"has no nodes", func(s *state) { s.assignments = newAssignmentTable() }},
		{"belongs to another node", node(func(n *Node) { n.Name = "a" })},
		{"unknown state", node(func(n *Node) { n.State = 0 })},
		{"was admitted at op", node(func(n *Node) { n.AdmittedOp = 99 })},
		{"is in use", node(func(n *Node) { n.Disk = testDisk(1) })},
		{"id 5 was not given", node(func(n *Node) { n.FirstMemberID = 5 })},
		{"is a member, but no node", func(s *state) { members(2, 0, one(1, 2))(s); cow.Delete(&s.nodes.byID, 0) }},
		{"is missing", members(9, 1, one(0, 0))},
		{"is missing", wanted(9, one(0, 0))},
		{"unknown node", members(1, 1, one(7, 1))},
		{"id 0 was not given", members(1, 1, one(1, 0))},
		{"id 2 was not given", members(1, 1, one(0, 2))},
		{"id 4 was not given", wanted(1, one(1, 4))},
		{"stored members in epoch 0", members(1, 0, one(0, 0))},
		{"0 members", func(s *state) { cow.Set(&s.assignments.recorded, 1, "\x01\x00\x00\x00") }},
		{"4 members", members(1, 1, membership.All(4))},
		{"2 members", wanted(1, two)},
		{"cannot go from", wanted(1, one(0, 0))},
	} {
		r := membershipRig(t)
		r.change(c.change)
		if _, err := Decode(r.m.View().EncodeState(), r.m.View().EncodeClients()); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want an error with %q", err, c.want)
		}
	}
}
