package cli

import (
	"context"
	"time"

	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
)

// tailFormat is the line of tail, as --format would give it.
const tailFormat = `%D  %p/%o  %v\n`

// tailFlags are a spelling of those of consume.
type tailFlags struct {
	consume consumeFlags
	since   string
	last    uint32
	v1      bool
}

func tailCommand() *command {
	var f tailFlags
	return &command{
		use: "tail STREAM TOPIC", short: "Follow the messages of a topic, as consume --from end does",
		long: `Print the new messages of all partitions of a topic as they arrive, until it is
interrupted. It stores no offsets and joins no group. With --output json each
message is one line.

The messages that --since or --lines chooses come first, in the order of the
server's time, 100,000 at a time. Filters select among them.

` + filterHelp,
		example:  "  galgo tail shop.orders -n 10\n  galgo tail shop.orders --since 1h --grep error",
		args:     exactly(2),
		connects: true,
		flags: func(fs *flagSet) {
			fs.StringVar(&f.since, "since", "", "begin with the messages of that time or later; times as for consume")
			registerClock(fs, &f.consume.clock)
			fs.Uint32VarP(&f.last, "lines", "n", 0, "begin with the last N messages")
			acceptCommas(fs, "lines")
			fs.BoolVar(&f.consume.decode.raw, "raw", false, "do not decode by the cluster's schemas")
			f.consume.search.register(fs)
			registerV1Form(fs, &f.v1)
		},
		run: f.run,
	}
}

func (f *tailFlags) run(ctx context.Context, e *env, args []string) error {
	start, err := f.start()
	if err != nil {
		return err
	}
	newReading, err := f.consume.readingInto(e, f.printer(ctx, e))
	if err != nil {
		return err
	}
	return e.onTopic(ctx, args, func(limited context.Context, c *client.Client, topic client.TopicRef) error {
		r, cfg := newReading(c, "tail"), client.ReaderConfig{Topics: []string{topic.Name}, Start: client.End()}
		if start != client.End() {
			earlier := client.ReaderConfig{Topics: cfg.Topics, Start: start, End: client.End()}
			f.consume.noteTimes(limited, e, c, topic)
			r.begin = (&backlog{next: r, cfg: earlier, last: int(f.last)}).printBefore
		}
		return r.run(ctx, cfg)
	})
}

func (f *tailFlags) start() (client.Position, error) {
	switch {
	case f.since != "" && f.last > 0:
		return client.Position{}, usagef("--since and --lines exclude each other")
	case f.last > backlogMessagesMax:
		return client.Position{}, usagef("--lines %d: want %s at most; --since has no limit", f.last, human.Number(backlogMessagesMax))
	case f.since == "":
		return client.Last(uint64(f.last)), nil
	}
	µs, err := parseWhen("--since", f.since, time.Now())
	return f.consume.atTime(µs), err
}

// printer escapes also in a pipe, unlike that of consume.
func (f *tailFlags) printer(ctx context.Context, e *env) *recordPrinter {
	to := interruptibleOutput(ctx, e.program.Stdout)
	if e.globals.output == outputJSON || f.v1 {
		return newJSONPrinter(escape.JSON(to), formPrinted.orV1(f.v1))
	}
	p, _ := newTextPrinter(to, tailFormat) // The format is valid.
	p.escapes, p.namesTombstones = true, e.humanized()
	return p
}
