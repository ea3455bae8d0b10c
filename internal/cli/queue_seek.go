package cli

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/api/position"
	"galgo/internal/cli/human"
)

var relativePlace = regexp.MustCompile(`^[-+][0-9,]+$`)

// queuePlace reads a place as consume does. It refuses -10, which counts from the end there, and from the group in group seek.
func queuePlace(flag, text string, clock position.Clock) (client.Position, error) {
	if text = strings.TrimSpace(text); text == "" || relativePlace.MatchString(text) {
		return client.Position{}, usagef(`%s %q: want start, end, an offset such as 17, or a time such as "1h ago"`, flag, text)
	}
	place, err := (&consumeFlags{clock: clock}).place(flag, text)
	if err != nil {
		err = withHint(err, "A place is also start, end, or an offset such as 17.")
	}
	return place, err
}

type queueSeekFlags struct {
	to         string
	partitions []string
	clock      position.Clock
	dryRun     bool
}

func queueSeekCommand() *command {
	var f queueSeekFlags
	return withFlags(destructive(&command{
		use: "seek TOPIC QUEUE", short: "Make a queue replay or skip messages", args: exactly(2),
		long: `Make a queue deliver all messages from a place on again. Earlier messages count as
finished, even delayed ones, but earlier dead letters stay. Workers lose their leases.
Without a terminal, a seek that skips unfinished messages needs --yes.`,
		example: `  galgo queue seek shop.orders mail --to "1h ago" --dry-run`,
	}, f.run), func(fs *flagSet) {
		fs.StringVar(&f.to, "to", "", `start, end, an offset (17) or a time ("1h ago")`)
		registerClock(fs, &f.clock)
		fs.StringSliceVar(&f.partitions, "partition", nil, "only these partitions, separated by commas")
		fs.BoolVar(&f.dryRun, "dry-run", false, "print what would be done, and do nothing")
	})
}

func (f *queueSeekFlags) run(ctx context.Context, e *env, yes bool, args []string) error {
	to, err := queuePlace("--to", f.to, f.clock)
	partitions, badPartition := parsePartitionList(f.partitions)
	err = cmp.Or(err, badPartition)
	if err != nil {
		return err
	}
	return onQueue(ctx, e, args[0], args[1], func(limited context.Context, q queueRef) error {
		asked := false
		loss := func(ctx context.Context) (string, error) {
			asked = true
			moves, err := q.Seek(ctx, client.QueueSeek{To: to, Partitions: partitions, DryRun: true})
			if err != nil {
				return "", err
			}
			return fmt.Sprintf("the progress of %v in %s: it skips up to %s, and delivers all later ones again",
				q, human.Count(uint64(len(moves)), "partition"), describeSkipped(ctx, q, moves)), nil
		}
		return e.confirmThen(ctx, limited, yes || f.dryRun, loss, func(ctx context.Context) error {
			moves, err := q.Seek(ctx, client.QueueSeek{To: to, Partitions: partitions, DryRun: f.dryRun, Force: yes || asked})
			if code, _ := galgo.CodeOf(err); code == galgo.CodeConsumerGroupPartitionNotOwned {
				return withHint(err, "--yes forces it.")
			}
			if err != nil {
				return err
			}
			t := table{{"Partition", "From", "To"}}
			for _, m := range moves {
				t.add(m.Partition, m.From, m.To)
			}
			if f.dryRun {
				e.say("This is a dry run: nothing is changed. The seek would skip up to %s.", describeSkipped(ctx, q, moves))
			}
			return e.print(moves, t)
		})
	})
}

// describeSkipped gives upper bounds. It names delayed messages, because users think of those as later than any place.
func describeSkipped(ctx context.Context, q queueRef, moves []client.QueueMove) string {
	info, _ := q.Describe(ctx) // Without counts, any skipped message may be delayed.
	var skipped, delayed uint64
	for _, m := range moves {
		passed := m.To - min(m.From, m.To)
		if m.Partition < uint32(len(info.Partitions)) && info.Partitions[m.Partition].Counts != nil {
			delayed += min(passed, info.Partitions[m.Partition].Counts.Delayed)
		} else {
			delayed += passed
		}
		skipped += passed
	}
	text := human.Count(skipped, "unfinished message")
	if delayed > 0 {
		text += fmt.Sprintf(" (up to %s delayed)", human.Number(delayed))
	}
	return text
}
