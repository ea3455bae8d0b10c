package v1

import (
	"log/slog"
	"reflect"
	"slices"
	"testing"

	"galgo/internal/broker"
	"galgo/internal/broker/limits"
	"galgo/internal/observe/logging"
)

func TestProblems(t *testing.T) {
	well := overview{Cluster: cluster{Quorum: true, Nodes: []node{{Status: "healthy"}}}, Behind: []group{{}, {lag: lag{Seconds: new(int64(299))}}}}
	well.addWarning(logging.Warning{Level: slog.LevelWarn}, subject{})
	if well.findProblems(); len(well.Problems) > 0 || len(well.Log) != 1 {
		t.Errorf("got %+v, want no problem and one record", well)
	}
	ill := overview{Cluster: cluster{Quorum: true, Leaderless: 1, Behind: 1, Nodes: []node{{Status: "starting"}, {Status: "healthy", CatchingUp: true}}}, Behind: []group{{lag: lagOf(true, 1, 1)}}}
	ill.Cluster.Nodes[1].Load = loadOf(&broker.Load{DiskFree: 2, DiskTotal: 100, MemoryAvailable: 4, MemoryTotal: 100})
	ill.addWarning(logging.Warning{Level: slog.LevelError}, subject{})
	ill.findProblems()
	var got []string
	for _, p := range ill.Problems {
		if got = append(got, p.Code); p.Next == "" {
			t.Errorf("%s has no next step", p.Code)
		}
	}
	if want := []string{"logged_error", "partitions_leaderless", "disk_low", "node_starting", "node_catching_up", "partitions_behind", "memory_low", "group_behind"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestLimitThatIsNearlyReachedIsAProblem(t *testing.T) {
	var o overview
	o.checkLimits([]limits.Limit{{Name: "roomy", Used: 79, Max: 100}, {Name: "tight", Used: 80, Max: 100}, {Name: "unwatched", Refusals: 1}})
	if want := []problem{{severityWarning, "limit_nearly_reached", "the limit tight is at 80 of 100", limitAdvice, subject{}}}; !reflect.DeepEqual(o.Problems, want) {
		t.Errorf("got %v, want %v", o.Problems, want)
	}
}
