package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"galgo/client"
	"galgo/internal/api/position"
)

func wholeGroupList(ctx context.Context, e *env) error {
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		all, err := c.Admin().Groups(ctx)
		if err != nil {
			return err
		}
		return e.print(append([]client.WholeGroup{}, all...), wholeGroupTable(all...))
	})
}

func wholeGroupTable(all ...client.WholeGroup) table {
	t := table{{"Group", "Protocol", "State", "Members", "Lag", "Oldest Unread", "Topics"}}
	for _, g := range all {
		var topics []string
		for _, topic := range g.Topics {
			topics = append(topics, topic.Name)
		}
		t.add(g.Name, g.Protocol, g.State, g.MemberCount, lagCell(g.Backlog), ageCell(ageOf(g.Backlog)), strings.Join(topics, ","))
	}
	return t
}

func optionalCell(n *uint64, absent string) any {
	if n == nil {
		return absent
	}
	return numberCell(*n)
}

// ageOf returns the age of the oldest unread message in seconds, or nil if there is none.
func ageOf(b client.Backlog) *int64 {
	if b.OldestUnread.IsZero() {
		return nil
	}
	return new(position.Age(uint64(b.OldestUnread.UnixMicro()), time.Now()))
}

func wholeGroupGet(ctx context.Context, e *env, name string) error {
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		g, err := c.Admin().Group(ctx, name)
		if err != nil {
			return err
		}
		if e.globals.output == outputJSON {
			return e.printJSON(g)
		}
		tables := []table{wholeGroupTable(g), wholeGroupPartitionTable(g)}
		if len(g.Members) > 0 {
			tables = append(tables, wholeGroupMemberTable(g))
		}
		for i, t := range tables {
			if i > 0 {
				fmt.Fprintln(e.program.Stdout)
			}
			if err := e.print(nil, t); err != nil {
				return err
			}
		}
		return nil
	})
}

func wholeGroupPartitionTable(g client.WholeGroup) table {
	t := table{{"Topic", "Partition", "Next Offset", "End Offset", "Lag", "Oldest Unread"}}
	for _, topic := range g.Topics {
		for _, p := range topic.Partitions {
			t.add(topic.Name, p.Partition, optionalCell(p.Next, "-"), optionalCell(p.End, "-"), lagCell(p.Backlog), ageCell(ageOf(p.Backlog)))
		}
	}
	return t
}

func wholeGroupMemberTable(g client.WholeGroup) table {
	t := table{{"Client", "Address", "Node", "Partitions"}}
	for _, m := range g.Members {
		var assigned []string
		for _, a := range m.Assignments {
			assigned = append(assigned, fmt.Sprintf("%s%v", a.Topic, a.Partitions))
		}
		t.add(orElse(m.ClientID, "-"), orElse(m.Address, "-"), orElse(m.Node, "-"), strings.Join(assigned, " "))
	}
	return t
}
