package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
	"galgo/internal/observe/problem"
)

func nodeCommand() *command {
	return &command{
		use: "node", short: "The nodes of a cluster", connects: true,
		long: "List, check and remove nodes. A node is added by starting it, with the line that galgo node join-command prints.",
		subs: []*command{{
			use: "list", short: "List the nodes, and what they wait for", args: exactly(0), connects: true,
			run: func(ctx context.Context, e *env, _ []string) error {
				return e.with(ctx, func(ctx context.Context, c *client.Client) error { return listNodes(ctx, e, c) })
			},
		}, joinLineCommand(), canStopCommand(), removeNodeCommand(), {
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
	t := table{{"ID", "Name", "Zone", "Peer address", "State", "Up", "Voter", "Replicas", "Leads", inBytes("Size"), "Disk", "Waits for"}}
	for _, n := range list.Nodes {
		disk := ""
		if n.DiskBytes > 0 {
			disk = fmt.Sprintf("%d%% of %s", n.DiskUsedBytes*100/n.DiskBytes, human.Size(n.DiskBytes))
		}
		t.add(n.ID, n.Name, n.Zone, n.PeerAddress, n.State, n.Up, n.Voter, n.Replicas, n.Primaries, sizeCell(n.ReplicaBytes), disk, n.WaitsFor)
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
			fs.BoolVar(&wait, "wait", false, "wait until the node has left")
			fs.BoolVar(&r.Dead, "dead", false, "the node does not respond, and will not return")
			fs.BoolVar(&r.FewerReplicas, "fewer-replicas", false, "accept that topics get fewer replicas or zones, as they do below three nodes")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			r.Name = args[0]
			work := clusterWork{
				start: func(ctx context.Context, c *client.Client) error {
					for _, line := range queryProblems(ctx, c).at(r.Name).of(problem.StrandedClients).lines() {
						e.say("Warning: %s", line)
					}
					return c.Admin().RemoveNode(ctx, r)
				},
				hint: "The node goes on draining; galgo node list shows it.",
			}
			end := "Node %s is draining; galgo node list shows it until it has left."
			if wait {
				work.check = (&drain{names: []string{r.Name}}).progress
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

// drain is the wait for nodes to leave.
type drain struct {
	names []string
	empty bool // The last list has shown a node that only awaits its removal.
}

// progress returns "" once the nodes have left. If the connection ends when only that is left, it was to the node itself,
// and the addresses of the others may be out of reach.
func (d *drain) progress(ctx context.Context, c *client.Client) (string, error) {
	list, err := c.Admin().Nodes(ctx)
	if d.empty && (isStalled(err) || errors.Is(err, client.ErrDisconnected)) {
		return "", nil
	}
	for _, n := range list.Nodes {
		switch {
		case !slices.Contains(d.names, n.Name):
		case n.State != "draining":
			return "", fmt.Errorf("node %q is %s again, because galgo node keep has run", n.Name, escape.Text(n.State))
		default:
			d.empty = n.Replicas == 0 && !n.Voter
			if n.Replicas == 0 {
				return fmt.Sprintf("%s has no replicas, and is leaving.", escape.Text(n.Name)), nil
			}
			return fmt.Sprintf("%s still has %s.", escape.Text(n.Name), human.Count(uint64(n.Replicas), "replica")), nil
		}
	}
	return "", err
}

func canStopCommand() *command {
	return &command{
		use: "can-stop NAME", short: "Check that no consensus group would lose its quorum without a node", args: exactly(1), connects: true,
		long: `Check whether a node can stop now. Only members that are up and caught up count for a quorum. The
exit status is 0 if every consensus group would keep one, and 1 with a list of those that would not.
It is also 1 if a certificate would keep the node from returning. Clients that know no other node
are named. Nothing is reserved, so check and stop one node at a time.`,
		example: "  until galgo node can-stop n2; do sleep 5; done && ssh n2 systemctl restart galgo",
		run: func(ctx context.Context, e *env, args []string) error {
			return e.with(ctx, func(ctx context.Context, c *client.Client) error { return canStop(ctx, e, c, args[0]) })
		},
	}
}

func canStop(ctx context.Context, e *env, c *client.Client, name string) error {
	check, err := c.Admin().CheckStop(ctx, name)
	if err != nil {
		return err
	}
	t := table{{consensusGroupColumn, "Of", "Members", "Would remain", "Quorum"}}
	for _, g := range check.Groups {
		t.add(g.Group, groupName(g.Group, g.Topic, g.Partition), strings.Join(g.Members, ","), strings.Join(g.Remaining, ","), g.Quorum)
	}
	if err := e.print(check, t); err != nil {
		return err
	}
	if len(check.Silent) > 0 {
		e.say("These nodes do not respond: %s.", escape.Text(strings.Join(check.Silent, ", ")))
	}
	err = problemList(check.Problems).report(e, fmt.Sprintf("node %q cannot stop now, because it might not return", name))
	if check.Total > 0 || !check.CanStop && err == nil {
		err = errors.Join(fmt.Errorf("node %q cannot stop now, because %s would have no quorum", name, human.Count(uint64(check.Total), "consensus group")), err)
	}
	if err != nil {
		return err
	}
	e.say("Node %s can stop.", escape.Text(name))
	return nil
}

// groupName is empty for a topic that the user may not see.
func groupName(group uint64, topic string, partition uint32) string {
	switch {
	case group == 0:
		return "the metadata"
	case topic == "":
		return ""
	}
	return fmt.Sprintf("%s, partition %d", topic, partition)
}

func scaleCommand() *command {
	fewerReplicas := false
	var chart chartFlags
	return &command{
		use: "scale NODES", short: "Prepare a StatefulSet for another number of pods", args: exactly(1), connects: true,
		long: `Prepare a cluster whose nodes are named like galgo-0, galgo-1 and so on for NODES of them. It removes
the nodes whose number is NODES or more, and waits until they have left. If one cannot be removed, all
stay. Running nodes with a lower number stop draining. It starts no node. The Helm chart runs it when
the value nodes changes. Needs manage_servers.`,
		flags: func(fs *flagSet) {
			chart.register(fs)
			fs.BoolVar(&fewerReplicas, "fewer-replicas", false, "accept that topics get fewer replicas or zones, as they do below three nodes")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			nodes, err := strconv.Atoi(args[0])
			if err != nil || nodes < 1 {
				return usagef("NODES %q: want a number from 1 on", args[0])
			}
			if done, err := chart.settle(ctx, e, nodes, fewerReplicas); done || err != nil {
				return err
			}
			var surplus []string
			err = clusterWork{
				start: func(ctx context.Context, c *client.Client) (err error) {
					surplus, err = removeSurplus(ctx, c.Admin(), nodes, fewerReplicas)
					return err
				},
				check: func(ctx context.Context, c *client.Client) (string, error) {
					return (&drain{names: surplus}).progress(ctx, c)
				},
				hint: "The nodes go on draining; galgo node list shows them.",
			}.run(ctx, e)
			if err == nil {
				e.say("The cluster is ready for %s.", human.Count(uint64(nodes), "node"))
			}
			return err
		},
	}
}

// removeSurplus begins the removal of the nodes whose names end in a number from nodes on, and returns them.
func removeSurplus(ctx context.Context, a client.Admin, nodes int, fewerReplicas bool) (surplus []string, err error) {
	list, err := a.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	var begun []string
	for _, n := range list.Nodes {
		dash := strings.LastIndex(n.Name, "-")
		ordinal, notNumber := strconv.Atoi(n.Name[dash+1:])
		if dash < 0 || notNumber != nil {
			continue
		}
		if ordinal < nodes {
			if n.State == "draining" && n.Up { // An earlier run has asked for fewer nodes.
				if err := a.KeepNode(ctx, n.Name); err != nil {
					return nil, err
				}
			}
			continue
		}
		surplus = append(surplus, n.Name)
		if n.State == "draining" {
			continue
		}
		if err := a.RemoveNode(ctx, client.NodeRemoval{Name: n.Name, FewerReplicas: fewerReplicas}); err != nil {
			for _, name := range begun {
				err = errors.Join(err, a.KeepNode(ctx, name))
			}
			return nil, err
		}
		begun = append(begun, n.Name)
	}
	return surplus, err
}
