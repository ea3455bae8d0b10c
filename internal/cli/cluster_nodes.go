package cli

import (
	"context"
	"fmt"
	"strings"

	"galgo/client"
	"galgo/internal/cli/escape"
)

func nodeCommand() *command {
	return &command{
		use: "node", short: "The nodes of a cluster", connects: true,
		long: "List and remove nodes. A node is added by starting it: galgo server --join ADDRESS.",
		subs: []*command{{
			use: "list", aliases: []string{"l"}, short: "List the nodes, and what they wait for", args: exactly(0), connects: true,
			run: func(ctx context.Context, e *env, _ []string) error {
				return e.with(ctx, func(ctx context.Context, c *client.Client) error { return listNodes(ctx, e, c) })
			},
		}, removeNodeCommand(), {
			use: "keep NAME", short: "Undo the removal of a node that is still draining", args: exactly(1), connects: true,
			run: func(ctx context.Context, e *env, args []string) error {
				return e.with(ctx, func(ctx context.Context, c *client.Client) error {
					err := c.Admin().KeepNode(ctx, args[0])
					if err == nil {
						e.say("Node %s stays in the cluster.", escape.Text(args[0]))
					}
					return err
				})
			},
		}},
	}
}

func listNodes(ctx context.Context, e *env, c *client.Client) error {
	list, err := c.Admin().Nodes(ctx)
	if err != nil {
		return err
	}
	t := table{{"ID", "Name", "Zone", "Peer address", "State", "Up", "Voter", "Replicas", "Disk", "Waits for"}}
	for _, n := range list.Nodes {
		disk := ""
		if n.DiskBytes > 0 {
			disk = fmt.Sprintf("%d%% of %s", n.DiskUsedBytes*100/n.DiskBytes, sizeOf(n.DiskBytes))
		}
		t.add(n.ID, n.Name, n.Zone, n.PeerAddress, n.State, n.Up, n.Voter, n.Replicas, disk, n.WaitsFor)
	}
	return e.print(list, t)
}

func removeNodeCommand() *command {
	var r client.NodeRemoval
	wait := false
	return &command{
		use: "remove NAME", short: "Move the replicas of a node away, and remove it", args: exactly(1), connects: true,
		long: `Drain a node: its replicas move to the other nodes while clients go on. The node then leaves the
cluster and stops, and its data directory is refused for ever. Until then galgo node keep undoes
this. The command refuses if the other nodes, their zones or their disks do not suffice.
Needs manage_servers.`,
		example: "  galgo node remove n4 --wait\n  galgo node remove n2 --dead",
		flags: func(fs *flagSet) {
			fs.BoolVar(&wait, "wait", false, "wait until the node has left; connect to another node for that")
			fs.BoolVar(&r.Dead, "dead", false, "the node does not respond, and will not return")
			fs.BoolVar(&r.FewerReplicas, "fewer-replicas", false, "accept that topics get fewer replicas or zones, as they do below three nodes")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			r.Name = args[0]
			work := clusterWork{
				start: func(ctx context.Context, c *client.Client) error { return c.Admin().RemoveNode(ctx, r) },
				hint:  "The node goes on draining; galgo node list shows it.",
			}
			end := "Node %s is draining; galgo node list shows it until it has left."
			if wait {
				work.check = func(ctx context.Context, c *client.Client) (string, error) { return drainProgress(ctx, c, r.Name) }
				end = "Node %s has left the cluster. Its data directory can be deleted."
			}
			err := work.run(ctx, e)
			if err == nil {
				e.say(end, escape.Text(r.Name))
			}
			return err
		},
	}
}

// drainProgress returns "" once the node has left.
func drainProgress(ctx context.Context, c *client.Client, name string) (string, error) {
	list, err := c.Admin().Nodes(ctx)
	for _, n := range list.Nodes {
		switch {
		case n.Name != name:
		case n.State != "draining":
			return "", fmt.Errorf("node %q is %s again, because galgo node keep has run", name, escape.Text(n.State))
		default:
			return fmt.Sprintf("%s still has %s.", escape.Text(name), count(uint64(n.Replicas), "replica")), nil
		}
	}
	return "", err
}

func upgradeClusterCommand() *command {
	return &command{
		use: "upgrade", short: "Raise the cluster to level 4, from which nodes can join and leave", args: exactly(0), connects: true,
		long: `Raise the cluster to level 4. The metadata then stores the nodes, and the cluster places and moves
the replicas: each partition gets three from three nodes on, and else one. Topics that have five
or more keep five. All nodes must be up, have a shared secret, and not be recovering.
The level is never lowered. Needs manage_servers.`,
		run: func(ctx context.Context, e *env, _ []string) error {
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				err := c.Admin().UpgradeCluster(ctx)
				if err == nil {
					e.say("The cluster is at level 4. Add a node with: galgo server --join ADDRESS")
				}
				return err
			})
		},
	}
}

func movesCommand() *command {
	return &command{
		use: "moves", short: "List the replicas that move between nodes, and what each waits for", args: exactly(0), connects: true,
		run: func(ctx context.Context, e *env, _ []string) error {
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				list, err := c.Admin().Moves(ctx)
				if err != nil {
					return err
				}
				if more := list.Total - len(list.Moves); more > 0 {
					defer e.say("%d more are not shown.", more)
				}
				t := table{{"Group", "Of", "From", "To", inBytes("Size"), "Cause", "Waits for"}}
				for _, m := range list.Moves {
					of := ""
					if m.Group == 0 {
						of = "the metadata"
					} else if m.Topic != "" {
						of = fmt.Sprintf("%s, partition %d", m.Topic, m.Partition)
					}
					t.add(m.Group, of, strings.Join(m.From, ","), strings.Join(m.To, ","), sizeCell(m.Bytes), m.Cause, m.WaitsFor)
				}
				return e.print(list, t)
			})
		},
	}
}
