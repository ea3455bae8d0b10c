package replica

import (
	"testing"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// coreOwner is an owner that has only a core.
type coreOwner struct {
	owner
	core *vsr.Core
}

func (o coreOwner) Core() *vsr.Core { return o.core }

func TestWhichReplicasProducersWaitFor(t *testing.T) {
	members, wanted, set := membership.All(3), membership.NewList(0, 1, 3), membership.SetOf
	core := vsr.New(vsr.Config{Membership: vsr.FirstMembership(0, 1, 2), Pipeline: 8, Boot: 1}, vsr.Recovered{Fresh: true})
	for name, c := range map[string]struct {
		assignment membership.Assignment
		nodes      membership.Liveness
		want       membership.NodeSet
	}{
		"nothing is known of the nodes": {want: members.Set()},
		"one is silent":                 {nodes: membership.Liveness{Responsive: set(0, 1, 3)}, want: set(0, 1)},
		"one is full":                   {nodes: membership.Liveness{Responsive: members.Set(), Full: set(1)}, want: set(0, 2)},
		"a move":                        {assignment: membership.Assignment{Wanted: wanted}, want: wanted.Set()},
		"a cancelled move":              {assignment: membership.Assignment{Wanted: wanted, Cancelled: true}, want: members.Set()},
	} {
		f := FlowControl{host: new(Host), of: coreOwner{core: core}, members: &ownMembers{List: members}, assignment: &c.assignment}
		f.host.cfg.Liveness = func() membership.Liveness { return c.nodes }
		if got := f.needed(); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// A member may stay at that distance, but a learner would never join.
func TestDistantLearnerIsWaitedFor(t *testing.T) {
	r := newFlowRig()
	for r.produce(50); r.replica+vsr.PipelineCeiling < r.head; {
		if r.produce(1); r.host.now > 1000 {
			t.Fatalf("the learner still lacks %d ops", r.head-r.replica)
		}
		r.replica += freeOps
		r.observe(&vsr.Message{Kind: vsr.MessageRequestCommitPoint, From: 1, Boot: 1, Low: r.replica, Learner: true}, 0, r.head)
	}
}

// A single sample may span an outage.
func TestProducersAreSlowedAfterTheSecondSample(t *testing.T) {
	r := newFlowRig()
	r.produce(50)
	for second, want := range []bool{false, false, true} {
		if ops := r.repair(freeOps / 4); ops < 100*freeOps != want {
			t.Errorf("%d ops in second %d; want fewer than without a limit: %t", ops, second, want)
		}
	}
}

// Its rate may have been limited, so it says nothing about the pace of the replica.
func TestFirstTransferEndsTheLimit(t *testing.T) {
	r := newFlowRig()
	for range 4 {
		r.repair(freeOps / 4)
	}
	if during, after := r.transfer(100), r.produce(100); during == after || after != 100*freeOps {
		t.Errorf("%d ops in a second during the transfer, and %d after it", during, after)
	}
}
