package metadata

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

func testDisk(n int) topology.DiskID { return topology.DiskID{byte(n), byte(n >> 8), 15: 1} }

func testNode(n int) topology.NodeInfo {
	return topology.NodeInfo{Name: fmt.Sprint("n", n), Disk: testDisk(n)}
}

func testNodes(count int) (nodes []topology.NodeInfo) {
	for i := range count {
		nodes = append(nodes, testNode(i))
		nodes[i].ID = membership.NodeID(i)
	}
	return nodes
}

// on places every new partition on the same nodes.
func on(nodes ...membership.NodeID) ChooseNodes {
	return func(_ *View, topics []NewPartitions) (chosen [][]membership.NodeID) {
		for _, t := range topics {
			chosen = append(chosen, slices.Repeat([][]membership.NodeID{nodes}, t.Count)...)
		}
		return chosen
	}
}

func (r *rig) found(founders int) Output {
	return r.apply(Input{Operation: schema.OperationRaiseLevel, Body: RaiseLevel{Level: schema.Level4, ID: ClusterID{9}, Founders: testNodes(founders)}.Encode()})
}

// clusterRig has three founders, the nodes 3 and 4 with the member ids 1 and 2, and the topic s/old, whose groups 1 and 2
// are older than the level.
func clusterRig(t testing.TB) *rig {
	r := newRig(t).raise()
	r.createStream("s")
	r.createTopic(0, "old", 2)
	r.found(3)
	r.mustNode(topology.NodeOp{Step: topology.NodeAdmit, NodeInfo: testNode(3)})
	r.mustNode(topology.NodeOp{Step: topology.NodeAdmit, NodeInfo: testNode(4)})
	return r
}

// node applies an op, and returns what CheckNodeOp has predicted.
func (r *rig) node(o topology.NodeOp) (Output, error) {
	r.t.Helper()
	before, err := stateBytes(r.m), r.m.View().CheckNodeOp(o)
	out := r.apply(Input{Operation: schema.OperationNode, Body: o.Encode()})
	code, _, _ := schema.SplitResult(out.Body)
	if err == nil && code != galgo.CodeOK || err != nil && code != codeOf(err) {
		r.t.Fatalf("%+v has the result %v, but the check says %v", o, code, err)
	}
	if changed := !bytes.Equal(before, stateBytes(r.m)); changed != (len(out.Changes) > 0) || changed && (err != nil || out.Changes[0].Kind != NodesChanged) {
		r.t.Fatalf("%+v has changed the state (%t), with the error %v and the changes %v", o, changed, err, out.Changes)
	}
	return out, err
}

// mustNode also retries the op, as a proposer does that has lost the response.
func (r *rig) mustNode(o topology.NodeOp) Output {
	r.t.Helper()
	out, err := r.node(o)
	if retry, again := r.node(o); err != nil || again != nil || len(retry.Changes) > 0 {
		r.t.Fatalf("%+v: %v; its retry: %v, with the changes %v", o, err, again, retry.Changes)
	}
	return out
}

func replacement(node, disk int) topology.NodeOp {
	return topology.NodeOp{Step: topology.NodeAdmit, Replace: true, NodeInfo: topology.NodeInfo{Name: testNode(node).Name, Disk: testDisk(disk)}}
}

func (r *rig) wantNodes(want string) {
	r.t.Helper()
	r.reopen()
	var got []string
	for n := range r.m.View().Nodes() {
		got = append(got, fmt.Sprintf("%d:%s/%d %v %d", n.ID, n.Name, n.Disk[0], n.State, n.FirstMemberID))
	}
	if got := strings.Join(got, ", "); got != want {
		r.t.Errorf("the nodes are\n%s, want\n%s", got, want)
	}
}

func TestRaiseToLevel4(t *testing.T) {
	for name, r := range map[string]*rig{"empty": {t: t, m: New()}, "level 2": newRig(t), "level 3": newRig(t).raise()} {
		id := r.m.View().ClusterID()
		if id == (ClusterID{}) {
			id = ClusterID{9}
		}
		if _, ok := r.m.View().Assignment(0); ok || r.m.View().IsMemberIDIssued(0) {
			t.Errorf("%s: there are members below level 4", name)
		}
		if out := r.found(2); !slices.Equal(out.Changes, []Change{{Kind: NodesChanged}}) {
			t.Errorf("%s: the raise reports %v", name, out.Changes)
		}
		at := r.op
		r.found(3)
		r.wantNodes("0:n0/0 active 0, 1:n1/1 active 0")
		r.wantAssignment(0, "0 [{0 0} {1 0}]")
		if n, _ := r.m.View().Node(1); n.AdmittedOp != at || r.m.View().ClusterID() != id {
			t.Errorf("%s: admitted at op %d into cluster %v, want %d and %v", name, n.AdmittedOp, r.m.View().ClusterID(), at, id)
		}
	}
}

func TestMembershipOperationsNeedLevel4(t *testing.T) {
	r := newRig(t).raise()
	if _, err := r.node(topology.NodeOp{Step: topology.NodeAdmit, NodeInfo: testNode(0)}); err == nil || codeOf(err) != galgo.CodeFeatureUnavailable {
		t.Errorf("an admission at level 3: %v", err)
	}
	out := r.apply(Input{Operation: schema.OperationReassign, Body: topology.ReassignOp{Step: topology.ReassignCancel}.Encode()})
	if code, _, _ := schema.SplitResult(out.Body); code != galgo.CodeFeatureUnavailable {
		t.Errorf("a cancellation at level 3: %v", code)
	}
}

func TestNodesComeAndGo(t *testing.T) {
	const founders = "0:n0/0 active 0, 1:n1/1 active 0, 2:n2/2 active 0, "
	r := clusterRig(t)
	r.mustNode(topology.NodeOp{Step: topology.NodeSetState, From: topology.NodeJoining, State: topology.NodeActive, NodeInfo: testNode(3)})
	r.mustNode(topology.NodeOp{Step: topology.NodeSetState, State: topology.NodeDraining, NodeInfo: testNode(4)})
	r.wantNodes(founders + "3:n3/3 active 1, 4:n4/4 draining 2")
	r.mustNode(replacement(3, 13))
	r.mustNode(replacement(4, 14))
	r.wantNodes(founders + "3:n3/13 joining 3, 4:n4/14 draining 4")
	r.mustNode(topology.NodeOp{Step: topology.NodeRemove, NodeInfo: testNode(13)})
	r.mustNode(topology.NodeOp{Step: topology.NodeAdmit, NodeInfo: testNode(7)})
	r.wantNodes(founders + "3:n7/7 joining 5, 4:n4/14 draining 4")

	before, moved := r.m.View(), topology.NodeInfo{ID: 3, Name: "n7", Disk: testDisk(7), Zone: "z", Addresses: []topology.Address{{Listener: "peer", HostPort: "h:1"}}}
	r.mustNode(topology.NodeOp{Step: topology.NodeUpdate, NodeInfo: moved})
	old, _ := before.Node(3)
	if n, _ := r.m.View().NodeNamed("n7"); fmt.Sprint(n.NodeInfo) != fmt.Sprint(moved) || old.Zone != "" {
		t.Errorf("after the update the node is %+v, and %+v in an earlier view", n, old)
	}
}

func TestRefusalsOfNodeOps(t *testing.T) {
	r := clusterRig(t)
	r.mustNode(replacement(2, 12))
	r.mustNode(topology.NodeOp{Step: topology.NodeAdmit, NodeInfo: testNode(5)})
	r.mustNode(topology.NodeOp{Step: topology.NodeRemove, NodeInfo: testNode(5)})
	r.mustNode(topology.NodeOp{Step: topology.NodeSetState, State: topology.NodeDraining, NodeInfo: testNode(4)})
	r.requestMove(1, 0, 1, 3)
	for _, c := range []struct {
		op   topology.NodeOp
		code galgo.Code
		text string
	}{
		{topology.NodeOp{Step: topology.NodeAdmit, NodeInfo: topology.NodeInfo{Name: "n1", Disk: testDisk(9)}}, topology.CodeNodeConflict, "use --replace"},
		{replacement(1, 3), topology.CodeNodeConflict, `belongs to node "n3"`},
		{replacement(2, 2), topology.CodeNodeOutdated, "was replaced"},
		{topology.NodeOp{Step: topology.NodeRemove, NodeInfo: testNode(2)}, topology.CodeNodeOutdated, "was replaced"},
		{topology.NodeOp{Step: topology.NodeAdmit, NodeInfo: testNode(5)}, topology.CodeNodeOutdated, "was removed"},
		{topology.NodeOp{Step: topology.NodeUpdate, NodeInfo: testNode(9)}, topology.CodeNodeOutdated, "no node of this cluster"},
		{topology.NodeOp{Step: topology.NodeSetState, From: topology.NodeJoining, State: topology.NodeActive, NodeInfo: testNode(4)}, topology.CodeNodeOutdated, "is draining"},
		{topology.NodeOp{Step: topology.NodeRemove, From: topology.NodeDraining, NodeInfo: testNode(3)}, topology.CodeNodeOutdated, "is joining"},
		{topology.NodeOp{Step: topology.NodeSetState, State: topology.NodeDraining, Staying: 5, NodeInfo: testNode(3)}, topology.CodeNodeOutdated, "another node has begun to drain"},
		{topology.NodeOp{Step: topology.NodeRemove, NodeInfo: testNode(12)}, topology.CodeNodeInUse, "recorded member of 3 groups and a wanted member of 0"},
		{topology.NodeOp{Step: topology.NodeRemove, NodeInfo: testNode(3)}, topology.CodeNodeInUse, "recorded member of 0 groups and a wanted member of 1"},
	} {
		if _, err := r.node(c.op); err == nil || codeOf(err) != c.code || !strings.Contains(err.Error(), c.text) {
			t.Errorf("%+v: %v, want %v with %q", c.op, err, c.code, c.text)
		}
	}
	long := topology.NodeOp{Step: topology.NodeAdmit, NodeInfo: topology.NodeInfo{Name: strings.Repeat("n", NameMax+1), Disk: testDisk(9)}}
	if err := r.m.View().CheckNodeOp(long); err == nil || codeOf(err) != galgo.CodeInvalidCommand {
		t.Errorf("a name that cannot be encoded: %v", err)
	}
}

func TestLimitsOfNodes(t *testing.T) {
	r := clusterRig(t)
	apply := func(o topology.NodeOp) { r.apply(Input{Operation: schema.OperationNode, Body: o.Encode()}) }
	for i := 5; i < topology.NodesMax; i++ {
		apply(topology.NodeOp{Step: topology.NodeAdmit, NodeInfo: testNode(i)})
	}
	if _, err := r.node(topology.NodeOp{Step: topology.NodeAdmit, NodeInfo: testNode(topology.NodesMax)}); err == nil || codeOf(err) != topology.CodeNodeConflict {
		t.Errorf("one node too many: %v", err)
	}
	r.requestMove(1, topology.NodesMax-1)
	for i := range topology.RemovedDisksMax + 1 {
		apply(replacement(topology.NodesMax-1, 1000+i))
	}
	r.reopen()
	r.wantAssignment(1, "0 [{0 0} {1 0} {2 0}] cancelled [{127 126}]")
	_, oldest := r.m.View().RemovedDisk(testDisk(topology.NodesMax - 1))
	if _, second := r.m.View().RemovedDisk(testDisk(1000)); oldest || !second {
		t.Errorf("the oldest removed disk is remembered: %t, the second: %t", oldest, second)
	}
}
