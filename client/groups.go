package client

import (
	"context"
	"fmt"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// GroupInfo is the summary of a consumer group.
type GroupInfo struct {
	ID              uint32
	PartitionsCount uint32 // of the topic
	MembersCount    uint32
	Name            string
}

// GroupDetails is a consumer group with its members.
type GroupDetails struct {
	GroupInfo
	Members []GroupMember
}

// Append appends the wire encoding of d to b, with the length of Members as MembersCount.
func (d GroupDetails) Append(b []byte) []byte { return groupDetailsToWire(d).Append(b) }

// GroupMember is a member of a consumer group and its partitions.
type GroupMember struct {
	ID         uint32
	Partitions []uint32
}

// GroupAssignment lists the partitions that are assigned to a member of a consumer group.
type GroupAssignment struct {
	Generation uint64 // grows with each change of the group's assignments
	Partitions []uint32
}

// Append appends the wire encoding of a to b.
func (a GroupAssignment) Append(b []byte) []byte { return schema.GroupAssignment(a).Append(b) }

// ConsumerGroups lists the consumer groups of a topic.
func (c *Client) ConsumerGroups(ctx context.Context, stream, topic galgo.Identifier) ([]GroupInfo, error) {
	call := describe("list groups of", stream, "/", topic)
	if err := checkTarget(call, stream, topic); err != nil {
		return nil, err
	}
	return query(ctx, c, call, wire.CommandGetConsumerGroups, schema.TopicRequest{Stream: stream, Topic: topic},
		decodeAs(schema.DecodeGroups, groupsOf))
}

// ConsumerGroup returns a consumer group and its members. If the group does not exist, the error
// has CodeConsumerGroupIDNotFound.
func (c *Client) ConsumerGroup(ctx context.Context, stream, topic, group galgo.Identifier) (GroupDetails, error) {
	call := describe("get group", stream, "/", topic, "/", group)
	if err := checkTarget(call, stream, topic, group); err != nil {
		return GroupDetails{}, err
	}
	return get(ctx, c, call, wire.CommandGetConsumerGroup, groupRequest(stream, topic, group), galgo.CodeConsumerGroupIDNotFound,
		decodeAs(schema.DecodeConsumerGroupDetails, groupDetailsOf))
}

// CreateConsumerGroup creates a consumer group without members. If the name is taken the
// error has CodeConsumerGroupNameAlreadyExists.
func (c *Client) CreateConsumerGroup(ctx context.Context, stream, topic galgo.Identifier, name string) (GroupDetails, error) {
	call := describe("create group", stream, "/", topic, "/", name)
	if err := checkTarget(call, stream, topic); err != nil {
		return GroupDetails{}, err
	}
	if err := checkName(call, name); err != nil {
		return GroupDetails{}, err
	}
	return query(ctx, c, call, wire.CommandCreateConsumerGroup, schema.CreateGroupRequest{Stream: stream, Topic: topic, Name: name},
		decodeAs(schema.DecodeConsumerGroupDetails, groupDetailsOf))
}

// DeleteConsumerGroup removes a consumer group, its members and its offsets.
func (c *Client) DeleteConsumerGroup(ctx context.Context, stream, topic, group galgo.Identifier) error {
	return changeGroup(ctx, c, "delete group", wire.CommandDeleteConsumerGroup, stream, topic, group)
}

// JoinConsumerGroup makes this client a member. It stays a member until it leaves, logs out, loses
// its connection or misses the heartbeat timeout. A [Reader] joins and rejoins
// automatically.
func (c *Client) JoinConsumerGroup(ctx context.Context, stream, topic, group galgo.Identifier) error {
	err := changeGroup(ctx, c, "join group", wire.CommandJoinConsumerGroup, stream, topic, group)
	switch {
	case refused(err, galgo.CodeConsumerGroupPartitionNotOwned):
		return fmt.Errorf("%w: the group has Kafka clients as members; stop them first, or choose another group", err)
	case refused(err, galgo.CodeInvalidOptionValue):
		return fmt.Errorf("%w: the cluster has no room for another member. Until galgo cluster upgrade, one client can be in at most 1,024 groups, one for each topic", err)
	}
	return err
}

// LeaveConsumerGroup ends the membership of this client. The other members get its
// partitions.
func (c *Client) LeaveConsumerGroup(ctx context.Context, stream, topic, group galgo.Identifier) error {
	return changeGroup(ctx, c, "leave group", wire.CommandLeaveConsumerGroup, stream, topic, group)
}

// SyncConsumerGroup reads which partitions this client may poll as a member; member is false
// if the client is not a member.
func (c *Client) SyncConsumerGroup(ctx context.Context, stream, topic, group galgo.Identifier) (a GroupAssignment, member bool, err error) {
	call := describe("sync group", stream, "/", topic, "/", group)
	if err := checkTarget(call, stream, topic, group); err != nil {
		return GroupAssignment{}, false, err
	}
	a, err = query(ctx, c, call, wire.CommandSyncConsumerGroup, groupRequest(stream, topic, group), func(payload []byte) (GroupAssignment, error) {
		member = len(payload) > 0
		if !member {
			return GroupAssignment{}, nil
		}
		a, err := schema.DecodeGroupAssignment(payload)
		return GroupAssignment(a), err
	})
	return a, member && err == nil, err
}

func changeGroup(ctx context.Context, c *Client, verb string, command wire.Command, stream, topic, group galgo.Identifier) error {
	call := describe(verb, stream, "/", topic, "/", group)
	if err := checkTarget(call, stream, topic, group); err != nil {
		return err
	}
	return c.change(ctx, call, command, groupRequest(stream, topic, group))
}

func groupRequest(stream, topic, group galgo.Identifier) schema.GroupRequest {
	return schema.GroupRequest{Stream: stream, Topic: topic, Group: group}
}

// joinGroup joins a group. If the group does not exist and create is set, it creates it first.
func joinGroup(ctx context.Context, c *Client, in topicKey, group galgo.Identifier, create bool) error {
	err := c.JoinConsumerGroup(ctx, in.stream, in.topic, group)
	if !create || group.Kind != galgo.IdentifierNamed || !refused(err, galgo.CodeConsumerGroupIDNotFound) {
		return err
	}
	_, err = c.CreateConsumerGroup(ctx, in.stream, in.topic, group.Name)
	if err != nil && !refused(err, galgo.CodeConsumerGroupNameAlreadyExists) {
		return err
	}
	return c.JoinConsumerGroup(ctx, in.stream, in.topic, group)
}

// leaveGroup leaves a group, and succeeds if the client is not a member.
func leaveGroup(ctx context.Context, c *Client, in topicKey, group galgo.Identifier) error {
	err := c.LeaveConsumerGroup(ctx, in.stream, in.topic, group)
	if refused(err, galgo.CodeConsumerGroupMemberNotFound) || refused(err, galgo.CodeConsumerGroupIDNotFound) {
		return nil
	}
	return err
}
