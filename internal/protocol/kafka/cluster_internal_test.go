package kafka

import (
	"fmt"
	"testing"
	"time"

	"galgo/internal/backend"
	"galgo/internal/vsr/membership"
)

func TestLeaderIsANodeThatClientsCanUse(t *testing.T) {
	type ids = []membership.NodeID
	// Node 0 responds, 7 is catching up, 3 and 4 are down, and 5 has no Kafka listener.
	c := cluster{live: []node{{id: 0}, {id: 2}, {id: 7}}, offline: membership.SetOf(3, 4)}
	for _, tc := range []struct {
		nodes   ids
		primary int32
		want    string // leader, in sync, offline, error
	}{
		{ids{7, 2, 3}, 7, "7 [7 2] [3] 0"}, {ids{7, 2, 3}, 3, "2 [2] [3] 0"}, {ids{7, 2, 3}, -1, "2 [2] [3] 0"}, {ids{7, 2, 3}, 0, "2 [2] [3] 0"},
		{ids{2, 0, 3}, -1, "2 [0 2] [3] 0"}, {ids{3, 2, 0}, -1, "0 [0 2] [3] 0"}, {ids{5, 2, 0}, -1, "0 [0 2 5] [] 0"},
		{ids{5}, 5, "0 [5] [] 0"}, {ids{4}, 4, "-1 [] [4] 5"},
	} {
		p := c.describePartition(0, tc.primary, backend.ReplicaSet{Nodes: tc.nodes, InSync: membership.SetOf(tc.nodes...).Intersect(membership.SetOf(0, 2, 5))})
		if got := fmt.Sprint(p.Leader, p.ISR, p.OfflineReplicas, p.ErrorCode); got != tc.want {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
}

func TestClientWithoutABetterWayIsServed(t *testing.T) {
	balanced := cluster{self: node{id: 0, host: "lb", port: 9092}, live: []node{{id: 1, host: "lb", port: 9092}, {id: 2, host: "lb", port: 9093}}}
	_, same := balanced.other(1)
	_, different := balanced.other(2)
	var r refusals
	start := time.Now()
	got := fmt.Sprint(same, different, r.shouldRefuse(1, start, refusalMemory), r.shouldRefuse(1, start.Add(time.Second), refusalMemory), r.shouldRefuse(1, start.Add(refusalTime), refusalMemory),
		r.shouldRefuse(2, start.Add(refusalTime), refusalMemory), r.shouldRefuse(1, start.Add(2*refusalMemory), refusalMemory))
	if want := "false true true true false true true"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
