package cli

import (
	"context"
	"slices"
	"strings"

	"galgo/client"
	"galgo/internal/cli/human"
)

func movesCommand() *command {
	return &command{
		use: "moves", short: "List the replicas that move between nodes, and what each waits for", args: exactly(0), connects: true,
		long: `List the consensus groups that change their members, or should. A move is waiting until it has
targets, planned until the next round of the allocator, and then running. One that has made no
progress for 10 minutes is stalled, and comes first. galgo cluster balance steers the moves.`,
		run: func(ctx context.Context, e *env, _ []string) error {
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				list, err := c.Admin().Moves(ctx)
				if err != nil {
					return err
				}
				return printMoves(e, list)
			})
		},
	}
}

func printMoves(e *env, list client.MoveList) error {
	t := table{{consensusGroupColumn, "Of", "From", "To", "State", inBytes("Size"), inBytes("Left"), "Cause", "Waits for"}}
	for _, m := range list.Moves {
		if m.Stalled {
			m.State = "STALLED for " + human.Age(m.IdleSeconds)
		}
		t.add(m.Group, groupName(m.Group, m.Topic, m.Partition), strings.Join(m.From, ","), strings.Join(m.To, ","), m.State, sizeCell(m.Bytes), sizeCell(m.BytesLeft), m.Cause, m.WaitsFor)
	}
	err := e.print(list, t)
	if more := list.Total - len(list.Moves); more > 0 {
		e.say("%d more are not shown.", more)
	}
	sayMoves(e, list)
	return err
}

// sayMoves prints the totals, unless the cluster is at rest.
func sayMoves(e *env, list client.MoveList) {
	if list.Total > 0 {
		e.say("%s, %d stalled; %s left of those that have begun (limit of each node: %s)", human.Count(uint64(list.Total), "move"), list.Stalled, human.Size(list.BytesLeft), rateLimitText(list.RateLimit))
	}
	if list.Paused {
		e.say("No move begins until galgo cluster balance resume.")
	}
	if list.UnderReplicated > 0 {
		e.say("Under-replicated, with a member that is down or not caught up: %s", human.Count(uint64(list.UnderReplicated), "partition"))
	}
}

func balanceCommand() *command {
	rate, dryRun := "", false
	return &command{
		use: "balance [pause|resume]", short: "Pause, resume or throttle the moves of replicas", args: between(0, 1), connects: true,
		long: `Steer the moves of replicas, or show what applies. After pause the cluster begins no move by
itself, not even for a dead or draining node; those that have begun go on. --rate limits the bytes
per second at which each node copies old messages, also for running moves; the default is 100 MB.
Both are stored in the cluster, and need manage_servers. --dry-run changes nothing, and
lists the moves that would begin next if nothing were paused.`,
		example: "  galgo cluster balance pause\n  galgo cluster balance --dry-run\n  galgo cluster balance resume --rate 20MB",
		flags: func(fs *flagSet) {
			fs.StringVar(&rate, "rate", "", "bytes per second of each node, such as 50MB, or none")
			fs.BoolVar(&dryRun, "dry-run", false, "list the moves that would begin next, and change nothing")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			var change client.BalanceChange
			if len(args) > 0 {
				if args[0] != "pause" && args[0] != "resume" {
					return usagef("%q: want pause or resume", args[0])
				}
				change.Paused = new(args[0] == "pause")
			}
			if rate != "" {
				limit, err := parseRate("--rate", rate)
				if err != nil {
					return err
				}
				change.RateLimit = &limit
			}
			return e.with(ctx, func(ctx context.Context, c *client.Client) error { return balance(ctx, e, c.Admin(), change, dryRun) })
		},
	}
}

func balance(ctx context.Context, e *env, a client.Admin, change client.BalanceChange, dryRun bool) (err error) {
	var list client.MoveList
	if dryRun || change == (client.BalanceChange{}) {
		list, err = a.Moves(ctx)
	} else {
		list.Balance, err = a.SetBalance(ctx, change)
	}
	if err != nil {
		return err
	}
	if dryRun {
		list.Moves = slices.DeleteFunc(list.Moves, func(m client.Move) bool { return m.State != "planned" })
		return printMoves(e, client.MoveList{Total: len(list.Moves), Moves: list.Moves, Balance: list.Balance})
	}
	return e.print(list.Balance, table{{"Paused", "Limit of each node"}, {list.Paused, rateLimitText(list.RateLimit)}})
}
