package iggyapi

import (
	"iter"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

type group struct {
	ID              uint32 `json:"id"`
	PartitionsCount uint32 `json:"partitions_count"`
	MembersCount    uint32 `json:"members_count"`
	Name            string `json:"name"`
}

type groupDetails struct {
	group
	Members []member `json:"members"`
}

type member struct {
	ID              uint32   `json:"id"`
	PartitionsCount int      `json:"partitions_count"`
	Partitions      []uint32 `json:"partitions"`
}

func groupOf(g schema.GroupInfo) group { return group(g) }

func (*params) groupDetailsOf(g schema.ConsumerGroupDetails) groupDetails {
	return groupDetails{groupOf(g.GroupInfo), each(g.Members, func(m schema.GroupMember) member {
		return member{m.ID, len(m.Partitions), append([]uint32{}, m.Partitions...)}
	})}
}

func listGroups(r *httpapi.Request) error {
	p := paramsOf(r)
	stream, topic := p.id("stream"), p.id("topic")
	return respondList(p, groupOf, func(q *broker.Query) (iter.Seq[schema.GroupInfo], galgo.Code) { return q.Groups(stream, topic) })
}

func getGroup(r *httpapi.Request) error {
	p := paramsOf(r)
	stream, topic, group := p.id("stream"), p.id("topic"), p.id("group")
	return respondOne(p, p.groupDetailsOf, func(q *broker.Query) (schema.ConsumerGroupDetails, galgo.Code) { return q.Group(stream, topic, group) })
}

func groupInPath(p *params) schema.Body {
	return schema.GroupRequest{Stream: p.id("stream"), Topic: p.id("topic"), Group: p.id("group")}
}

func newGroup(p *params) schema.Body {
	var in struct {
		Name string `json:"name"`
	}
	p.body(&in)
	return schema.CreateGroupRequest{Stream: p.id("stream"), Topic: p.id("topic"), Name: p.name(in.Name, galgo.CodeInvalidConsumerGroupName)}
}
