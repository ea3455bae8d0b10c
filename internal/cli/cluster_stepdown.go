package cli

import (
	"context"
	"errors"
	"fmt"

	"galgo/client"
	"galgo/internal/cli/human"
)

func stepDownCommand() *command {
	var groups []uint
	return &command{
		use: "step-down NODE", short: "Make a node lead nothing, as before a restart", args: exactly(1), connects: true,
		long: `Have a node, named as in cluster.nodes, hand over the metadata and each partition that it leads
to a follower that is caught up. No acknowledged or in-flight write is lost, and clients continue;
it takes a few milliseconds. The command may connect to any node. The node continues as a follower,
and after cluster.rebalance.settled it may lead its preferred partitions again. Requires the
permission manage_servers. The exit status is 1 if the node remains the leader of any.`,
		example: "  galgo cluster step-down n1\n  galgo cluster step-down n1 --group 0 --group 7",
		flags: func(fs *flagSet) {
			fs.UintSliceVar(&groups, "group", nil, "hand over only these consensus groups; 0 is the metadata (default: all)")
		},
		run: func(ctx context.Context, e *env, args []string) error { return stepDown(ctx, e, args[0], groups) },
	}
}

type steppedDownView struct {
	Group     uint64 `json:"group"`
	Outcome   string `json:"outcome"`
	Successor *uint8 `json:"successor_replica,omitempty"`
}

var errStepDownIncomplete = errors.New("the step-down is incomplete")

func stepDown(ctx context.Context, e *env, name string, groups []uint) error {
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		m, err := c.ClusterMetadata(ctx)
		if err != nil {
			return err
		}
		address, err := addressOf(ctx, e, m, name)
		if err != nil {
			return err
		}
		options, err := e.nodeOptions()
		if err != nil {
			return err
		}
		node, err := client.Dial(ctx, address, append(options, client.WithRetryBudget(queryTimeout))...)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		defer node.Close()
		var ids []uint64
		for _, g := range groups {
			ids = append(ids, uint64(g))
		}
		stepped, err := node.StepDown(ctx, ids...)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return e.printStepDown(name, stepped)
	})
}

func addressOf(ctx context.Context, e *env, m client.ClusterMetadata, name string) (string, error) {
	var names []string
	for _, n := range m.Nodes {
		if n.Name == name {
			return e.server().nodeAddress(ctx, m, n, client.TCP)
		}
		names = append(names, n.Name)
	}
	return "", usagef("%s is not a node of the cluster, which has %v", name, names)
}

// printStepDown prints the outcome for each group.
func (e *env) printStepDown(name string, stepped []client.SteppedDown) error {
	all, t := []steppedDownView{}, table{{consensusGroupColumn, "Outcome", "Successor"}}
	kept := 0
	for _, s := range stepped {
		v, to := steppedDownView{Group: s.Group, Outcome: s.Outcome.String()}, "-"
		if s.Outcome == client.StepDownBegun {
			v.Successor, to = &s.Successor, fmt.Sprint("replica ", s.Successor)
		} else {
			kept++
		}
		all = append(all, v)
		t.add(v.Group, inLeaderWords(v.Outcome), to)
	}
	if err := e.print(all, t); err != nil {
		return err
	}
	e.say("%s has handed over %s.", name, human.Count(uint64(len(stepped)-kept), "consensus group"))
	if kept > 0 {
		return fmt.Errorf("%w: %d of %d consensus groups stay with %s; see galgo cluster status --groups", errStepDownIncomplete, kept, len(stepped), name)
	}
	return nil
}
