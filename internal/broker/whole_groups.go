package broker

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"galgo"
	"galgo/internal/api/position"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
)

// The metadata has one consumer group for each topic. People think of those with the same name as one group, as Kafka does.
// A whole group is made of those of them that the caller may use.

// lagTimeout limits how long a request measures lag. An unreadable partition must not block the list that would show it.
const lagTimeout = 5 * time.Second

// WholeGroup is a consumer group with all its topics. All protocols report it as JSON.
type WholeGroup struct {
	Name        string `json:"name"`
	Protocol    string `json:"protocol"`
	State       string `json:"state"`
	MemberCount int    `json:"member_count"`
	LagReport
	NoCommit  int           `json:"partitions_without_commit,omitempty"`
	Abandoned bool          `json:"abandoned,omitempty"`
	Topics    []GroupTopic  `json:"topics"`
	Members   []GroupMember `json:"members,omitzero"` // not in lists
}

// LagReport is how far a group is behind. It is zero if that is unknown.
type LagReport struct {
	Messages *uint64 `json:"lag,omitempty"`
	AtMost   bool    `json:"lag_at_most,omitempty"`
	Partial  bool    `json:"lag_partial,omitempty"` // see groups.Lag.LeftOut
	Seconds  *int64  `json:"lag_seconds,omitempty"`
	Oldest   Time    `json:"oldest_unread,omitzero"`
}

// GroupTopic is a whole group in one topic.
type GroupTopic struct {
	Name     string `json:"name"`
	Stream   string `json:"stream"`
	StreamID uint32 `json:"stream_id"`
	Topic    string `json:"topic"`
	TopicID  uint32 `json:"topic_id"`
	GroupID  uint32 `json:"id"`
	LagReport
	// With either of these, the topic does not count towards the lag of the whole group.
	Restoring  bool             `json:"restoring,omitempty"`
	UnusedCopy bool             `json:"unused_copy,omitempty"`
	Partitions []GroupPartition `json:"partitions,omitzero"` // not in lists
}

// GroupPartition is a group in one partition.
type GroupPartition struct {
	Partition int     `json:"partition"`
	Stored    *uint64 `json:"stored_offset,omitempty"`
	Next      *uint64 `json:"next_offset,omitempty"`
	End       *uint64 `json:"end_offset,omitempty"`
	LagReport
	NoCommit bool `json:"no_commit,omitempty"`
}

// GroupsRequest selects whole groups.
type GroupsRequest struct {
	PageRequest
	ByLag bool `json:"by_lag,omitempty"` // the highest first; otherwise by name
}

// GroupPage is a part of the list of whole groups.
type GroupPage struct {
	Groups []WholeGroup `json:"groups"`
	Next   Cursor       `json:"cursor,omitempty"`
}

// GroupParts returns the consumer groups with a name that the session may use, by the full names of their topics. The code
// does not tell whether there are others.
func (q *Query) GroupParts(name string) ([]Entry, galgo.Code) {
	parts := q.partsByName(func(g *metadata.ConsumerGroup) bool { return g.Name == name })[name]
	if len(parts) == 0 {
		return nil, galgo.CodeConsumerGroupNameNotFound
	}
	return parts, galgo.CodeOK
}

func (q *Query) partsByName(wanted func(*metadata.ConsumerGroup) bool) map[string][]Entry {
	all := map[string][]Entry{}
	for g := range q.view.AllConsumerGroups() {
		if wanted(g) && q.view.MayDescribeGroup(q.by.Actor, g) {
			stream, _ := q.view.Stream(galgo.NumericID(g.Stream))
			all[g.Name] = append(all[g.Name], Entry{stream, q.view.TopicOfGroup(g), g})
		}
	}
	for _, parts := range all {
		slices.SortFunc(parts, func(a, b Entry) int { return cmp.Compare(a.FullName(), b.FullName()) })
	}
	return all
}

// WholeGroups lists the whole groups whose names, or those of their topics, match the request.
func (q *Query) WholeGroups(m *groups.LagMeter, r GroupsRequest) (GroupPage, galgo.Code) {
	all := q.partsByName(func(*metadata.ConsumerGroup) bool { return true })
	matches := r.matcher()
	maps.DeleteFunc(all, func(name string, parts []Entry) bool {
		return !matches(name) && !slices.ContainsFunc(parts, func(e Entry) bool { return matches(e.FullName()) })
	})
	names, page := slices.Collect(maps.Keys(all)), GroupPage{Groups: []WholeGroup{}}
	if !r.ByLag { // Only this order lets it measure one page alone.
		names, page.Next = pageOf(names, func(name string) Cursor { return Cursor(name) }, r.PageRequest)
	}
	size := 0
	for _, name := range names {
		size += len(all[name]) * topicSize
	}
	if !q.reserve(size) {
		return GroupPage{}, galgo.CodeTransientNotAccepted
	}
	ctx, cancel := context.WithTimeout(q.ctx, lagTimeout)
	defer cancel()
	for _, name := range names {
		page.Groups = append(page.Groups, groupDescriber{q, m}.describe(ctx, all[name], false))
	}
	if r.ByLag {
		page.Groups, page.Next = pageOf(page.Groups, WholeGroup.lagKey, r.PageRequest)
	}
	return page, galgo.CodeOK
}

func (g WholeGroup) lagKey() Cursor {
	return Cursor(fmt.Sprintf("%016x%s", ^*cmp.Or(g.Messages, new(uint64)), g.Name))
}

// WholeGroup describes a whole group with its members and partitions.
func (q *Query) WholeGroup(m *groups.LagMeter, name string) (WholeGroup, galgo.Code) {
	parts, code := q.GroupParts(name)
	if code != galgo.CodeOK {
		return WholeGroup{}, code
	}
	size := 0
	for _, e := range parts {
		size += topicSize + (int(e.Topic.Partitions)+e.Group.MemberCount())*groupSize
	}
	if !q.reserve(size) {
		return WholeGroup{}, galgo.CodeTransientNotAccepted
	}
	ctx, cancel := context.WithTimeout(q.ctx, lagTimeout)
	defer cancel()
	g := groupDescriber{q, m}.describe(ctx, parts, true)
	g.Members = membersOf(parts)
	groupDescriber{q, m}.locateMembers(name, g.Members)
	return g, galgo.CodeOK
}

// groupDescriber describes whole groups for one query.
type groupDescriber struct {
	*Query
	meter *groups.LagMeter
}

func (q groupDescriber) describe(ctx context.Context, parts []Entry, withPartitions bool) WholeGroup {
	g := WholeGroup{Name: parts[0].Group.Name, Protocol: protocolOf(parts), State: q.stateOf(parts), MemberCount: MemberCount(parts), Abandoned: true}
	var sum groups.Lag
	measured, unreadable := false, false
	for _, e := range parts {
		l := q.Lag(ctx, q.meter, e)
		t := GroupTopic{
			Name: e.FullName(), Stream: e.Stream.Name, StreamID: e.Stream.ID, Topic: e.Topic.Name, TopicID: e.Topic.ID, GroupID: e.Group.ID,
			LagReport: ReportLag(q.Query, &l), Restoring: q.view.IsRestoring(e.Topic), UnusedCopy: q.view.IsUnusedCopy(e.Group),
		}
		if withPartitions {
			t.Partitions = ReportPartitions(q.Query, &l)
		}
		g.Topics, g.Abandoned = append(g.Topics, t), g.Abandoned && q.IsAbandoned(e)
		if t.Restoring || t.UnusedCopy {
			continue
		}
		// As within a topic, partitions with neither a commit nor a member are left out of the sum, and one that cannot be read makes it unknown.
		measured, unreadable = measured || l.Known, unreadable || !l.Known && !l.Uncommitted()
		sum.Count, sum.LeftOut, g.NoCommit = sum.Plus(l.Count), sum.LeftOut+l.LeftOut, g.NoCommit+l.NoCommit
		if l.Oldest > 0 && (sum.Oldest == 0 || l.Oldest < sum.Oldest) {
			sum.Oldest = l.Oldest
		}
	}
	sum.Known = measured && !unreadable
	g.LagReport = ReportLag(q.Query, &sum)
	return g
}

// ReportPartitions describes the partitions of a lag.
func ReportPartitions(q *Query, lag *groups.Lag) []GroupPartition {
	all := []GroupPartition{}
	for id, l := range lag.Partitions {
		p := GroupPartition{Partition: id, LagReport: ReportLag(q, &groups.Lag{Known: l.Known, Count: l.Count, Oldest: l.Time}), NoCommit: l.NoCommit}
		if l.HasStored {
			p.Stored = &l.Stored
		}
		if l.Known && !l.NoCommit {
			p.Next = &l.Offset
		}
		if l.Known || l.NoCommit {
			p.End = &l.End
		}
		all = append(all, p)
	}
	return all
}

// ReportLag describes the sum of a lag.
func ReportLag(q *Query, l *groups.Lag) LagReport {
	if !l.Known {
		return LagReport{}
	}
	r := LagReport{Messages: new(l.Messages), AtMost: l.AtMost, Partial: l.LeftOut > 0, Seconds: new(int64)}
	if l.Messages > 0 {
		*r.Seconds, r.Oldest = position.Age(l.Oldest, q.conn.broker.clock.Now()), Time{time.UnixMicro(int64(l.Oldest))}
	}
	return r
}

// protocolOf returns the protocol of a group's members, or for a topic without members that of its last ones.
func protocolOf(parts []Entry) (protocol string) {
	for _, e := range parts {
		one := protocolNative
		if e.Group.Subscription != nil && len(e.Group.Members) == 0 {
			one = protocolCoordinated
		}
		if protocol != "" && protocol != one {
			return "mixed"
		}
		protocol = one
	}
	return protocol
}

func (q groupDescriber) stateOf(parts []Entry) string {
	state, isRebalancing := "empty", q.conn.broker.options.IsRebalancing
	for _, e := range parts {
		g := e.Group
		switch {
		case slices.ContainsFunc(g.Members, func(m metadata.Member) bool { return len(m.Revoked) > 0 }),
			g.Subscription != nil && isRebalancing != nil && isRebalancing(groups.Stored(q.view, g.Name).CoordinatorState):
			return "rebalancing"
		case g.MemberCount() > 0:
			state = "stable"
		}
	}
	return state
}
