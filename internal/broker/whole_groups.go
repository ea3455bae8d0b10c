package broker

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/position"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
)

// The metadata has one consumer group for each topic. People think of those with the same name as one group, as Kafka does.
// A whole group is made of those of them that the caller may use.

// lagTimeout limits how long a request measures lag. An unreadable partition must not block the list that would show it.
const lagTimeout = 5 * time.Second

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
func (q *Query) WholeGroups(m *groups.LagMeter, r adminapi.GroupsRequest) (adminapi.GroupPage, galgo.Code) {
	if r.Partitions && r.ByLag {
		return adminapi.GroupPage{}, galgo.CodeInvalidCommand
	}
	all := q.partsByName(func(g *metadata.ConsumerGroup) bool { return q.isSelected(g, &r) })
	matches := r.Matcher()
	maps.DeleteFunc(all, func(name string, parts []Entry) bool {
		return !matches(name) && !slices.ContainsFunc(parts, func(e Entry) bool { return matches(e.FullName()) })
	})
	names, page := slices.Collect(maps.Keys(all)), adminapi.GroupPage{Groups: []adminapi.WholeGroup{}}
	if !r.ByLag { // Only this order lets it measure one page alone.
		names, page.Next = adminapi.PageOf(names, func(name string) adminapi.Cursor { return adminapi.Cursor(name) }, r.PageRequest)
	}
	size, partitions := 0, 0
	for i, name := range names {
		if partitions >= pagePartitions {
			names, page.Next = names[:i], adminapi.Cursor(names[i-1])
			break
		}
		for _, e := range all[name] {
			size += topicSize
			if r.Partitions {
				size, partitions = size+int(e.Topic.Partitions)*groupSize, partitions+int(e.Topic.Partitions)
			}
		}
	}
	if !q.Reserve(size) {
		return adminapi.GroupPage{}, galgo.CodeTransientNotAccepted
	}
	ctx, cancel := context.WithTimeout(q.ctx, lagTimeout)
	defer cancel()
	clock := q.conn.broker.clock
	halfTime := clock.Now().Add(lagTimeout / 2)
	for i, name := range names {
		if r.Partitions && i > 0 && clock.Now().After(halfTime) { // The next page has time of its own, so no lag is left unknown.
			page.Next = adminapi.Cursor(names[i-1])
			break
		}
		page.Groups = append(page.Groups, q.describeGroup(ctx, m, all[name], r.Partitions))
	}
	if r.ByLag {
		page.Groups, page.Next = adminapi.PageOf(page.Groups, lagKey, r.PageRequest)
	}
	return page, galgo.CodeOK
}

// pagePartitions is the number of partitions from which a page of groups takes no further one.
const pagePartitions = 10_000

func (q *Query) isSelected(g *metadata.ConsumerGroup, r *adminapi.GroupsRequest) bool {
	if r.Name != "" && g.Name != r.Name || r.Topic != "" && q.view.TopicOfGroup(g).Name != r.Topic {
		return false
	}
	stream, _ := q.view.Stream(galgo.NumericID(g.Stream))
	return r.Stream == "" || stream.Name == r.Stream
}

func lagKey(g adminapi.WholeGroup) adminapi.Cursor {
	return adminapi.Cursor(fmt.Sprintf("%016x%s", ^*cmp.Or(g.Lag, new(uint64)), g.Name))
}

// WholeGroup describes a whole group with its members and partitions.
func (q *Query) WholeGroup(m *groups.LagMeter, name string) (adminapi.WholeGroup, galgo.Code) {
	parts, code := q.GroupParts(name)
	if code != galgo.CodeOK {
		return adminapi.WholeGroup{}, code
	}
	size := 0
	for _, e := range parts {
		size += topicSize + (int(e.Topic.Partitions)+e.Group.MemberCount())*groupSize
	}
	if !q.Reserve(size) {
		return adminapi.WholeGroup{}, galgo.CodeTransientNotAccepted
	}
	ctx, cancel := context.WithTimeout(q.ctx, lagTimeout)
	defer cancel()
	g := q.describeGroup(ctx, m, parts, true)
	members, identities := membersOf(parts)
	q.locateMembers(name, members, identities)
	g.Members = members
	return g, galgo.CodeOK
}

func (q *Query) describeGroup(ctx context.Context, m *groups.LagMeter, parts []Entry, withPartitions bool) adminapi.WholeGroup {
	g := adminapi.WholeGroup{Name: parts[0].Group.Name, Protocol: protocolOf(parts), State: q.stateOf(parts), MemberCount: MemberCount(parts), Abandoned: true}
	var sum groups.Lag
	measured, unreadable := false, false
	for _, e := range parts {
		l := q.Lag(ctx, m, e)
		t := adminapi.WholeGroupTopic{
			Name: e.FullName(), Stream: e.Stream.Name, StreamID: e.Stream.ID, Topic: e.Topic.Name, TopicID: e.Topic.ID, GroupID: e.Group.ID,
			Backlog: q.ReportLag(&l), Restoring: q.view.IsRestoring(e.Topic), UnusedCopy: q.view.IsUnusedCopy(e.Group),
		}
		if withPartitions {
			t.Partitions = q.ReportPartitions(&l)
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
	g.Backlog = q.ReportLag(&sum)
	return g
}

// ReportPartitions describes the partitions of a lag.
func (q *Query) ReportPartitions(lag *groups.Lag) []adminapi.WholeGroupPartition {
	all := []adminapi.WholeGroupPartition{}
	for id, l := range lag.Partitions {
		p := adminapi.WholeGroupPartition{Partition: uint32(id), Backlog: q.ReportLag(&groups.Lag{Known: l.Known, Count: l.Count, Oldest: l.Time}), NoCommit: l.NoCommit}
		if l.HasStored {
			p.Stored = &l.Stored
		}
		if l.Known && !l.NoCommit {
			p.Next = &l.Offset
		}
		if l.NoCommit {
			p.First = l.Offset
		}
		if l.Known || l.NoCommit {
			p.End = &l.End
		}
		all = append(all, p)
	}
	return all
}

// ReportLag describes the sum of a lag.
func (q *Query) ReportLag(l *groups.Lag) adminapi.Backlog {
	if !l.Known {
		return adminapi.Backlog{}
	}
	r := adminapi.Backlog{Lag: new(l.Messages), AtMost: l.AtMost, Partial: l.LeftOut > 0, Seconds: new(int64)}
	if l.Messages > 0 {
		*r.Seconds, r.OldestUnread = position.Age(l.Oldest, q.conn.broker.clock.Now()), adminapi.TimeOf(l.Oldest)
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

func (q *Query) stateOf(parts []Entry) string {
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
