package v1

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/broker/limits"
	"galgo/internal/observe/logging"
	"galgo/internal/topicname"
)

// Thresholds for reporting a problem.
const (
	diskLowPercent  = 10 // free
	diskFullPercent = 3
	memoryPercent   = 5 // available
	lagAlarm        = 5 * time.Minute

	groupsShown = 10

	severityError   = "error"
	severityWarning = "warning"
)

type overview struct {
	Time      timestamp      `json:"time"`
	StartedAt timestamp      `json:"started_at"`
	Problems  []problem      `json:"problems"`
	Cluster   cluster        `json:"cluster"`
	Disk      diskLoad       `json:"disk"`
	Memory    ownMemory      `json:"memory"`
	Totals    map[string]any `json:"totals"`
	Traffic   traffic        `json:"traffic"`
	Behind    []group        `json:"groups_behind"`
	Log       []logEntry     `json:"log"`
	BackupAt  timestamp      `json:"newest_backup_at,omitzero"`

	self string // the name of this node
}

type ownMemory struct {
	memoryLoad
	Budget uint64 `json:"budget"`
}

type problem struct {
	Severity string `json:"severity"`
	Code     string `json:"code"`
	Reason   string `json:"reason"`
	Next     string `json:"next"`
	subject
}

type logEntry struct {
	Severity string    `json:"severity"`
	Message  string    `json:"message"`
	Details  string    `json:"details"`
	Count    uint64    `json:"count"`
	Time     timestamp `json:"time"`
	Next     string    `json:"next"`
	subject
}

// getOverview depends on no other node, because it is needed most when none responds.
func getOverview(r *request) error {
	c, err := r.cluster()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), lagTime)
	defer cancel()
	q := r.Conn.QueryNode(ctx, r.Session)
	defer q.Done()
	s, complete, code := q.Stats()
	membership := r.Conn.Cluster()
	loads, loaded := q.Loads(membership)
	groups, listed := q.List(broker.Listing{Of: broker.LevelGroup})
	if code = cmp.Or(code, loaded, listed); code != galgo.CodeOK {
		return r.Refusal(code)
	}
	for i, l := range loads {
		c.Nodes[i].Load = loadOf(l)
	}
	self := c.Nodes[membership.Self]
	o := overview{
		Time: timestamp(time.Now().UnixMicro()), StartedAt: self.Load.StartedAt, Cluster: c, Problems: []problem{}, Log: []logEntry{},
		Disk: self.Load.Disk, Memory: ownMemory{self.Load.Memory, uint64(r.Server.Config.System.MemoryBudget)}, Traffic: self.Load.Traffic,
		Totals: map[string]any{
			"streams": s.StreamsCount, "topics": s.TopicsCount, "partitions": s.PartitionsCount, "groups": s.ConsumerGroupsCount,
			"messages": s.MessagesCount, "size": s.MessagesSize, "clients": s.ClientsCount,
		},
		Behind: []group{}, self: self.Name,
	}
	for _, g := range r.furthestBehind(ctx, q, groups, pageCursor{}, groupsShown) {
		if g.place.Lag > 0 {
			o.Behind = append(o.Behind, g.row())
		}
	}
	if !complete {
		o.report(severityWarning, "partitions_unavailable", subject{}, "the nodes of some partitions do not respond, and the totals leave those out",
			"if it lasts more than seconds: galgo topic list shows the topics, and galgo partition list their nodes")
	}
	o.checkLimits(r.Server.Broker.Limits().Read())
	o.checkHolds(q, r.Server.Broker.HeldTopics(ctx))
	o.checkBackups(r.Conn.View().Backups(), &r.Server.Config.Store, r.Server.Config.Backup.Interval)
	o.checkTransactions(q)
	o.checkRestore(q, r.Conn.View())
	for _, w := range r.warnings.Warnings() {
		o.addWarning(withNames(q, membership.Nodes, w))
	}
	o.findProblems()
	return r.JSON(http.StatusOK, o)
}

// findProblems adds the problems of the cluster and the groups, and puts errors first.
func (o *overview) findProblems() {
	o.checkCluster()
	for _, n := range o.Cluster.Nodes {
		if n.Load != nil {
			o.checkLoad(n.Name, n.Load)
		}
	}
	for _, g := range o.Behind {
		o.checkGroup(&g)
	}
	slices.SortStableFunc(o.Problems, func(a, b problem) int { return cmp.Compare(a.Severity, b.Severity) })
}

func (o *overview) report(severity, code string, about subject, reason, next string) {
	o.Problems = append(o.Problems, problem{severity, code, reason, next, about})
}

func (o *overview) checkCluster() {
	c, self := &o.Cluster, subject{Node: o.self}
	if !c.Quorum {
		o.report(severityError, "no_quorum", self, fmt.Sprintf("node %q has no quorum or no leader: nothing can be sent or changed through it", o.self), "start the nodes that are down, and check the network between the nodes")
	} else if c.Leaderless > 0 {
		o.report(severityError, "partitions_leaderless", c.leaderless, fmt.Sprint("partitions without a leader: ", c.Leaderless, c.leaderless.inTopics()), "if it lasts more than seconds: galgo cluster status --groups --unwell")
	}
	for _, n := range c.Nodes {
		about := subject{Node: n.Name}
		if n.Status != statusNames[backend.NodeHealthy] {
			o.report(severityWarning, "node_"+n.Status, about, fmt.Sprintf("node %q is %s", n.Name, n.Status), "check its process, its log and the network to "+n.Address+"; stop no other node meanwhile")
		} else if n.CatchingUp && !n.Answering { // partitions_behind says more about this node.
			o.report(severityWarning, "node_catching_up", about, fmt.Sprintf("node %q is catching up, so some partitions lack a copy", n.Name), "wait, and stop no other node meanwhile; galgo cluster status shows the progress")
		}
	}
	if waiting := c.Damage.Waiting; len(waiting) > 0 {
		o.report(severityError, "damage_waiting", self, fmt.Sprintf("corrupt files or states on node %q that are not repaired: %d", o.self, len(waiting)), "galgo cluster status names them, and what to do")
	}
	if n := c.Transfers.NoSpace; n > 0 {
		o.report(severityError, "transfer_without_space", self, fmt.Sprintf("partitions that node %q has no room to catch up in: %d", o.self, n), "free disk space, or lower the retention of their topics; the log names them")
	}
	if c.Quorum && c.Behind > 0 {
		about := subject{Node: o.self, Topics: c.behind.Topics}
		o.report(severityWarning, "partitions_behind", about, fmt.Sprintf("partitions in which node %q is catching up: %d%s", o.self, c.Behind, about.inTopics()), "wait, and stop no other node meanwhile; galgo cluster status --groups --unwell shows them")
	}
}

func (o *overview) checkLimits(limits []limits.Limit) {
	for _, l := range limits {
		if l.NearlyReached() {
			o.report(severityWarning, "limit_nearly_reached", subject{Node: o.self}, fmt.Sprintf("the limit %s is at %d of %d", l.Name, l.Used, l.Max), limitAdvice)
		}
	}
}

func (o *overview) checkGroup(g *group) {
	if g.Abandoned || g.Seconds == nil || *g.Seconds < int64(lagAlarm.Seconds()) {
		return
	}
	next := "check that its members work and store their offsets, or add members"
	if g.MemberCount == 0 {
		next = "it has no members: start them, or delete the group if nobody needs it"
	}
	about := subject{Topics: []topicRef{{g.Stream, g.Topic, topicname.Join(g.Stream, g.Topic)}}, Group: g.Name}
	o.report(severityWarning, "group_behind", about, fmt.Sprintf("group %q of topic %q is %v behind", g.Name, about.Topics[0].FullName, time.Duration(*g.Seconds)*time.Second), next)
}

// replicaKeys are the attributes of log records that have the id of a replica.
var replicaKeys = []string{"its primary", "primary", "replica"}

// withNames returns a log message in which nodes have their names, and the partition that it is about.
func withNames(q *broker.Query, nodes []backend.Node, w logging.Warning) (logging.Warning, subject) {
	for _, key := range replicaKeys {
		id, has := w.Numbers[key]
		at := slices.IndexFunc(nodes, func(n backend.Node) bool { return uint64(n.Replica) == id })
		if has && at >= 0 {
			w.Details = strings.Replace(w.Details, fmt.Sprint(key, "=", id), key+"="+nodes[at].Name, 1)
		}
	}
	if group, has := w.Numbers["group"]; has && group == 0 {
		w.Details = strings.Replace(w.Details, "group=0", "group=metadata", 1)
	}
	return w, aboutConsensusGroup(q, w.Numbers["group"])
}

// addWarning lists a log message. Most warnings do not count as problems, because any client can
// cause one.
func (o *overview) addWarning(w logging.Warning, about subject) {
	a := adviceOn(&w)
	e := logEntry{severityWarning, w.Message, w.Details, w.Count, timestamp(w.Time.UnixMicro()), a.next, about}
	if w.Level >= slog.LevelError || a.severe {
		e.Severity, about.Node = severityError, o.self
		o.report(severityError, "logged_error", about, w.Message, e.Next)
	}
	o.Log = append(o.Log, e)
}
