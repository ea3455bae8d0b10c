package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
)

// promoteInterval is the pause between two attempts, each of which asks the source about all groups.
const promoteInterval = time.Second

func mirrorPromoteCommand() *command {
	var r client.PromoteRequest
	yes := false
	return &command{
		use: "promote NAME", short: "Wait until nothing is left to copy, and open the topics for sends", args: exactly(1), connects: true,
		long: `Wait until nothing is left to copy, and open the topics for sends. This cannot be undone. Stop the
producers and consumers at the source first; until then the command prints what it waits for.

If the source is gone, --lost shows what may be missing, and asks before it opens the topics. It goes
back to the last consistent point, at which transactions are whole. Only a galgo source has one.`,
		example: "  galgo mirror promote old\n  galgo mirror promote old --topics 'shop.*'\n  galgo mirror promote main --lost",
		flags: func(fs *flagSet) {
			mirrorTopicsFlag(fs, &r.Topics)
			fs.BoolVar(&r.Lost, "lost", false, "do not ask the source, and accept that records and commits may be missing")
			fs.BoolVar(&r.PartialTransactions, "partial-transactions", false, "with --lost: keep all that was copied, also parts of transactions")
			fs.BoolVar(&r.Consistent, "consistent", false, "with --lost: hide what was copied after the last consistent point, which is the default")
			fs.BoolVar(&r.Force, "force", false, "accept what cannot be copied, and groups that still have members at the source")
			fs.BoolVar(&r.DryRun, "dry-run", false, "only print what it would wait for, and what may be missing")
			fs.BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation of --lost")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			if r.Name = args[0]; !r.DryRun && !r.Lost {
				return promote(ctx, e, r, nil)
			}
			p, err := previewPromotion(ctx, e, r)
			switch {
			case err != nil:
				return err
			case r.DryRun:
				sayEach(e, "Would wait: ", p.Waits)
				e.say("This was a dry run for %s: nothing is promoted.", human.Count(uint64(len(p.Topics)), "topic"))
				return printIfJSON(e, p)
			case yes:
			case !isTerminal(e.program.Stdin) || !isTerminal(e.program.Stderr):
				return usagef("nothing is promoted: without a terminal, --lost needs --yes")
			default:
				effect := fmt.Sprintf("This opens %s, and what is missing can never be copied", human.Count(uint64(len(p.Topics)), "topic"))
				if err := e.confirm(ctx, effect, "nothing is promoted"); err != nil {
					return err
				}
			}
			return promote(ctx, e, r, p.Warnings)
		},
	}
}

// previewPromotion prints the warnings of a dry run. It ignores --quiet, because a question may follow.
func previewPromotion(ctx context.Context, e *env, r client.PromoteRequest) (p client.Promotion, err error) {
	r.DryRun = true
	err = e.with(ctx, func(ctx context.Context, c *client.Client) (err error) {
		p, err = c.Admin().PromoteMirror(ctx, r)
		return err
	})
	for _, w := range p.Warnings {
		fmt.Fprintln(e.program.Stderr, "Warning:", escape.Text(w))
	}
	return p, err
}

// promote repeats attempts until one is done. shown has the warnings that the user has seen.
func promote(ctx context.Context, e *env, r client.PromoteRequest, shown []string) error {
	var p client.Promotion
	work := clusterWork{interval: promoteInterval, hint: "galgo mirror status " + r.Name + " shows whether the topics are promoted. If not, run this command again."}
	work.check = func(ctx context.Context, c *client.Client) (_ string, err error) {
		earlier := p.Warnings // The attempt that closes the topics may not be the last.
		p, err = c.Admin().PromoteMirror(ctx, r)
		if p.Warnings = append(slices.DeleteFunc(earlier, func(w string) bool { return slices.Contains(p.Warnings, w) }), p.Warnings...); err != nil || p.Done {
			return "", err
		}
		for i, w := range p.Waits {
			p.Waits[i] = escape.Text(w)
		}
		return "Waiting: " + strings.Join(p.Waits, "\nWaiting: "), nil
	}
	if err := work.run(ctx, e); err != nil {
		return err
	}
	e.say("Promoted %s of mirror %s. Clients can send here now.", human.Count(uint64(len(p.Topics)), "topic"), r.Name)
	sayEach(e, "Warning: ", slices.DeleteFunc(slices.Clone(p.Warnings), func(w string) bool { return slices.Contains(shown, w) }))
	return printIfJSON(e, p)
}
