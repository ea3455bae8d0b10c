package problem

import (
	"os"
	"strings"
	"testing"
	"time"

	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/vsr/membership"
)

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
		interval, uptime time.Duration
		inUse            time.Duration
		want             string
	}{
		"in time":         {made(time.Hour), interval, now, now, ""},
		"overdue":         {made(61 * time.Minute), interval, time.Minute, now, "backup_overdue: the newest backup is 1h1m0s old, and backup.interval is 10m0s"},
		"only on request": {made(now / 2), 0, now, now, ""},
		"just started":    {metadata.Backups{}, interval, time.Hour, now, ""},
		"never made":      {metadata.Backups{}, interval, 2 * time.Hour, now, "backup_overdue: there is no complete backup"},
		"long empty":      {made(now / 2), interval, now, 29 * time.Minute, ""},
		"in use again":    {made(2 * time.Hour), interval, now, 30 * time.Minute, "backup_overdue: the newest backup is 2h0m0s old, and backup.interval is 10m0s"},
		"failed":          {failed, interval, now, now, "backup_failed: the last backup has failed: the store is full"},
	} {
		var l List
		l.CheckBackups(c.backups, c.interval, time.UnixMicro(int64(ago(c.uptime))), time.UnixMicro(int64(ago(c.inUse))), time.UnixMicro(int64(ago(0))))
		got := ""
		for _, p := range l {
			got += p.Code + ": " + p.Reason
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestDocsListEveryCode(t *testing.T) {
	docs, err := os.ReadFile("../../../docs/reference/problems.md")
	for _, k := range Kinds {
		if !strings.Contains(string(docs), "`"+k.Code+"`") {
			t.Errorf("docs/reference/problems.md lacks the code %s (%v)", k.Code, err)
		}
	}
}

func TestReportsAreMerged(t *testing.T) {
	var shared, behind List
	shared.Add(BackupFailed, "", "failed")
	behind.Add(Behind, "b", "behind")
	for _, c := range []struct {
		other  backend.Node
		report *Report
		want   Kind
	}{
		{backend.Node{}, nil, Unknown},
		{backend.Node{Status: backend.NodeStarting}, nil, NodeStarting},
		{backend.Node{}, &Report{Supported: true, Problems: shared, Unreachable: []string{"a"}}, NodeUnreachable},
		{backend.Node{}, &Report{Supported: true, Problems: behind}, Behind},
		{backend.Node{CatchingUp: true}, &Report{Supported: true, Problems: behind}, NodeCatchingUp},
	} {
		c.other.Name, c.other.Replica = "b", 1
		cluster := Cluster{Reports: map[membership.NodeID]*Report{0: {Supported: true, Problems: shared}, 1: c.report}}
		cluster.Nodes = []backend.Node{{Name: "a"}, c.other}
		var l List
		for i := range cluster.Nodes {
			cluster.checkNode(&l, &cluster.Nodes[i])
		}
		if len(l) != 2 || !c.want.Matches(l[1]) || l[1].Node != "b" {
			t.Errorf("got %v, want the failed backup and %s", l, c.want.Code)
		}
	}
}

func TestPurgeIsNoWayOutWithoutAQuorum(t *testing.T) {
	c := Cluster{Reports: map[membership.NodeID]*Report{1: {}}}
	c.Nodes = []backend.Node{{Name: "b", Replica: 1}, {Name: "c", Replica: 2, Status: backend.NodeUnreachable}}
	c.Reports[1].Problems.Add(DiskFull, "b", "full")
	if next := c.blame(Unavailable, membership.SetOf(1, 2)).Next; !strings.Contains(next, "no room to catch up on b, and a purge") {
		t.Errorf("the next step is %q", next)
	}
}
