package cli

import (
	"context"
	"reflect"
	"strconv"
	"strings"
	"time"

	"galgo/client"
	"galgo/internal/api/position"
	"galgo/internal/cli/human"
)

// registerQueueOptions declares a flag for each setting. Those that are not given stay nil.
func registerQueueOptions(fs *flagSet, o *client.QueueOptions) {
	fs.Func("lease", "`time` after which the message of a silent worker returns (new queues: 30s)", func(s string) error {
		d, err := parseSpan("--lease", s)
		o.Lease = &d
		return err
	})
	count := func(name, usage string, to **uint32) {
		fs.Func(name, usage, func(s string) error {
			n, err := parseUint32("--"+name, human.WithoutCommas(s))
			*to = &n
			return err
		})
	}
	count("attempts", "`number` of deliveries after which a message is a dead letter; 0 for no limit (new queues: 5)", &o.Attempts)
	count("leased-max", "`number` of messages of a partition that may be leased at once (new queues: 65,536)", &o.LeasedMax)
	fs.Func("backoff", "`times` to wait after each failed attempt; the last one repeats (new queues: 1s,5s,30s,2m)", func(s string) error {
		o.Backoff = nil
		for step := range strings.SplitSeq(s, ",") {
			d, err := parseSpan("--backoff", step)
			if err != nil {
				return err
			}
			o.Backoff = append(o.Backoff, d)
		}
		return nil
	})
	flag := func(name, usage string, to **bool) {
		fs.BoolFunc(name, usage, func(s string) error {
			on, err := strconv.ParseBool(s)
			if *to = &on; err != nil {
				return usagef("--%s %q: want true or false, or no value", name, s)
			}
			return nil
		})
	}
	flag("uncommitted", "also deliver the messages of open and aborted transactions", &o.Uncommitted)
	flag("ordered", "run the messages of each key one after the other; only for a new queue", &o.Ordered)
	flag("dead-letter-stops-key", "in an ordered queue, let the later messages of a key wait for its dead letter", &o.DeadLetterStopsKey)
	fs.Func("dead-letter-age", "`time` after which a dead letter is discarded, never, or topic for its retention.ms (new queues: never)", func(s string) error {
		age, err := parseDeadLetterAge(s)
		o.DeadLetterAge = &age
		return err
	})
	fs.Func("dead-letter-topic", "`topic` to which dead letters move; \"\" keeps them in the queue", func(s string) error {
		o.DeadLetterTopic = &s
		return nil
	})
}

func parseDeadLetterAge(s string) (time.Duration, error) {
	switch strings.ToLower(strings.TrimSpace(s)) {
	case "topic", "-2":
		return client.AgeOfTopic, nil
	case "never", "none", "forever", "unlimited", "-1":
		return 0, nil
	}
	age, err := parseSpan("--dead-letter-age", s)
	if err == nil && age < time.Second { // 0 could mean at once, or never.
		err = usagef("--dead-letter-age %q: want 1s or more, never, or topic", s)
	}
	return age, err
}

func queueSettingsTable(q *client.QueueInfo) table {
	s, backoff := q.Settings, []string(nil)
	for _, ms := range s.BackoffMillis {
		backoff = append(backoff, (time.Duration(ms) * time.Millisecond).String())
	}
	attempts := numberCell(uint64(s.Attempts))
	if s.Attempts == 0 {
		attempts.human = "no limit"
	}
	t := table{
		{"Topic", "Queue", "Lease", "Attempts", "Backoff", "Leased Max", "Uncommitted", "Dead-Letter Topic"},
		{q.Topic, q.Name, time.Duration(s.LeaseMillis) * time.Millisecond, attempts, orElse(strings.Join(backoff, ","), "0s"),
			numberCell(uint64(s.LeasedMax)), s.Uncommitted, orElse(s.DeadLetterTopic, "-")},
	}
	addIf := func(set bool, title string, value any) {
		if set {
			t[0], t[1] = append(t[0], title), append(t[1], value)
		}
	}
	addIf(s.DeadLetterAgeMillis > 0, "Dead-Letter Age", time.Duration(s.DeadLetterAgeMillis)*time.Millisecond)
	addIf(s.Ordered, "Ordered", true)
	addIf(s.Ordered, "Dead Letter Stops Key", s.DeadLetterStopsKey)
	addIf(s.Paused, "Paused", true)
	return t
}

// printQueueSettings follows a change of some settings.
func printQueueSettings(e *env, q *client.QueueInfo, changed client.QueueOptions) error {
	if changed.Attempts != nil && *changed.Attempts == 1 {
		e.say("Warning: with one attempt, a message whose delivery is cut off becomes a dead letter without having run. Allow 2 unless a job must never run twice.")
	}
	warnOfCompaction(e, q)
	return e.print(q, queueSettingsTable(q))
}

func queueCreateCommand() *command {
	var o client.QueueOptions
	var from string
	return &command{
		use: "create TOPIC QUEUE", short: "Create a queue", args: exactly(2), connects: true,
		example: "  galgo queue create shop.orders mail --attempts 10 --backoff 1s,1m,1h\n  galgo queue create shop.orders audit --from end",
		flags: func(fs *flagSet) {
			fs.StringVar(&from, "from", "start", `start, end, or a time at which messages were stored, such as "1h ago"`)
			registerQueueOptions(fs, &o)
		},
		run: func(ctx context.Context, e *env, args []string) error {
			start, err := queuePlace("--from", from, position.ServerClock)
			if err != nil {
				return err
			}
			return onQueue(ctx, e, args[0], args[1], func(ctx context.Context, q queueRef) error {
				info, err := q.Create(ctx, start, o)
				if err != nil {
					return err
				}
				return printQueueSettings(e, &info, o)
			})
		},
	}
}

func queueUpdateCommand() *command {
	var o client.QueueOptions
	return &command{
		use: "update TOPIC QUEUE", short: "Change settings of a queue", args: exactly(2), connects: true,
		long:  "Change the given settings of a queue. Leases and delays that have begun keep their times.",
		flags: func(fs *flagSet) { registerQueueOptions(fs, &o) },
		run: func(ctx context.Context, e *env, args []string) error {
			if reflect.ValueOf(o).IsZero() {
				return usagef("nothing to change: give a setting, such as --attempts or --backoff")
			}
			return onQueue(ctx, e, args[0], args[1], func(ctx context.Context, q queueRef) error {
				info, err := q.Update(ctx, o)
				if err != nil {
					return err
				}
				return printQueueSettings(e, &info, o)
			})
		},
	}
}

func queuePauseCommand() *command {
	return queuePausing("pause", "Give workers no more messages; they finish those that they have", true, "Paused")
}

func queueResumeCommand() *command {
	return queuePausing("resume", "End the pause of a queue", false, "Resumed")
}

func queuePausing(name, short string, paused bool, done string) *command {
	return &command{
		use: name + " TOPIC QUEUE", short: short, args: exactly(2), connects: true,
		run: func(ctx context.Context, e *env, args []string) error {
			return onQueue(ctx, e, args[0], args[1], func(ctx context.Context, q queueRef) error {
				info, err := q.Update(ctx, client.QueueOptions{Paused: &paused})
				if err != nil {
					return err
				}
				e.say("%s %v.", done, q)
				return printIfJSON(e, info)
			})
		},
	}
}
