package v1

import (
	"log/slog"
	"reflect"
	"slices"
	"testing"
	"time"

	"galgo/internal/broker"
	"galgo/internal/broker/limits"
	"galgo/internal/config"
	"galgo/internal/metadata"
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

func TestProblemsOfBackups(t *testing.T) {
	const interval, now = 10 * time.Minute, 100 * time.Hour // A backup is overdue after an hour.
	ago := func(d time.Duration) uint64 { return uint64((now - d).Microseconds()) }
	made := func(age time.Duration) metadata.Backups {
		return metadata.Backups{Kept: []metadata.Backup{{Time: ago(age)}}}
	}
	failed := made(time.Minute)
	failed.Failure = metadata.BackupFailure{Number: 2, Reason: "the store is full"}
	for name, c := range map[string]struct {
		backups          metadata.Backups
		url              string
		interval, uptime time.Duration
		want             string
	}{
		"in time":         {made(time.Hour), "s3://b", interval, now, ""},
		"overdue":         {made(61 * time.Minute), "s3://b", interval, time.Minute, "backup_overdue: the newest backup is 1h1m0s old, and backup.interval is 10m0s"},
		"only on request": {made(now / 2), "s3://b", 0, now, ""},
		"no store":        {failed, "", interval, now, ""},
		"just started":    {metadata.Backups{}, "s3://b", interval, time.Hour, ""},
		"never made":      {metadata.Backups{}, "s3://b", interval, 2 * time.Hour, "backup_overdue: there is no complete backup"},
		"failed":          {failed, "s3://b", interval, now, "backup_failed: the last backup has failed: the store is full"},
	} {
		var o overview
		o.Time, o.StartedAt = timestamp(ago(0)), timestamp(ago(c.uptime))
		o.checkBackups(c.backups, &config.Store{URL: c.url}, c.interval)
		got := ""
		for _, p := range o.Problems {
			got += p.Code + ": " + p.Reason
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
