package client

import (
	"cmp"
	"context"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
)

// Connections lists the connections of the connected node or of all nodes. It needs the permission read_servers.
func (a Admin) Connections(ctx context.Context, allNodes bool) ([]Connection, []ReportingNode, error) {
	r := adminapi.ConnectionsRequest{AllNodes: allNodes}
	all, err := pages(ctx, a.c, "list connections", adminapi.ListConnections, &r, &r.PageRequest)
	return all.Clients, all.Nodes, err
}

// AuditRecords is [Admin.Audit] without a filter.
func (a Admin) AuditRecords(ctx context.Context, limit int) ([]AuditRecord, []ReportingNode, error) {
	all, err := a.Audit(ctx, AuditFilter{}, limit)
	return all.Records, all.Nodes, err
}

// Groups lists the consumer groups by name, each with all its topics.
func (a Admin) Groups(ctx context.Context) ([]WholeGroup, error) {
	r := adminapi.GroupsRequest{}
	all, err := pages(ctx, a.c, "list groups", adminapi.ListWholeGroups, &r, &r.PageRequest)
	return all.Groups, err
}

// CheckSeek fails with CodeUnauthorized unless the group exists and the caller may move it. A tool that sets the offsets of
// another program's group asks this first, because the server takes those of any member as commits.
func (a Admin) CheckSeek(ctx context.Context, stream, topic, group galgo.Identifier) error {
	return tell(ctx, a.c, describe("move group", group.String()), adminapi.CheckSeek, adminapi.GroupInTopic{Stream: stream, Topic: topic, Group: group})
}

// Group returns a group with its members and partitions. If the caller may use no group with that name, the error has
// CodeConsumerGroupNameNotFound.
func (a Admin) Group(ctx context.Context, name string) (WholeGroup, error) {
	call := describe("get group", name)
	if err := checkName(call, name); err != nil {
		return WholeGroup{}, err
	}
	return ask[WholeGroup](ctx, a.c, call, adminapi.GetWholeGroup, name)
}

// DeleteGroup deletes a consumer group with its members and offsets in some topics, in a few round trips. After an error it may
// be gone from some of them.
func (a Admin) DeleteGroup(ctx context.Context, name string, topics []WholeGroupTopic) error {
	all := make([]adminapi.TopicOfStream, len(topics))
	for i, t := range topics {
		all[i] = adminapi.TopicOfStream{Stream: galgo.NamedID(t.Stream), Topic: galgo.NamedID(t.Topic)}
	}
	alone := func(t adminapi.TopicOfStream) error {
		return a.c.DeleteConsumerGroup(ctx, t.Stream, t.Topic, galgo.NamedID(name))
	}
	first := min(len(all), 1)
	err := together(all[:first], alone) // Its refusal is explained best, and is likely to be that of all.
	if err != nil {
		return err
	}
	return together(slices.Collect(slices.Chunk(all[first:], adminapi.GroupTopicsMax)), func(some []adminapi.TopicOfStream) error {
		err := tell(ctx, a.c, describe("delete group", name), adminapi.DeleteGroupIn, adminapi.GroupInTopics{Group: name, Topics: some})
		if isUnsupported(err) { // A node of release 0.5.0, in a rolling upgrade.
			return together(some, alone)
		}
		return err
	})
}

// GroupFilter selects consumer groups by names. An empty one selects all.
type GroupFilter struct {
	Stream string
	Topic  string // within its stream
	Name   string
}

// GroupsWithPartitions is [Admin.Groups] with the partitions of each topic, for some groups. Each has only the selected topics.
func (a Admin) GroupsWithPartitions(ctx context.Context, f GroupFilter) ([]WholeGroup, error) {
	r := adminapi.GroupsRequest{Partitions: true, Stream: f.Stream, Topic: f.Topic, Name: f.Name}
	all, err := pages(ctx, a.c, "list groups", adminapi.ListWholeGroups, &r, &r.PageRequest)
	if err != nil || len(all.Groups) == 0 || all.Groups[0].Topics[0].Partitions != nil {
		return all.Groups, err
	}
	return a.describeEach(ctx, all.Groups, f)
}

// describeEach serves a rolling upgrade, in which a node of release 0.5.0 lists all groups, and without partitions.
func (a Admin) describeEach(ctx context.Context, groups []WholeGroup, f GroupFilter) ([]WholeGroup, error) {
	var wanted []*WholeGroup
	for i := range groups {
		if cmp.Or(f.Name, groups[i].Name) == groups[i].Name {
			wanted = append(wanted, &groups[i])
		} else {
			groups[i].Topics = nil
		}
	}
	err := together(wanted, func(g *WholeGroup) (err error) {
		*g, err = a.Group(ctx, g.Name)
		g.Members, g.Topics = nil, slices.DeleteFunc(g.Topics, func(t WholeGroupTopic) bool {
			return cmp.Or(f.Stream, t.Stream) != t.Stream || cmp.Or(f.Topic, t.Topic) != t.Topic
		})
		if refused(err, galgo.CodeConsumerGroupNameNotFound) {
			return nil
		}
		return err
	})
	return slices.DeleteFunc(groups, func(g WholeGroup) bool { return len(g.Topics) == 0 }), err
}
