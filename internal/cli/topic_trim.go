package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/api/position"
	"galgo/internal/cli/human"
	"galgo/internal/message/input"
)

type trimFlags struct {
	offset, timestamp, file string
	partitions              []string
	clock                   position.Clock
	dryRun                  bool
}

func topicTrimCommand() *command {
	var f trimFlags
	return withFlags(destructive(&command{
		use: "trim [TOPIC]", aliases: []string{"trim-prefix"}, short: "Delete the messages before an offset or a time", args: between(0, 1),
		long: `Delete the messages before an offset or a time, read or not, in all partitions or
in those of --partition. The others keep their offsets. If a partition ends before
the offset, nothing is deleted. It needs the permission to delete the topic.`,
		example: "  galgo topic trim shop.orders --offset 120 --partition 1\n  galgo topic trim shop.orders --timestamp \"7 days ago\" --dry-run",
	}, f.run), func(fs *flagSet) {
		fs.StringVar(&f.offset, "offset", "", "first offset to keep, or end")
		fs.StringVar(&f.timestamp, "timestamp", "", "keep from the first message of that time or later; times as for consume")
		fs.StringVar(&f.file, "from-file", "", "file with TOPIC PARTITION OFFSET on each line, instead of TOPIC")
		fs.StringSliceVar(&f.partitions, "partition", nil, "only these partitions, separated by commas")
		registerClock(fs, &f.clock)
		fs.BoolVar(&f.dryRun, "dry-run", false, "print what would be done, and do nothing")
		aliasFlags(fs, map[string]string{"partitions": "partition", "no-confirm": "yes"})
	})
}

// trimTarget is where partitions of a topic are to begin.
type trimTarget struct {
	topic      string
	partitions []uint32 // nil for all
	to         galgo.PollingStrategy
}

// trimStep is what a trim does in a partition.
type trimStep struct {
	Topic     string  `json:"topic"`
	Partition uint32  `json:"partition_id"`
	First     int64   `json:"first_offset"`
	Deleted   *uint64 `json:"messages_deleted"` // nil if the user may not count them
	AtMost    bool    `json:"at_most,omitempty"`

	ref client.TopicRef
}

func (f *trimFlags) run(ctx context.Context, e *env, yes bool, args []string) error {
	targets, err := f.targets(args)
	if err != nil {
		return err
	}
	return e.with(ctx, func(limited context.Context, c *client.Client) error {
		steps, err := planTrim(limited, e, c, targets, f.clock)
		if err != nil {
			return fmt.Errorf("nothing is deleted: %w", err)
		}
		var shown []uint64 // nil without a prompt
		loss := func(ctx context.Context) (_ string, err error) {
			shown, err = newestTrimmed(ctx, c, steps)
			queueLosses{e, c}.inTrim(ctx, steps)
			return describeTrim(steps), err
		}
		return e.confirmThen(ctx, limited, yes || f.dryRun, loss, func(ctx context.Context) error {
			if shown != nil {
				if now, err := newestTrimmed(ctx, c, steps); err != nil || !slices.Equal(now, shown) {
					return cmp.Or(err, errors.New("nothing is deleted: the messages at these offsets have changed meanwhile, as by a purge; run the command again"))
				}
			}
			if !f.dryRun {
				trimmed, err := changeEach(ctx, pointersTo(steps), func(ctx context.Context, s *trimStep) error { return s.do(ctx, c) })
				if err != nil {
					return fmt.Errorf("%s; %w", trimmed.count(len(steps), "partitions are trimmed"), err)
				}
			}
			t := table{{"Topic", "Partition", "First Offset", "Messages Deleted"}}
			for _, s := range steps {
				t.add(s.Topic, s.Partition, s.First, lagCell(client.Backlog{Lag: s.Deleted, AtMost: s.AtMost}))
			}
			if f.dryRun {
				e.say("Nothing is deleted; this is the plan.")
			}
			return e.print(steps, t)
		})
	})
}

func (s *trimStep) do(ctx context.Context, c *client.Client) error {
	first, err := c.Admin().Trim(ctx, s.ref, s.Partition, s.First)
	if err != nil {
		return fmt.Errorf("partition %d of %s: %w", s.Partition, s.Topic, err)
	}
	s.First = int64(first)
	return nil
}

// newestTrimmed returns for each step when the message before its offset was stored, or 0. After a purge, offsets name other messages.
func newestTrimmed(ctx context.Context, c *client.Client, steps []trimStep) ([]uint64, error) {
	return askEach(ctx, steps, func(ctx context.Context, s trimStep) (uint64, error) {
		if s.First <= 0 {
			return 0, nil
		}
		at, err := partitionRef{c, galgo.NamedID(s.ref.Stream), galgo.NamedID(s.ref.Topic), s.Partition}.find(ctx, galgo.FromOffset(uint64(s.First-1)))
		if isDenied(err) {
			return 0, nil
		}
		return at.Time, err
	})
}

func describeTrim(steps []trimStep) string {
	var b strings.Builder
	for _, s := range steps {
		what := "all messages"
		if s.Deleted != nil {
			what = qualifier(s.AtMost, false) + human.Count(*s.Deleted, "message")
		}
		if fmt.Fprintf(&b, "\n  %s, partition %d: %s", s.Topic, s.Partition, what); s.First != client.TrimAll {
			fmt.Fprintf(&b, " before offset %d", s.First)
		}
	}
	return "these messages, read or not:" + b.String()
}

func (f *trimFlags) targets(args []string) ([]trimTarget, error) {
	switch {
	case f.file != "" && len(args)+len(f.partitions)+len(f.offset)+len(f.timestamp) == 0:
		return readTrimTargets(f.file)
	case f.file != "" || len(args) == 0 || (f.offset == "") == (f.timestamp == ""):
		return nil, usagef("want TOPIC with one of --offset and --timestamp, or --from-file alone")
	case f.partitions != nil && len(f.partitions) == 0: // An unset variable must not select all.
		return nil, usagef("--partition is empty; leave it out for all partitions")
	}
	t, err := parseTrimTarget(args[0], f.partitions, f.offset, f.timestamp)
	return []trimTarget{t}, err
}

func parseTrimTarget(topic string, partitions []string, offset, timestamp string) (trimTarget, error) {
	t := trimTarget{topic: topic, to: galgo.FromLast()}
	for _, text := range partitions {
		p, err := parseUint32("--partition", strings.TrimSpace(text))
		if err != nil {
			return t, err
		}
		t.partitions = append(t.partitions, p)
	}
	if at, isTime := strings.CutPrefix(offset, "@"); isTime { // as in rpk
		timestamp = inUTC(at)
	}
	switch n, err := strconv.ParseUint(human.WithoutCommas(offset), 10, 63); {
	case timestamp != "":
		µs, err := parseWhen("--timestamp", timestamp, time.Now())
		t.to = galgo.FromTimestamp(µs)
		return t, err
	case err == nil:
		t.to = galgo.FromOffset(n)
	case offset != "end":
		return t, usagef("offset %q: want a number such as 120, or end; --timestamp takes a time", offset)
	}
	return t, nil
}

func readTrimTargets(name string) (all []trimTarget, _ error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	for lines := input.NewLines(f, input.Options{Name: name, RecordMax: messageMax}); ; {
		line, err := lines.Next()
		switch words := strings.Fields(string(line)); {
		case err == io.EOF:
			return all, nil
		case err != nil:
			return nil, err
		case len(words) == 3:
			t, err := parseTrimTarget(words[0], words[1:2], words[2], "")
			if err != nil {
				return nil, fmt.Errorf("%s, line %d: %w", name, lines.Line(), err)
			}
			all = append(all, t)
		case len(words) > 0:
			return nil, usagef("%s, line %d: want TOPIC PARTITION OFFSET, such as shop.orders 0 120", name, lines.Line())
		}
	}
}

func planTrim(ctx context.Context, e *env, c *client.Client, targets []trimTarget, clock position.Clock) ([]trimStep, error) {
	names, refOf := make([]string, len(targets)), map[string]client.TopicRef{}
	for i, t := range targets {
		names[i] = t.topic
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	refs, err := useTopics(ctx, e, c, names)
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		refOf[name] = refs[i]
	}
	plans, err := askEach(ctx, targets, func(ctx context.Context, t trimTarget) ([]trimStep, error) {
		return t.plan(ctx, c, refOf[t.topic], clock)
	})
	return append([]trimStep{}, slices.Concat(plans...)...), err
}

func (t trimTarget) plan(ctx context.Context, c *client.Client, ref client.TopicRef, clock position.Clock) (steps []trimStep, _ error) {
	if t.partitions != nil && slices.Max(t.partitions) >= ref.Partitions {
		return nil, errNoPartition(ref, slices.Max(t.partitions))
	}
	topic, ids := partitionRef{client: c, stream: galgo.NamedID(ref.Stream), topic: galgo.NamedID(ref.Topic)}, []uint32(nil)
	for id := range ref.Partitions {
		if t.partitions == nil || slices.Contains(t.partitions, id) {
			ids = append(ids, id)
		}
	}
	for _, id := range ids {
		s := trimStep{Topic: ref.Name, Partition: id, First: client.TrimAll, ref: ref}
		if t.to.Kind == galgo.PollFromOffset {
			s.First = int64(t.to.Value)
		}
		steps = append(steps, s)
	}
	// A user may be allowed to delete what it may not read.
	found, err := t.locate(ctx, topic, ids, clock)
	if err == nil {
		err = fixOffsets(ctx, topic, steps, found)
	}
	if err != nil && (!isDenied(err) || t.to.Kind == galgo.PollFromTimestamp) {
		return nil, err
	}
	return steps, nil
}

func (t trimTarget) locate(ctx context.Context, topic partitionRef, ids []uint32, clock position.Clock) ([]position.Spot, error) {
	starts := startsAt(ids, t.to)
	if t.to.Kind == galgo.PollFromTimestamp {
		own, err := topic.searchOwnTimes(ctx, ids, t.to.Value, clock)
		if err != nil {
			return nil, err
		}
		for i, found := range own {
			starts[i].From = galgo.FromOffset(found.Offset)
		}
	}
	return topic.locateAll(ctx, starts)
}

// fixOffsets gives each step an offset, so that messages which arrive during the confirmation stay, and counts what it deletes.
func fixOffsets(ctx context.Context, topic partitionRef, steps []trimStep, found []position.Spot) error {
	for i, at := range found {
		s := &steps[i]
		switch {
		case s.First > int64(at.End):
			return fmt.Errorf("partition %d of %s ends at offset %d, before %d; choose others with --partition, or give --offset end", s.Partition, s.Topic, at.End, s.First)
		case s.First == client.TrimAll:
			s.First = int64(at.Offset)
		}
	}
	// A request for each partition, because the server limits the time of one, and then gives only a bound.
	return checkEach(ctx, pointersTo(steps), func(ctx context.Context, s *trimStep) error {
		counts, err := topic.count(ctx, client.OffsetRange{Partition: s.Partition, To: uint64(s.First)})
		if err == nil {
			s.Deleted, s.AtMost = &counts[0].Messages, counts[0].AtMost
		}
		return err
	})
}
