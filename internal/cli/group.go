package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
)

func groupCommand() *command {
	return &command{
		use: "group", short: "Consumer groups", connects: true,
		long: "Consumer groups. Those with the same name in several topics are one group, unless a\ncommand names a topic, as STREAM TOPIC or as STREAM.TOPIC.\n\n" + identifierHelp,
		subs: []*command{
			{use: "create STREAM TOPIC NAME", short: "Create a consumer group", args: exactly(3), connects: true, run: groupCreate},
			{use: "list [STREAM TOPIC]", short: "List all consumer groups with their lag, or those of a topic", args: between(0, 2), connects: true, run: groupList},
			{use: "get [STREAM TOPIC] GROUP", short: "Show a consumer group, its members and their partitions", args: between(1, 3), connects: true, run: groupGet},
			groupDeleteCommand(),
			groupSeekCommand(),
			groupLagCommand(),
		},
	}
}

type groupView struct {
	ID         uint32       `json:"id"`
	Name       string       `json:"name"`
	Partitions uint32       `json:"partitions_count"`
	Members    uint32       `json:"members_count"`
	All        []memberView `json:"members,omitempty"`
}

type memberView struct {
	ID         uint32   `json:"id"`
	Partitions []uint32 `json:"partitions"`
}

func groupOf(i client.GroupInfo) groupView {
	return groupView{ID: i.ID, Name: i.Name, Partitions: i.PartitionsCount, Members: i.MembersCount}
}

func groupTable(all ...client.GroupInfo) table {
	t := table{{"ID", "Name", "Partitions Count", "Members Count"}}
	for _, g := range all {
		t.add(g.ID, g.Name, g.PartitionsCount, g.MembersCount)
	}
	return t
}

func groupCreate(ctx context.Context, e *env, args []string) error {
	return e.inTopic(ctx, args, func(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		d, err := c.CreateConsumerGroup(ctx, stream, topic, args[2])
		if err != nil {
			return err
		}
		return e.print(groupOf(d.GroupInfo), groupTable(d.GroupInfo))
	})
}

func groupList(ctx context.Context, e *env, args []string) (err error) {
	if len(args) == 0 {
		return wholeGroupList(ctx, e)
	}
	if args, err = e.splitTopicArgument(ctx, &command{use: "list STREAM TOPIC", args: exactly(2)}, args); err != nil {
		return err
	}
	return e.inTopic(ctx, args, func(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		all, err := c.ConsumerGroups(ctx, stream, topic)
		if err != nil {
			return err
		}
		views := make([]groupView, len(all))
		for i, g := range all {
			views[i] = groupOf(g)
		}
		return e.print(views, groupTable(all...))
	})
}

// splitGroupArguments turns STREAM.TOPIC GROUP into STREAM TOPIC GROUP.
func splitGroupArguments(ctx context.Context, e *env, args []string) ([]string, error) {
	return e.splitTopicArgument(ctx, &command{use: "get STREAM TOPIC GROUP", args: exactly(3)}, args)
}

func groupGet(ctx context.Context, e *env, args []string) (err error) {
	if len(args) == 1 {
		return wholeGroupGet(ctx, e, args[0])
	}
	if args, err = splitGroupArguments(ctx, e, args); err != nil {
		return err
	}
	return e.onGroup(ctx, args, func(ctx context.Context, c *client.Client, stream, topic, group galgo.Identifier) error {
		d, err := c.ConsumerGroup(ctx, stream, topic, group)
		if err != nil {
			return err
		}
		v := groupOf(d.GroupInfo)
		t := table{{"ID", "Name", "Member", "Partitions"}}
		for _, m := range d.Members {
			v.All = append(v.All, memberView{m.ID, append([]uint32{}, m.Partitions...)})
			t.add(d.ID, d.Name, m.ID, strings.Trim(fmt.Sprint(m.Partitions), "[]"))
		}
		if len(d.Members) == 0 {
			t.add(d.ID, d.Name, "-", "")
		}
		return e.print(v, t)
	})
}

func groupDelete(ctx context.Context, e *env, yes bool, args []string) error {
	return e.onGroup(ctx, args, func(limited context.Context, c *client.Client, stream, topic, group galgo.Identifier) error {
		loss := func(ctx context.Context) (string, error) {
			d, err := c.ConsumerGroup(ctx, stream, topic, group)
			return fmt.Sprintf("consumer group %s of topic %s and its offsets", escape.Text(d.Name), findTopicLabel(ctx, c, stream, topic)), err
		}
		return e.confirmThen(ctx, limited, yes, loss, func(ctx context.Context) error {
			err := refuseRunningGroup(ctx, c, argumentFor(group), groupPart{stream: stream, topic: topic, group: group})
			if err == nil {
				err = c.DeleteConsumerGroup(ctx, stream, topic, group)
			}
			if err != nil {
				return err
			}
			e.say("Consumer group %s of topic %s is deleted.", argumentFor(group), findTopicLabel(ctx, c, stream, topic))
			return nil
		})
	})
}

// partitionsToPoll returns the partitions in only, or all assigned ones if only is empty. It fails
// if a partition in only is not assigned to this member.
func partitionsToPoll(assigned, only []uint32) ([]uint32, error) {
	if len(only) == 0 {
		return assigned, nil
	}
	for _, p := range only {
		if !slices.Contains(assigned, p) {
			return nil, fmt.Errorf("partition %d is assigned to another member, or is being reassigned: this member has %v; omit PARTITION to poll those", p, assigned)
		}
	}
	return only, nil
}
