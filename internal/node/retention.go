package node

import (
	"context"
	"path/filepath"
	"time"

	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/router"
	"galgo/internal/config"
	"galgo/internal/engine"
	"galgo/internal/node/host"
	"galgo/internal/sys/clock"
)

// surveyTimeout is how long a survey waits for the response of another node.
const surveyTimeout = 2 * time.Second

// firstPassAfter limits the wait for the first pass of retention. A node may restart more often than its interval.
const firstPassAfter = time.Minute

// retain runs one pass of retention.
func (n *Node) retain(work context.Context) {
	// The record does not say that the clock was ahead of the others, so it counts only once they have all responded.
	surveyed := n.cluster == nil || n.cluster.survey(work, n.cluster.links.Call)
	if n.owned != nil && surveyed && n.clock.earliest() == 0 {
		n.clock.settleByRecord(filepath.Join(filepath.Dir(n.cfg.CurrentPath()), clockRecordName), host.Boot(), host.Uptime())
	}
	n.engine.Retain(engine.Pass{Now: n.clock.earliest(), Uptime: n.clock.uptime})
}

// retainShortLived follows the topics' own times, unless the operator has chosen another interval than the default.
func retainShortLived(work context.Context, c config.DataMaintenance, e *engine.Engine, uptime func() uint64) {
	if !c.Messages.Enabled || c.Messages.Interval != config.Default().DataMaintenance.Messages.Interval {
		return
	}
	short := engine.NewShortRetention(e, uptime)
	for pause := time.Second; clock.Sleep(work, clock.System{}, pause); {
		pause = short.Pass()
	}
}

// survey compares the clocks of the other nodes with that of this one, and reports whether all have responded.
func (c *cluster) survey(work context.Context, call peer.Caller) bool {
	all := true
	for replica := range c.links.Peers().Nodes() {
		b, _ := call.Ask(work, clock.System{}, time.Now().Add(surveyTimeout), replica, peer.SubjectSurvey, nil) // A failure gives no bytes.
		response, ok := router.DecodeSurveyResponse(b)
		if ok {
			c.node.clock.recordPeer(c.links.Name(replica), response.Clock)
		}
		all = all && ok
	}
	return all
}
