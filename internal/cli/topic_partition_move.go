package cli

import (
	"context"
	"strings"

	"galgo"
	"galgo/client"
)

func partitionMoveCommand() *command {
	var m client.PartitionMove
	return &command{
		use: "move STREAM TOPIC PARTITION [NODE...]", short: "Move a partition to other nodes", args: atLeast(3), connects: true,
		long: `Move a partition to the named nodes, of which the first is its preferred leader.
If they are fewer than the topic's replicas, current ones make up the rest. It
does not wait: galgo cluster moves shows the progress.

The partition is then pinned: it leaves these nodes only if one is lost, draining
or full, or if zones or the number of replicas change.`,
		example: "  galgo partition move shop.orders 0 n3 n4 n5\n  galgo partition move shop.orders 0 --cancel",
		flags: func(fs *flagSet) {
			fs.BoolVar(&m.Cancel, "cancel", false, "cancel the move that is under way")
			fs.BoolVar(&m.Unpin, "unpin", false, "let the cluster move the partition again to even out the load")
		},
		run: func(ctx context.Context, e *env, args []string) (err error) {
			m.Partition, err = parseUint32("PARTITION", args[2])
			if err != nil {
				return err
			}
			m.Nodes = strings.FieldsFunc(strings.Join(args[3:], ","), func(r rune) bool { return r == ',' })
			done := "is moving; galgo cluster moves shows the progress"
			switch {
			case m.Cancel && m.Unpin, (m.Cancel || m.Unpin) == (len(m.Nodes) > 0):
				return usagef("give one of NODE..., --cancel and --unpin")
			case m.Cancel:
				done = "stays on its nodes, unless the move was just ending"
			case m.Unpin:
				done = "is not pinned"
			}
			return e.inTopic(ctx, args, func(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) error {
				m.Stream, m.Topic = stream, topic
				if err := c.Admin().MovePartition(ctx, m); err != nil {
					return err
				}
				e.say("Partition %d %s.", m.Partition, done)
				return nil
			})
		},
	}
}

// addReplicas adds their nodes to the partitions of a topic, and returns how many each should have.
func addReplicas(ctx context.Context, c *client.Client, stream, topic galgo.Identifier, partitions []partitionView) (int, error) {
	t, err := c.Admin().TopicReplicas(ctx, stream, topic)
	for i := range min(len(partitions), len(t.Partitions)) {
		partitions[i].PartitionReplicas = t.Partitions[i]
	}
	return t.Replicas, err
}

// replicasCell lists the nodes of a partition, with a remark on each that is not simply in sync.
func replicasCell(p *client.PartitionReplicas) string {
	remarks := map[string]string{}
	for _, r := range []struct {
		names  []string
		remark string
	}{{p.Replicas, " (out of sync)"}, {p.InSync, ""}, {p.Adding, " (adding)"}, {p.Removing, " (leaving)"}} {
		for _, name := range r.names {
			remarks[name] = r.remark
		}
	}
	var names []string
	for _, name := range p.Replicas {
		names = append(names, name+remarks[name])
	}
	if p.Pinned {
		return strings.Join(names, ", ") + "; pinned"
	}
	return strings.Join(names, ", ")
}
