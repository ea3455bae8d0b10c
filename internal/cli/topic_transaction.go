package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
)

func transactionCommand() *command {
	abort := destructive(&command{use: "abort ID", short: "Abort the open transaction of an id", args: exactly(1)}, abortTransaction)
	abort.long = `Abort the open transaction of a transactional id in all its partitions, so that readers go on.
Its messages are never delivered, and its producer gets an error. Needs to be the user of
the id, or manage_topics.`
	return &command{
		use: "transaction", short: "Open transactions, which readers wait for", connects: true,
		subs: []*command{
			{
				use: "list", short: "List the open transactions, oldest first", args: exactly(0), connects: true,
				long: "List the transactions that are open, or whose outcome has not reached all partitions.\nHeld counts the messages that readers wait for, in the partitions in which it is the oldest.\nGroups are those whose offsets it would commit; their new members wait for it.",
				run:  listTransactions,
			},
			abort,
		},
	}
}

func listTransactions(ctx context.Context, e *env, _ []string) error {
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		all, err := c.Admin().Transactions(ctx)
		if err != nil {
			return err
		}
		t := table{{"ID", "User", "State", "Begun", "Timeout", "Held", "Topics", "Groups"}}
		for _, x := range all {
			t.add(x.ID, x.User, x.State, dateCell(uint64(x.BegunAt.UnixMicro())), durationCell(uint64(x.TimeoutMillis)*1000), x.Held, strings.Join(x.Topics, " "), strings.Join(x.Groups, " "))
		}
		return e.print(append([]client.Transaction{}, all...), t)
	})
}

// noteHeldMessages explains why a read to the end has left out messages. It ignores errors, because the read has succeeded.
func noteHeldMessages(ctx context.Context, e *env, c *client.Client, topics []string) {
	topics = slices.Sorted(slices.Values(topics))
	wasRead := func(topic string) bool {
		_, found := slices.BinarySearch(topics, topic)
		return found
	}
	ctx, cancel := context.WithTimeout(ctx, diagnoseTimeout)
	defer cancel()
	all, _ := c.Admin().Transactions(ctx)
	for _, t := range all {
		if t.Held > 0 && slices.ContainsFunc(t.Topics, wasRead) {
			e.say("Later messages wait for the open transaction of %q; see galgo transaction list.", t.ID)
			return
		}
	}
}

// abortTransaction names the transaction by its number, because its producer may begin the next one during the question.
func abortTransaction(ctx context.Context, e *env, yes bool, args []string) error {
	return e.with(ctx, func(limited context.Context, c *client.Client) error {
		all, err := c.Admin().Transactions(limited)
		if err != nil {
			return err
		}
		at := slices.IndexFunc(all, func(t client.Transaction) bool { return t.ID == args[0] && t.State == "open" })
		if at < 0 {
			return galgo.Errorf(galgo.CodeResourceNotFound, "the id %q has no open transaction that you may see; galgo transaction list shows those", args[0])
		}
		return e.confirmThen(ctx, limited, yes, func(context.Context) (string, error) {
			return fmt.Sprintf("Abort the transaction of %q, and discard what it has sent", args[0]), nil
		}, func(ctx context.Context) error {
			err := c.Admin().AbortTransaction(ctx, all[at])
			if err == nil {
				e.say("Aborted the transaction of %q.", args[0])
			}
			return err
		})
	})
}
