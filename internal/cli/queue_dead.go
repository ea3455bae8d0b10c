package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/api/adminapi"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
	"galgo/internal/message/messageline"
	"galgo/internal/message/payload"
)

// deadValueMax is how many characters of a key, a header or a value the text form shows.
const deadValueMax = 500

type deadFlags struct {
	count  uint64
	decode decodeFlags
}

func queueDeadCommand() *command {
	var f deadFlags
	return &command{
		use: "dead TOPIC QUEUE", aliases: []string{"dead-letters"}, short: "Print the dead letters of a queue, with their reasons", args: exactly(2), connects: true,
		long: "Print the dead letters of a queue, each under its PARTITION:OFFSET. Long values are\ncut. --output json prints each whole, on a line.",
		flags: func(fs *flagSet) {
			fs.Uint64VarP(&f.count, "count", "n", 0, "stop after printing this many")
			acceptCommas(fs, "count")
			f.decode.register(fs)
		},
		run: func(ctx context.Context, e *env, args []string) error {
			values, err := f.decode.decoder(e)
			if err != nil {
				return err
			}
			return onQueue(ctx, e, args[0], args[1], func(_ context.Context, q queueRef) error {
				values.useCluster(q.client)
				return printDeadLetters(ctx, e, q, values, cmp.Or(f.count, math.MaxUint64)) // without a deadline, because stdout may be slow
			})
		},
	}
}

func printDeadLetters(ctx context.Context, e *env, q queueRef, values *valueDecoder, most uint64) error {
	var unavailable []uint32
	printed := uint64(0)
	for next := new(client.PartitionOffset); next != nil && printed < most; {
		page, err := q.DeadLetters(ctx, client.DeadLetterQuery{From: *next, Limit: int(min(most-printed, adminapi.PageMax))})
		if err != nil {
			return err
		}
		for _, d := range page.DeadLetters {
			decoded, err := values.decode(ctx, &d.Record)
			if err == nil && e.globals.output == outputJSON {
				_, err = escape.JSON(e.program.Stdout).Write(deadLetterLine(&d, &decoded))
			} else if err == nil {
				_, err = fmt.Fprint(e.program.Stdout, deadLetterText(&d, &decoded))
			}
			if err != nil {
				return err
			}
		}
		next, unavailable, printed = page.Next, append(unavailable, page.Unavailable...), printed+uint64(len(page.DeadLetters))
	}
	if len(unavailable) > 0 {
		return fmt.Errorf("the list lacks the partitions %v, which do not respond; see galgo cluster status", unavailable)
	}
	if printed == 0 {
		e.say("There are no dead letters in %v.", q)
	}
	return nil
}

// deadLetterLine has the members of a message, and those of client.Death.
func deadLetterLine(d *client.DeadLetter, decoded *payload.Record) []byte {
	var line messageline.Writer
	if d.Unreadable == "" {
		line.Record(&d.Record, messageline.Style{})
		line.AddDecoded(decoded, messageline.Style{})
	} else {
		line.Buf = fmt.Appendf(nil, `{"partition":%d,"offset":%d}`, d.Partition, d.Offset)
	}
	death, _ := json.Marshal(d.Death) // It was decoded from JSON.
	return fmt.Appendf(line.Buf[:len(line.Buf)-1], ",%s\n", death[1:])
}

func deadLetterText(d *client.DeadLetter, decoded *payload.Record) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d:%d  %s after %s, at %s\n", d.Partition, d.Offset,
		escape.Text(strings.ReplaceAll(d.Cause, "_", " ")), human.Count(uint64(d.Attempts), "attempt"), human.DateOfTime(d.DiedAt))
	field := func(name, text string, shown bool) {
		if cut := fmt.Sprintf("%.*s", deadValueMax, text); cut != text {
			text = cut + "…"
		}
		if shown {
			fmt.Fprintf(&b, "  %-7s %s\n", name, escape.Text(text))
		}
	}
	r := decodedRecord(d.Record, decoded)
	field("reason", d.Reason, d.Reason != "")
	field("note", "the dead-letter topic has a copy", d.Exported)
	field("note", d.Unreadable, d.Unreadable != "")
	field("note", "a tombstone", r.Tombstone)
	field("key", string(r.Key), r.Key != nil)
	for _, h := range r.Headers {
		field("header", h.Name+"="+string(h.Value), true)
	}
	field("value", string(r.Value), !r.Tombstone && d.Unreadable == "")
	return b.String()
}

// decodedRecord returns a record with JSON in place of what has been decoded.
func decodedRecord(r galgo.Record, decoded *payload.Record) *galgo.Record {
	if decoded.Key.JSON != nil {
		r.Key = decoded.Key.JSON
	}
	if decoded.Value.JSON != nil {
		r.Value = decoded.Value.JSON
	}
	return &r
}

// deadChoice is the dead letters that retry or discard acts on.
type deadChoice struct {
	all    bool
	places []client.PartitionOffset
}

func (c *deadChoice) register(fs *flagSet) {
	fs.BoolVar(&c.all, "all", false, "all dead letters of the queue")
}

func (c *deadChoice) parse(args []string) error {
	if c.all == (len(args) > 0) {
		return usagef("give either --all, or dead letters as PARTITION:OFFSET; galgo queue dead shows them")
	}
	for _, arg := range args {
		before, after, _ := strings.Cut(strings.TrimSpace(arg), ":")
		partition, badPartition := strconv.ParseUint(before, 10, 32)
		offset, badOffset := strconv.ParseUint(after, 10, 64)
		if badPartition != nil || badOffset != nil {
			return usagef("dead letter %q: want PARTITION:OFFSET, such as 0:17", arg)
		}
		c.places = append(c.places, client.PartitionOffset{Partition: uint32(partition), Offset: offset})
	}
	return nil
}

// apply calls one of two methods of a queue, and reports what was done.
func (c *deadChoice) apply(ctx context.Context, e *env, done string,
	toAll func(context.Context) (client.DeadLetterResult, error), toSome func(context.Context, ...client.PartitionOffset) (client.DeadLetterResult, error),
) (err error) {
	var result client.DeadLetterResult
	if c.all {
		result, err = toAll(ctx)
	} else {
		result, err = toSome(ctx, c.places...)
	}
	if err == nil || result.Count > 0 {
		e.say("%s %s.", done, human.Count(result.Count, "dead letter"))
		err = cmp.Or(err, printIfJSON(e, result))
	}
	if err != nil || len(result.NotDead) == 0 {
		return err
	}
	var others []string
	for _, p := range result.NotDead {
		others = append(others, fmt.Sprintf("%d:%d", p.Partition, p.Offset))
	}
	return galgo.Errorf(galgo.CodeResourceNotFound, "the queue has no dead letter at %s", strings.Join(others, ", "))
}

func queueRetryCommand() *command {
	var choice deadChoice
	return &command{
		use: "retry TOPIC QUEUE [PARTITION:OFFSET...]", short: "Make dead letters ready again", args: atLeast(2), connects: true, flags: choice.register,
		long:    "Make dead letters ready again, with all their attempts. No other reader of the topic\ngets them again.",
		example: "  galgo queue retry shop.orders mail 0:17 2:5\n  galgo queue retry shop.orders mail --all",
		run: func(ctx context.Context, e *env, args []string) error {
			if err := cmp.Or(e.globals.refuseNumberAsPassword("PARTITION:OFFSET"), choice.parse(args[2:])); err != nil {
				return err
			}
			return onQueue(ctx, e, args[0], args[1], func(ctx context.Context, q queueRef) error {
				return choice.apply(ctx, e, "Retrying", q.RetryAll, q.Retry)
			})
		},
	}
}

func queueDiscardCommand() *command {
	var choice deadChoice
	return withFlags(destructive(&command{
		use: "discard TOPIC QUEUE [PARTITION:OFFSET...]", short: "Give up dead letters; their messages stay in the topic", args: atLeast(2),
	}, func(ctx context.Context, e *env, yes bool, args []string) error {
		if err := cmp.Or(e.globals.refuseNumberAsPassword("PARTITION:OFFSET"), choice.parse(args[2:])); err != nil {
			return err
		}
		return onQueue(ctx, e, args[0], args[1], func(limited context.Context, q queueRef) error {
			loss := func(ctx context.Context) (string, error) {
				n, err := queueCounts(ctx, q)
				return fmt.Sprintf("%s of %v", human.Count(n.Dead, "dead letter"), q), err
			}
			return e.confirmThen(ctx, limited, yes || !choice.all, loss, func(ctx context.Context) error {
				return choice.apply(ctx, e, "Discarded", q.DiscardAll, q.Discard)
			})
		})
	}), choice.register)
}
