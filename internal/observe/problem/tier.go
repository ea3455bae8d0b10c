package problem

import (
	"strings"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/storage/space"
)

// Stores fail single requests all the time, so a failure of the tier is reported when it has lasted this long.
const tierGrace = 30 * time.Second

// stalledTierAdvice replaces the advice about space, since neither local_retention nor store.rate helps then.
const stalledTierAdvice = "the cold tier fails, and so may free no space: test the store on that node with galgo store check. " +
	"Meanwhile slow the producers, remove other files or enlarge the disk"

// Failure is zero unless something keeps failing.
type Failure struct {
	Reason string
	Since  time.Time
}

func (f Failure) lasts(now time.Time) bool { return f.Reason != "" && now.Sub(f.Since) >= tierGrace }

// Tier is the state of the cold tier on one node.
type Tier struct {
	adminapi.TierSizes       // of its replicas
	InUse               bool // A topic has local_retention.
	HasStore, Scheduled bool
	FreeDisk            uint64 // 0 if it is not known
	Work, Reads         Failure
	Lost                Partitions // counts segments
	FirstLost           string     // what the node "cannot" do with that of the first example
	Loan                string     // why another series may delete cold data
	SpaceAdvice         string     // replaces space.Remedy, which suggests local_retention, unless it is empty
}

// CheckTier is for every node, also one without a store. It follows the check of the disk, whose advice it may change.
func (l *List) CheckTier(node string, t *Tier, now time.Time) {
	for i, p := range *l {
		if t.SpaceAdvice != "" {
			(*l)[i].Next = strings.Replace(p.Next, space.Remedy, t.SpaceAdvice, 1)
		}
	}
	needed := t.InUse || t.Cold > 0
	if !t.HasStore {
		if needed {
			l.Add(TierWithoutStore, node, "node %q has no store.url, so it neither uploads nor reads cold segments; its replicas have %d cold bytes", node, t.Cold)
		}
		return
	}
	t.Lost.Report(l, TierLost, node, "node %q %s. Lost segments", node, t.FirstLost)
	if t.Reads.lasts(now) {
		l.Add(TierUnreadable, node, "node %q cannot read cold segments: %s", node, t.Reads.Reason)
	}
	if t.Work.lasts(now) {
		l.Add(TierFailing, node, "node %q cannot upload, evict or recall segments: %s", node, t.Work.Reason)
	}
	if t.Loan != "" {
		l.Add(TierFailing, node, "node %q cannot record the cluster as a borrower, so %s", node, t.Loan)
	}
	if t.FreeDisk > 0 && t.Backlog > t.FreeDisk {
		l.Add(TierBacklog, node, "%d bytes on node %q wait for their upload, which is more than its disk has free", t.Backlog, node)
	}
	for i, p := range *l {
		if t.InUse && t.Work.Reason != "" && (DiskFull.Matches(p) || DiskLow.Matches(p) || TierBacklog.Matches(p)) {
			(*l)[i].Next = stalledTierAdvice
		}
	}
	if needed && !t.Scheduled {
		l.Add(TierWithoutBackups, node, "node %q has backup.interval=0, although topics use the cold tier", node)
	}
}
