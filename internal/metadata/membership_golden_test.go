package metadata

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"testing"

	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

func hexOfDisk(n int) string { disk := testDisk(n); return hex.EncodeToString(disk[:]) }

var (
	goldenNode    = topology.NodeInfo{Name: "a", Disk: testDisk(7), Zone: "z", Addresses: []topology.Address{{Listener: "l", HostPort: "h"}}}
	goldenNodeHex = "00" + "0161" + hexOfDisk(7) + "017a" + "01000000" + "016c" + "0168"

	goldenRaise     = RaiseLevel{Level: schema.Level4, ID: ClusterID(testDisk(1)), Founders: []topology.NodeInfo{goldenNode}}
	goldenNodeOp    = topology.NodeOp{Step: topology.NodeSetState, Replace: true, From: topology.NodeActive, State: topology.NodeDraining, Staying: 5, NodeInfo: goldenNode}
	goldenRequest   = topology.ReassignOp{Step: topology.ReassignRequest, Groups: []topology.ReassignEntry{{Group: 1, Incarnation: 2, Epoch: 3, Nodes: []membership.NodeID{4, 127, 0}}}}
	goldenCancel    = topology.ReassignOp{Step: topology.ReassignCancel, Groups: []topology.ReassignEntry{{Group: 1, Incarnation: 2, Epoch: 3}}}
	goldenRecord    = topology.ReassignOp{Step: topology.ReassignRecord, Groups: []topology.ReassignEntry{{Group: 1, Incarnation: 2, Epoch: 3, Members: []vsr.Member{{Node: 4, ID: 5}}}}}
	goldenPlacement = placement{nil, {{4}, {0, 1, 2}}}
)

func TestGoldenMembershipOps(t *testing.T) {
	got := fmt.Sprintf("%d %d %d", []schema.Operation{schema.OperationNode, schema.OperationReassign},
		[]topology.NodeStep{topology.NodeAdmit, topology.NodeUpdate, topology.NodeSetState, topology.NodeRemove}, []topology.NodeState{topology.NodeJoining, topology.NodeActive, topology.NodeDraining})
	if want := "[105 106] [1 2 3 4] [1 2 3]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	checkGoldenOp(t, goldenRaise, DecodeRaiseLevel, "01"+"04"+hexOfDisk(1)+"01000000"+goldenNodeHex)
	checkGoldenOp(t, goldenNodeOp, topology.DecodeNodeOp, "01"+"03"+"01"+"02"+"03"+"05"+goldenNodeHex)
	entry := "01000000" + hexOfUint64s(1, 2) + "03000000"
	checkGoldenOp(t, goldenRequest, topology.DecodeReassignOp, "01"+"01"+entry+"03"+"047f00")
	checkGoldenOp(t, goldenCancel, topology.DecodeReassignOp, "01"+"02"+entry)
	checkGoldenOp(t, goldenRecord, topology.DecodeReassignOp, "01"+"03"+entry+"01"+"04"+hexOfUint64s(5))
	if got, want := hex.EncodeToString(goldenPlacement.encode([]byte{0xbb})), "80"+"02000000"+"00000000"+"02000000"+"0104"+"03000102"+"bb"; got != want {
		t.Errorf("the placement encodes to %s, want %s", got, want)
	}
}

func TestInvalidMembershipOps(t *testing.T) {
	raise := func(founders ...topology.NodeInfo) error {
		_, err := DecodeRaiseLevel(RaiseLevel{Level: schema.Level4, ID: ClusterID{1}, Founders: founders}.Encode())
		return err
	}
	node := func(o topology.NodeOp) error { _, err := topology.DecodeNodeOp(o.Encode()); return err }
	reassign := func(step topology.ReassignStep, entries ...topology.ReassignEntry) error {
		_, err := topology.DecodeReassignOp(topology.ReassignOp{Step: step, Groups: entries}.Encode())
		return err
	}
	for name, err := range map[string]error{
		"no founder":            raise(),
		"too many founders":     raise(testNodes(vsr.ReplicasMax + 1)...),
		"gap in the founders":   raise(testNodes(2)[1]),
		"a name twice":          raise(testNode(0), topology.NodeInfo{ID: 1, Name: "n0", Disk: testDisk(1)}),
		"a disk twice":          raise(testNode(0), topology.NodeInfo{ID: 1, Name: "n1", Disk: testDisk(0)}),
		"unknown step of nodes": node(topology.NodeOp{Step: topology.NodeRemove + 1, NodeInfo: goldenNode}),
		"no name":               node(topology.NodeOp{Step: topology.NodeAdmit, NodeInfo: topology.NodeInfo{Disk: testDisk(1)}}),
		"no disk":               node(topology.NodeOp{Step: topology.NodeAdmit, NodeInfo: topology.NodeInfo{Name: "a"}}),
		"back to joining":       node(topology.NodeOp{Step: topology.NodeSetState, State: topology.NodeJoining, NodeInfo: goldenNode}),
		"unknown step":          reassign(topology.ReassignUnlessPinned + 1),
		"too many groups":       reassign(topology.ReassignCancel, make([]topology.ReassignEntry, topology.ReassignGroupsMax+1)...),
		"two nodes":             reassign(topology.ReassignRequest, topology.Assignment{}.Entry(0, 1)),
		"a node twice":          reassign(topology.ReassignRequest, topology.Assignment{}.Entry(0, 1, 0)),
		"node id too high":      reassign(topology.ReassignRequest, topology.Assignment{}.Entry(topology.NodesMax)),
		"no members":            reassign(topology.ReassignRecord, topology.ReassignEntry{}),
		"two members on a node": reassign(topology.ReassignRecord, topology.ReassignEntry{Members: make([]vsr.Member, 3)}),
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
		if o, err := topology.DecodeNodeOp(body); err == nil {
			check(schema.OperationNode, o.Encode())
		}
		if o, err := topology.DecodeReassignOp(body); err == nil {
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
	r.node(topology.NodeOp{Step: topology.NodeAdmit, NodeInfo: testNode(1)})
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

func TestMembershipSectionMatchesTheLevel(t *testing.T) {
	for _, c := range []struct {
		want   string
		change func(*state)
	}{
		{"founders at level 3", func(s *state) { s.level = schema.Level3 }},
		{"has no nodes", func(s *state) { s.topology = topology.New() }},
	} {
		r := membershipRig(t)
		r.change(c.change)
		if _, err := Decode(r.m.View().EncodeState(), r.m.View().EncodeClients()); !errors.Is(err, stored.ErrCorrupt) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want an error with %q", err, c.want)
		}
	}
}
