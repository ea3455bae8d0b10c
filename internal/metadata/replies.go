package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// These functions build the responses about streams, topics, consumer groups and users. Message
// counts and sizes are zero; the broker fills them in from its node.

// StreamInfo returns a stream's entry in a list, which is also the response to its creation.
func StreamInfo(s *Stream) schema.StreamInfo {
	return schema.StreamInfo{ID: s.ID, CreatedAt: s.CreatedAt, TopicsCount: s.Topics, Name: s.Name}
}

// TopicInfo returns a topic's entry in a list. The response to CreateTopic starts with it and is
// cached in the replicated client table, so its bytes must not change.
func TopicInfo(t *Topic) schema.TopicInfo {
	return t.Options.Info(schema.TopicInfo{ID: t.ID, CreatedAt: t.CreatedAt, PartitionsCount: t.Partitions, Name: t.Name})
}

// GroupDetails returns the response to consumer_group.get. A revoked partition is still listed
// under its current owner.
func (v *View) GroupDetails(t *Topic, g *ConsumerGroup) schema.ConsumerGroupDetails {
	d := schema.ConsumerGroupDetails{GroupInfo: GroupInfo(t, g)}
	for i := range g.Members {
		m := &g.Members[i]
		d.Members = append(d.Members, schema.GroupMember{ID: m.ID, Partitions: m.Partitions})
	}
	for i, m := range g.Subscribers() {
		d.Members = append(d.Members, schema.GroupMember{ID: g.SubscriberID(i), Partitions: m.Partitions})
	}
	return d
}

// GroupInfo returns a consumer group's entry in a list.
func GroupInfo(t *Topic, g *ConsumerGroup) schema.GroupInfo {
	return schema.GroupInfo{ID: g.ID, PartitionsCount: t.Partitions, MembersCount: uint32(g.MemberCount()), Name: g.Name}
}

// UserInfo returns a user's entry in the response to user.list.
func (v *View) UserInfo(u *User) schema.UserInfo { return userInfo(u) }

// UserDetails returns the response to user.get.
func (v *View) UserDetails(u *User) schema.UserDetails { return userDetails(u) }

func userDetails(u *User) schema.UserDetails {
	return schema.UserDetails{UserInfo: userInfo(u), Permissions: u.Permissions}
}

func userInfo(u *User) schema.UserInfo {
	status := galgo.UserInactive
	if u.Active {
		status = galgo.UserActive
	}
	return schema.UserInfo{ID: u.ID, CreatedAt: u.CreatedAt, Status: status, Username: u.Name}
}

// appendNewPartition appends the record of a partition without messages, byte for byte as
// schema.TopicDetails does.
func appendNewPartition(b []byte, id uint32, createdAt uint64) []byte {
	b = le.AppendUint64(le.AppendUint32(b, id), createdAt)
	return append(b, make([]byte, 4+3*8)...)
}
