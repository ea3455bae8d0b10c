package cli

import (
	"cmp"
	"context"
	"fmt"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
)

func queueDeadCommand() *command {
	var f jobListFlags
	return &command{
		use: "dead TOPIC QUEUE", short: "Print the dead letters of a queue, with their reasons", args: exactly(2), connects: true,
		long:  "Print the dead letters of a queue, each under its PARTITION:OFFSET. Long values are\ncut. --output json prints each whole, on a line.",
		flags: f.register,
		run: func(ctx context.Context, e *env, args []string) error {
			return f.onQueue(ctx, e, args, func(p *jobPrinter) error { return printDeadLetters(ctx, p) })
		},
	}
}

func printDeadLetters(ctx context.Context, p *jobPrinter) error {
	for next := new(client.PartitionOffset); next != nil && p.room() > 0; {
		page, err := p.queue.DeadLetters(ctx, client.DeadLetterQuery{From: *next, Limit: p.room()})
		if err != nil {
			return err
		}
		for _, d := range page.DeadLetters {
			status := client.JobStatus{State: "dead", Attempts: d.Attempts, Cause: d.Cause, Reason: d.Reason, DiedAt: &d.DiedAt, Exported: d.Exported, Unreadable: d.Unreadable}
			if err := p.print(ctx, &client.QueuedJob{Record: d.Record, JobStatus: status}, d.Death); err != nil {
				return err
			}
		}
		next, p.unavailable = page.Next, append(p.unavailable, page.Unavailable...)
	}
	return p.finish("dead letters")
}

// deadChoice is the dead letters that retry or discard acts on.
type deadChoice struct {
	all    bool
	places []client.PartitionOffset
}

func (c *deadChoice) register(fs *flagSet) {
	fs.BoolVar(&c.all, "all", false, "all dead letters of the queue")
}

func (c *deadChoice) parse(args []string) (err error) {
	if c.all == (len(args) > 0) {
		return usagef("give either --all, or dead letters as PARTITION:OFFSET; galgo queue dead shows them")
	}
	c.places, err = parsePlaces("dead letter", args)
	return err
}

// apply calls one of two methods of a queue, and reports what was done.
func (c *deadChoice) apply(ctx context.Context, e *env, done string,
	toAll func(context.Context) (client.DeadLetterResult, error), toSome func(context.Context, ...client.PartitionOffset) (client.DeadLetterResult, error),
) (result client.DeadLetterResult, err error) {
	if c.all {
		result, err = toAll(ctx)
	} else {
		result, err = toSome(ctx, c.places...)
	}
	if err == nil || result.Count > 0 {
		e.say("%s %s.", done, human.Count(result.Count, "dead letter"))
		err = cmp.Or(err, printIfJSON(e, result))
	}
	if err == nil && len(result.NotDead) > 0 {
		err = galgo.Errorf(galgo.CodeResourceNotFound, "the queue has no dead letter at %s", placesText(result.NotDead))
		err = withHint(err, "galgo queue jobs shows the state of a message. galgo queue run and cancel are for those that are not dead.")
	}
	return result, err
}

func queueRetryCommand() *command {
	var choice deadChoice
	return &command{
		use: "retry TOPIC QUEUE [PARTITION:OFFSET...]", short: "Make dead letters ready again", args: atLeast(2), connects: true, flags: choice.register,
		long:    "Make dead letters ready again, with all their attempts. No other reader of the topic\ngets them again.",
		example: "  galgo queue retry shop.orders mail 0:17 2:5\n  galgo queue retry shop.orders mail --all",
		run: func(ctx context.Context, e *env, args []string) error {
			err := choice.parse(args[2:])
			if err != nil {
				return err
			}
			return onQueue(ctx, e, args[0], args[1], func(ctx context.Context, q queueRef) error {
				result, err := choice.apply(ctx, e, "Retrying", q.RetryAll, q.Retry)
				if err == nil && result.Moved > 0 {
					err = fmt.Errorf("this has left out %s with a copy in the dead-letter topic", human.Count(result.Moved, "dead letter"))
					err = withHint(err, "galgo queue redrive retries those too.")
				}
				return err
			})
		},
	}
}

func queueRedriveCommand() *command {
	return &command{
		use: "redrive TOPIC QUEUE", short: "Retry all dead letters, also those that have moved to a topic", args: exactly(2), connects: true,
		long: "Make all dead letters ready again, also those that have moved to the dead-letter\ntopic. Their copies stay there. No other reader of either topic gets them again.",
		run: func(ctx context.Context, e *env, args []string) error {
			return onQueue(ctx, e, args[0], args[1], func(ctx context.Context, q queueRef) error {
				result, err := (&deadChoice{all: true}).apply(ctx, e, "Retrying", q.Redrive, nil)
				if info, _ := q.Describe(ctx); result.Count > 0 { // Without a response there is no warning.
					warnOfCompaction(e, &info)
				}
				if err == nil && result.Gone > 0 {
					err = fmt.Errorf("the queue no longer has the originals of %s, mostly because retention has taken them", human.Count(result.Gone, "earlier dead letter"))
					err = withHint(err, "Their copies are in the dead-letter topic, where galgo work can run them.")
				}
				return err
			})
		},
	}
}

func queueDiscardCommand() *command {
	var choice deadChoice
	return withFlags(destructive(&command{
		use: "discard TOPIC QUEUE [PARTITION:OFFSET...]", short: "Give up dead letters; their messages stay in the topic", args: atLeast(2),
	}, func(ctx context.Context, e *env, yes bool, args []string) error {
		err := choice.parse(args[2:])
		if err != nil {
			return err
		}
		return onQueue(ctx, e, args[0], args[1], func(limited context.Context, q queueRef) error {
			loss := func(ctx context.Context) (string, error) {
				n, err := queueCounts(ctx, q)
				return fmt.Sprintf("%s of %v", human.Count(n.Dead, "dead letter"), q), err
			}
			return e.confirmThen(ctx, limited, yes || !choice.all, loss, func(ctx context.Context) error {
				result, err := choice.apply(ctx, e, "Discarded", q.DiscardAll, q.Discard)
				if result.Moved > 0 {
					e.say("This leaves out %s with a copy in the dead-letter topic. Their warning ends a day after the last has moved.", human.Count(result.Moved, "dead letter"))
				}
				return err
			})
		})
	}), choice.register)
}
