package node

import (
	"time"

	"galgo/internal/observe/problem"
)

func (x *examination) checkTier(n *Node) {
	t := problem.Tier{HasStore: n.cfg.Store.URL != "", Scheduled: n.cfg.Backup.Interval > 0, FreeDisk: x.host.FreeDiskSpace}
	_, topics := n.broker.Inventory()
	for _, one := range topics {
		t.InUse = t.InUse || one.Topic.Options.Configs.Tiered()
		t.Cold += one.Tier.Cold
		t.Backlog += one.Tier.Backlog
	}
	if t.HasStore {
		work, reads := n.tier.service.Status(), n.tier.cache.Stats()
		t.Loan = n.backups.scheduler.LoanFailure()
		t.Work = problem.Failure{Reason: work.Failure, Since: work.FailingSince}
		t.Reads = problem.Failure{Reason: reads.Failure, Since: reads.FailingSince}
		for i, s := range work.Lost {
			if t.Lost.Add(x.view, s.Group); i == 0 {
				t.FirstLost = s.Reason
			}
		}
	}
	t.SpaceAdvice = n.tier.service.SpaceAdvice()
	x.CheckTier(x.name, &t, time.Now())
}
