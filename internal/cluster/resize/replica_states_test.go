package resize

import (
	"fmt"
	"testing"
	"time"

	"galgo/internal/cluster/allocator"
	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

type reports = map[membership.NodeID]groupReport

// testReplicaStates has five nodes, and the reports for group 1.
func testReplicaStates(of reports, down ...membership.NodeID) *replicaStates {
	c := &replicaStates{
		view: metadata.New().View(), up: membership.All(5).Set().Minus(membership.SetOf(down...)), reported: map[replicaKey]groupReport{},
		name: func(id membership.NodeID) string { return fmt.Sprint("n", id) },
	}
	for id, g := range of {
		g.Group = 1
		c.reported[replicaKey{1, id}] = g
	}
	return c
}

func assignment(recorded, wanted membership.List) topology.Assignment {
	return topology.Assignment{Group: 1, Assignment: membership.Assignment{Recorded: recorded, Wanted: wanted}}
}

var (
	three   = membership.All(3)
	swap    = assignment(three, membership.ListOf(vsr.Member{Node: 0}, vsr.Member{Node: 1}, vsr.Member{Node: 3, ID: 1}))
	learner = groupReport{Learner: true, Behind: true}
)

func TestNodesThatCannotStop(t *testing.T) {
	entered, resting := groupReport{Epoch: 1}, assignment(three, membership.List{})
	for name, c := range map[string]struct {
		a             topology.Assignment
		replicaStates *replicaStates
		want          string
		under         bool
	}{
		"healthy":                   {resting, testReplicaStates(nil), "[]", false},
		"one is down":               {resting, testReplicaStates(nil, 2), "[0 1]", true},
		"one is behind":             {resting, testReplicaStates(reports{1: {Behind: true}}), "[0 2]", true},
		"single replica":            {assignment(membership.All(1), membership.List{}), testReplicaStates(nil), "[0]", false},
		"copying":                   {swap, testReplicaStates(reports{3: learner}), "[]", false},
		"replacing a dead member":   {swap, testReplicaStates(reports{3: learner}, 2), "[0 1]", true},
		"about to shrink":           {assignment(three, membership.All(1)), testReplicaStates(nil), "[0]", false},
		"entered":                   {swap, testReplicaStates(reports{0: entered, 1: entered, 2: learner, 3: entered}), "[]", false},
		"new member is behind":      {swap, testReplicaStates(reports{0: entered, 1: entered, 2: learner, 3: learner}), "[0 1]", true},
		"only the former one knows": {swap, testReplicaStates(reports{2: {Epoch: 1, Learner: true}, 3: learner}), "[0 1 2 3]", true},
	} {
		var needed membership.NodeSet
		for id := range membership.All(5).Set().Nodes() {
			if _, atRisk := c.replicaStates.riskWithout(c.a, id); atRisk {
				needed = needed.With(id)
			}
		}
		if under := c.replicaStates.isUnderReplicated(c.a); needed.String() != c.want || under != c.under {
			t.Errorf("%s: the group needs %v, want %s; under-replicated: %t", name, needed, c.want, under)
		}
	}
}

func TestMoveStallsWithoutProgress(t *testing.T) {
	const size = 1 << 30
	var p progress
	in := allocator.Input{Now: time.Unix(1e9, 0), Limits: allocator.DefaultLimits()}
	in.Group = func(uint64) allocator.GroupReport { return allocator.GroupReport{Bytes: size, Progress: p.at} }
	for i, step := range []struct {
		target groupReport
		want   string
	}{
		{groupReport{Missing: true}, "1073741824 false n3 to create its replica"},
		{groupReport{Fetching: true, BytesLeft: 900}, "900 false its copy to n3"},
		{groupReport{Fetching: true, BytesLeft: 900, NoSpace: true}, "900 true disk space on n3"},
		{groupReport{Fetching: true, BytesLeft: 5000}, "5000 true its copy to n3"},
		{groupReport{Fetching: true, BytesLeft: 4000}, "4000 false its copy to n3"},
		{groupReport{Bytes: size - 1<<20}, "1048576 true n3 to catch up"},
		{groupReport{Bytes: size - 1<<19}, "524288 true n3 to catch up"},
		{groupReport{Bytes: size - 1000, Epoch: 1}, "1000 false its new members to confirm the change"},
	} {
		c := testReplicaStates(reports{3: step.target})
		in.Now = in.Now.Add(in.Limits.Stall)
		p = p.next(c, swap, size, in.Now)
		if m := c.running(swap, &in, allocator.WaitingGroup{For: allocator.WaitCopy}); fmt.Sprint(m.BytesLeft, " ", m.Stalled, " ", m.WaitsFor) != step.want {
			t.Errorf("step %d: %+v, want %q", i, m, step.want)
		}
	}
}
