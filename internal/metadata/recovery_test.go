package metadata

import (
	"bytes"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// recover applies a recovery in which the metadata goes on at node 0, and checks that the result is a valid snapshot.
func (r *rig) recover(rec Recovery) map[uint64]uint64 {
	r.t.Helper()
	rec.Attempt, rec.Timestamp = max(rec.Attempt, 1), r.now()
	rec.Forced = append(rec.Forced, ForcedGroup{Epoch: 9, Members: membership.NewList(0)})
	lowered := r.m.Recover(&rec)
	r.op = r.m.View().Op()
	r.reopen()
	return lowered
}

func forcedAt(group, next uint64) []ForcedGroup {
	return []ForcedGroup{{Group: group, Epoch: 7, Members: membership.NewList(0), NextOffset: next}}
}

func TestRecoveryRemovesTheLostDisks(t *testing.T) {
	r := clusterRig(t)
	r.requestMove(2, 0, 1, 3)
	r.recover(Recovery{Lost: membership.SetOf(1, 4), Forced: forcedAt(1, 0)})
	r.wantNodes("0:n0/0 active 0, 1:n1/108 draining 4294967300, 2:n2/2 active 0, 3:n3/3 joining 1")
	r.wantAssignment(1, "7 [{0 0}]")
	r.wantAssignment(2, "0 [{0 0} {1 0} {2 0}] cancelled [{0 0} {1 0} {3 3}]")
	for _, lost := range []int{1, 4} {
		if _, err := r.node(topology.NodeOp{Step: topology.NodeAdmit, Replace: true, NodeInfo: testNode(lost)}); err == nil || !strings.Contains(err.Error(), "named as lost") {
			t.Errorf("the lost disk of node %d is admitted with %v", lost, err)
		}
	}
	if entry := append(le.AppendUint64(stored.AppendName(nil, "n4"), r.m.View().s.applied-2), 2); !bytes.Contains(r.m.View().EncodeState(), entry) {
		t.Errorf("the state lacks %x", entry)
	}
	r.mustNode(topology.NodeOp{Step: topology.NodeAdmit, NodeInfo: topology.NodeInfo{Name: "n1", Disk: testDisk(9)}})
	r.wantNodes("0:n0/0 active 0, 1:n1/9 joining 4294967301, 2:n2/2 active 0, 3:n3/3 joining 1")
}

func TestRecoveryReusesNoNumber(t *testing.T) {
	r := coordinatedRig(t)
	r.mustJoin(1)
	r.found(3)
	r.m.s.topology.PinNew(2) // A snapshot must not have the pin of a group that is gone.
	before := r.m.View()
	r.recover(Recovery{Attempt: 2, Emptied: []EmptiedGroup{{2, 1}}, Known: []KnownGroup{{Group: 1, NextConsumerGroup: 5}}})
	v := r.m.View()
	if v.Op()-before.Op() != 2<<32 || v.Revision()-before.Revision() != 2<<32 {
		t.Errorf("op %d and revision %d", v.Op(), v.Revision())
	}
	p, _ := v.PartitionAt(0, 0, 1)
	a, _ := v.Assignment(p.Group)
	if _, stays := v.PartitionOf(2); stays || p.Group != 2<<28+3 || p.OffsetEpoch != 1 || a.Recorded != membership.ListOf(vsr.Member{Node: 1, ID: 2<<32 + 1}) {
		t.Errorf("the emptied partition is %+v, with %+v", p, a)
	}
	if topic, _ := v.TopicOf(p); topic.NextConsumerGroup != 5 {
		t.Errorf("the next consumer group gets the id %d, which a partition knows", topic.NextConsumerGroup)
	}
	if since, owns := r.group().OwnerEpoch(r.group().Members[0].Client, 0); !owns || since < 2<<32 {
		t.Errorf("the member has the owner epoch %d, which a partition may have fenced", since)
	}
}

func TestRecoveryLowersOffsets(t *testing.T) {
	for name, tc := range map[string]struct {
		Recovery
		want int64
	}{
		"above the end": {Recovery{Forced: forcedAt(1, 40)}, 40},
		"below the end": {Recovery{Forced: forcedAt(1, 60)}, 50},
		"emptied":       {Recovery{Emptied: []EmptiedGroup{{1, 0}}}, 0},
		"purged":        {Recovery{Known: []KnownGroup{{Group: 1, PurgeGeneration: 2}}}, 0},
	} {
		r := coordinatedRig(t)
		r.found(3)
		w := joined("k", schema.Actor{})
		w.Commits = commitAt(50)
		r.write(galgo.CodeOK, w)
		lowered := r.recover(tc.Recovery)
		v := r.m.View()
		g := v.Subscriptions("k")[0]
		if o, _ := g.Subscription.Offset(0); o.Next != tc.want || len(g.Subscribers()) > 0 || (lowered[1] == 50) != (tc.want == 40) {
			t.Errorf("%s: the group has %+v, and %v was lowered", name, g.Subscription, lowered)
		}
		if p, _ := v.PartitionAt(0, 0, 0); name == "purged" && (p.PurgeGeneration != 2 || p.OffsetEpoch != 2) {
			t.Errorf("%s: the partition is %+v", name, p)
		}
	}
}
