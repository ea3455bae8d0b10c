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
	"galgo/internal/api/adminapi"
	"galgo/internal/api/topicname"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/observe/logging"
	"galgo/internal/observe/problem"
)

const (
	// lagAlarm is the age of an unread message from which its group is a problem.
	lagAlarm    = 5 * time.Minute
	groupsShown = 10
)

type overview struct {
	Time      timestamp      `json:"time"`
	StartedAt timestamp      `json:"started_at"`
	Problems  problem.List   `json:"problems"`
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

type logEntry struct {
	Severity string    `json:"severity"`
	Message  string    `json:"message"`
	Details  string    `json:"details"`
	Count    uint64    `json:"count"`
	Time     timestamp `json:"time"`
	Next     string    `json:"next"`
	subject
}

// getOverview depends on no other node, because it is needed most when none responds. To the problems of the cluster it
// adds the errors in this node's log, and what delays the consumers that the caller may see.
func getOverview(r *request) error {
	problems, code := r.caller(r.Conn.QueryNode(r.Context(), r.Session)).Problems()
	if code != galgo.CodeOK {
		return r.Refusal(code)
	}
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
		Time: timestamp(time.Now().UnixMicro()), StartedAt: self.Load.StartedAt, Cluster: c, Problems: problems, Log: []logEntry{},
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
	if !complete && !problems.Has(problem.Unavailable) {
		o.report(problem.Warning, problem.Unavailable.Code, subject{}, "the nodes of some partitions do not respond, and the totals leave those out",
			"if it lasts more than seconds: galgo topic list shows the topics, and galgo partition list their nodes")
	}
	newest, _ := r.Conn.View().Backups().Newest()
	o.BackupAt = timestamp(newest.Time)
	o.checkTransactions(q)
	for _, w := range r.warnings.Warnings() {
		o.addWarning(withNames(q, membership.Nodes, w))
	}
	for _, g := range o.Behind {
		o.checkGroup(&g)
	}
	o.Problems.Sort()
	return r.JSON(http.StatusOK, o)
}

func (o *overview) report(severity, code string, about subject, reason, next string) {
	o.Problems = append(o.Problems, problem.Problem{Class: problem.Class{Severity: severity, Code: code}, Reason: reason, Next: next, Subject: about})
}

func (o *overview) checkGroup(g *group) {
	if g.Abandoned || g.Seconds == nil || *g.Seconds < int64(lagAlarm.Seconds()) {
		return
	}
	next := "check that its members work and store their offsets, or add members"
	if g.MemberCount == 0 {
		next = "it has no members: start them, or delete the group if nobody needs it"
	}
	about := subject{Topics: []adminapi.ProblemTopic{{Stream: g.Stream, Name: g.Topic, FullName: topicname.Join(g.Stream, g.Topic)}}, Group: g.Name}
	reason := fmt.Sprintf("group %q of topic %q is %v behind", g.Name, about.Topics[0].FullName, time.Duration(*g.Seconds)*time.Second)
	if g.NoCommit > 0 && g.AtMost {
		reason += ", if its members began at the oldest message where they have no commit"
	}
	o.report(problem.Warning, "group_behind", about, reason, next)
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
	e := logEntry{problem.Warning, w.Message, w.Details, w.Count, timestamp(w.Time.UnixMicro()), a.next, about}
	if w.Level >= slog.LevelError || a.severe {
		e.Severity, about.Node = problem.Error, o.self
		o.report(problem.Error, "logged_error", about, w.Message, e.Next)
	}
	o.Log = append(o.Log, e)
}
