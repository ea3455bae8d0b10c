package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// What clients are told of streams, topics, consumer groups and users, as far as the state knows
// it. Counts and sizes of messages are zero: the broker adds those that its node has.

// StreamInfo is a stream as lists show it, and the answer to its creation.
func StreamInfo(s *Stream) schema.StreamInfo {
	return schema.StreamInfo{ID: s.ID, CreatedAt: s.CreatedAt, TopicsCount: s.Topics, Name: s.Name}
}

// TopicInfo is a topic as lists show it. The answer to its creation begins with it: that answer is
// kept in the replicated client table, so its bytes must not change.
func TopicInfo(t *Topic) schema.TopicInfo {
	return schema.TopicInfo{
		ID: t.ID, CreatedAt: t.CreatedAt, PartitionsCount: t.Partitions,
		MessageExpiry: t.Options.MessageExpiry, Compression: t.Options.Compression,
		MaxTopicSize: t.Options.MaxTopicSize, Name: t.Name,
		Options: t.Options.AppendExplicit(nil), DerivedOptions: t.Options.AppendDerived(nil),
	}
}

// GroupDetails is the answer to consumer_group.get. A partition that is being handed over is
// still listed under its owner.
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

// GroupInfo is a consumer group as lists show it.
func GroupInfo(t *Topic, g *ConsumerGroup) schema.GroupInfo {
	return schema.GroupInfo{ID: g.ID, PartitionsCount: t.Partitions, MembersCount: uint32(g.MemberCount()), Name: g.Name}
}

// UserInfo is a user in the answer to user.list.
func (v *View) UserInfo(u *User) schema.UserInfo { return userInfo(u) }

// UserDetails is the answer to user.get.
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
