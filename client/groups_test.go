package client

import (
	"context"
	"testing"

	"galgo"
	"galgo/client/clienttest"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

func TestGroupCalls(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		ctx, g := t.Context(), galgo.NamedID("g")
		s.Script(wire.CommandGetConsumerGroups, clienttest.OK(schema.AppendGroups(nil, []schema.GroupInfo{{ID: 4, Name: "g"}})))
		if v, err := c.ConsumerGroups(ctx, orders, events); err != nil || len(v) != 1 || v[0].ID != 4 {
			t.Errorf("groups %+v, %v", v, err)
		}
		details := schema.ConsumerGroupDetails{GroupInfo: schema.GroupInfo{ID: 4, Name: "g"}, Members: []schema.GroupMember{{ID: 0, Partitions: []uint32{1}}}}
		for _, command := range []wire.Command{wire.CommandGetConsumerGroup, wire.CommandCreateConsumerGroup} {
			s.Script(command, clienttest.OK(details.Append(nil)), clienttest.OK(nil))
		}
		if v, err := c.ConsumerGroup(ctx, orders, events, g); err != nil || len(v.Members) != 1 || v.Members[0].Partitions[0] != 1 {
			t.Errorf("group %+v, %v", v, err)
		}
		if _, err := c.ConsumerGroup(ctx, orders, events, g); !refused(err, galgo.CodeConsumerGroupIDNotFound) {
			t.Errorf("missing group: %v", err)
		}
		if v, err := c.CreateConsumerGroup(ctx, orders, events, "g"); err != nil || v.ID != 4 {
			t.Errorf("create group %+v, %v", v, err)
		}
		s.Script(wire.CommandSyncConsumerGroup, clienttest.OK(schema.GroupAssignment{Generation: 3}.Append(nil)), clienttest.OK(nil))
		if a, member, err := c.SyncConsumerGroup(ctx, orders, events, g); err != nil || !member || a.Generation != 3 {
			t.Errorf("sync %+v, %t, %v", a, member, err)
		}
		if _, member, err := c.SyncConsumerGroup(ctx, orders, events, g); err != nil || member {
			t.Errorf("sync of no member: %t, %v", member, err)
		}
		for command, call := range map[wire.Command]func(context.Context, galgo.Identifier, galgo.Identifier, galgo.Identifier) error{
			wire.CommandJoinConsumerGroup: c.JoinConsumerGroup, wire.CommandLeaveConsumerGroup: c.LeaveConsumerGroup, wire.CommandDeleteConsumerGroup: c.DeleteConsumerGroup,
		} {
			s.Script(command, clienttest.OK(nil), clienttest.Reject(galgo.CodeConsumerGroupIDNotFound))
			if err := call(ctx, orders, events, g); err != nil {
				t.Errorf("%v: %v", command, err)
			}
			if err := call(ctx, orders, events, g); !refused(err, galgo.CodeConsumerGroupIDNotFound) {
				t.Errorf("%v: %v", command, err)
			}
			if err := call(ctx, orders, events, galgo.NamedID("")); err == nil {
				t.Errorf("%v of a group without a name", command)
			}
		}
	})
}
