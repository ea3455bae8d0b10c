package cli

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/api/position"
	"galgo/internal/cli/human"
)

type seekFlags struct {
	to                    string
	first, end            bool
	offset, timestamp, by string
	partitions, topics    []string
	clock                 position.Clock
	allTopics, dryRun     bool
	newTopics             bool
}

func groupSeekCommand() *command {
	var f seekFlags
	return &command{
		use: "seek [STREAM TOPIC] GROUP", short: "Reset the offsets of a consumer group",
		long: `Reset the offsets of a consumer group, in all partitions or in those of --partition.
Give the target with exactly one of --to, --first, --end, --offset, --timestamp and
--by. A target outside a partition is clamped to its first message or its end.
Prints the old and new offsets, and how many messages are redelivered or skipped.
GROUP alone is enough for a Kafka group, and for a name that only one topic has.
Otherwise add --topic or --all-topics, because the groups may belong to different
applications. All topics are checked before any is changed. With --to, GROUP may also
come before STREAM and TOPIC. A group that does not exist yet is created, if its
topics are given with --topic.

The group must have no members, as they would keep their positions. The command
joins the group briefly. A group that is reset to offset 0 has no stored offset,
like a new group.`,
		example:  "  galgo group seek orders events workers --to start --dry-run\n  galgo group seek workers --to \"1h ago\"\n  galgo group seek orders events workers --by -100 --partition 0",
		args:     between(1, 3),
		connects: true,
		flags: func(fs *flagSet) {
			fs.StringVar(&f.to, "to", "", `start, end, an offset (17), a time (yesterday, "1h ago", -1h), or messages from here (-100, +100)`)
			fs.BoolVar(&f.first, "first", false, "to the oldest retained message")
			fs.BoolVar(&f.end, "end", false, "to the end, after the last message")
			fs.StringVar(&f.offset, "offset", "", "to this offset, which is read next")
			fs.StringVar(&f.timestamp, "timestamp", "", "to the first message of that time or later; times as for consume")
			registerClock(fs, &f.clock)
			fs.StringVar(&f.by, "by", "", "by this many messages: -100 is back, 100 is forward")
			fs.StringSliceVar(&f.partitions, "partition", nil, "only in this partition (repeat)")
			fs.StringSliceVar(&f.topics, "topic", nil, "with GROUP alone: only in this topic, as STREAM.TOPIC (repeat)")
			fs.BoolVar(&f.allTopics, "all-topics", false, "with GROUP alone: in every topic that has a group of this name")
			fs.BoolVar(&f.newTopics, "allow-new-topics", false, "add the topics that an existing group has not read yet")
			fs.BoolVar(&f.dryRun, "dry-run", false, "print what would be done, and do nothing")
		},
		run: func(ctx context.Context, e *env, args []string) error { return groupSeek(ctx, e, &f, args) },
	}
}

// seekTo sets the targets of the steps in one topic, which have their partitions and their current offsets.
type seekTo func(_ context.Context, topic partitionRef, steps []seekStep) error

func seekEach(target func(context.Context, *seekStep) (galgo.PollingStrategy, error)) seekTo {
	return func(ctx context.Context, topic partitionRef, steps []seekStep) error {
		starts, err := askEach(ctx, pointersTo(steps), func(ctx context.Context, s *seekStep) (client.PollStart, error) {
			from, err := target(ctx, s)
			return client.PollStart{Partition: s.Partition, From: from}, err
		})
		if err != nil {
			return err
		}
		found, err := topic.locateAll(ctx, starts)
		for i, to := range found {
			steps[i].To = to.Offset
		}
		return err
	}
}

func seekToTime(µs uint64, clock position.Clock) seekTo {
	return func(ctx context.Context, topic partitionRef, steps []seekStep) error {
		var ids []uint32
		for _, s := range steps {
			ids = append(ids, s.Partition)
		}
		stored, err := topic.locateAll(ctx, startsAt(ids, galgo.FromTimestamp(µs)))
		if err != nil {
			return err
		}
		for i := range steps {
			steps[i].To = stored[i].Offset
		}
		own, err := topic.searchOwnTimes(ctx, ids, µs, clock)
		for i, found := range own {
			s := &steps[i]
			if min(found.Offset, stored[i].End) != s.To {
				s.To, s.Other = found.Offset, &stored[i].Offset
			}
		}
		return err
	}
}

func (f *seekFlags) target() (seekTo, error) {
	var given []seekTo
	at := func(to galgo.PollingStrategy) {
		given = append(given, seekEach(func(context.Context, *seekStep) (galgo.PollingStrategy, error) { return to, nil }))
	}
	if f.to != "" {
		meant, err := parseSeekTo(f.to)
		if err != nil {
			return nil, err
		}
		meant.clock = f.clock
		to, err := meant.target()
		if err != nil {
			return nil, err
		}
		given = append(given, to)
	}
	if f.first {
		at(galgo.FromFirst())
	}
	if f.end {
		at(galgo.FromLast())
	}
	if f.offset != "" {
		offset, err := parseUint64("--offset", f.offset)
		if err != nil {
			return nil, err
		}
		at(galgo.FromOffset(offset))
	}
	if f.timestamp != "" {
		µs, err := parseWhen("--timestamp", f.timestamp, time.Now())
		if err != nil {
			return nil, err
		}
		given = append(given, seekToTime(µs, f.clock))
	}
	if f.by != "" {
		n, err := strconv.ParseInt(human.WithoutCommas(f.by), 10, 64)
		if err != nil {
			return nil, usagef("--by %q: want a number of messages, such as -100 or 100", f.by)
		}
		given = append(given, seekEach(func(ctx context.Context, s *seekStep) (galgo.PollingStrategy, error) {
			return s.at.skip(ctx, s.From, n)
		}))
	}
	if len(given) != 1 {
		return nil, usagef("want exactly one of --to, --first, --end, --offset, --timestamp and --by")
	}
	return given[0], nil
}

// seekStep is what a seek does in a partition.
type seekStep struct {
	Topic     string  `json:"topic,omitempty"` // only if there are several
	Partition uint32  `json:"partition_id"`
	From      uint64  `json:"from_offset"`
	To        uint64  `json:"to_offset"`
	Again     uint64  `json:"messages_again"`
	Passed    uint64  `json:"messages_passed_over"`
	AtMost    bool    `json:"at_most,omitempty"`
	Other     *uint64 `json:"other_clock_offset,omitempty"` // by the server's clock, if that differs

	at    partitionRef
	group galgo.Identifier
}

// place names the partition of a step.
func (s *seekStep) place() string {
	return strings.TrimSpace(fmt.Sprint(s.Topic, " partition ", s.Partition))
}

// topicWithPartitions is how Kafka's script takes partitions, as in orders:0,1.
var topicWithPartitions = regexp.MustCompile(`^([^:,]+):([\d,]+)$`)

func groupSeek(ctx context.Context, e *env, f *seekFlags, args []string) error {
	target, err := f.target()
	if err != nil {
		return err
	}
	if f.partitions != nil && len(f.partitions) == 0 || f.topics != nil && len(f.topics) == 0 { // as from an unset variable
		return usagef("--partition or --topic is empty; leave it out for all")
	}
	if m := topicWithPartitions.FindStringSubmatch(strings.Join(f.topics, ",")); m != nil && f.partitions == nil {
		f.topics, f.partitions = m[1:2], strings.Split(m[2], ",")
	}
	var only []uint32
	for _, s := range f.partitions {
		p, err := parseUint32("--partition", s)
		if err != nil {
			return err
		}
		only = append(only, p)
	}
	switch some := len(f.topics) > 0; {
	case some && f.allTopics:
		return usagef("give --topic or --all-topics, not both")
	case len(args) > 1 && (some || f.allTopics):
		return usagef("--topic and --all-topics need GROUP alone")
	}
	if len(args) == 2 {
		if !strings.Contains(args[0], ".") {
			return withHint(usagef("2 arguments: want STREAM TOPIC GROUP, STREAM.TOPIC GROUP, or GROUP alone"),
				"For the topic "+shellWords(args[0])+", write "+inTwoWords(args[0])+" "+shellWords(args[1])+".")
		}
		if args, err = splitGroupArguments(ctx, e, args); err != nil {
			return err
		}
	}
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		seek := func(parts []groupPart) error {
			do := func() error { return seekAll(ctx, e, c, parts, only, target, f.dryRun) }
			if !f.dryRun {
				return whileIdle(ctx, c, parts, do)
			}
			if members, err := mostMembers(ctx, c, parts); err != nil {
				return err
			} else if members > 0 {
				e.say("The group has members (%d): stop them before you seek.", members)
			}
			e.say("Nothing is changed; this is the plan.")
			return do()
		}
		parts, err := e.seekParts(ctx, c, f, args)
		code, _ := galgo.CodeOf(err)
		group := args[len(args)-1]
		switch {
		case err == nil:
			return seek(parts)
		case code != galgo.CodeConsumerGroupIDNotFound && code != galgo.CodeConsumerGroupNameNotFound:
			return err
		case len(f.topics) == 0:
			return withHint(err, "For a group that has not started yet, write galgo group seek GROUP --topic STREAM.TOPIC.")
		}
		return seekNewGroup(ctx, e, c, f, group, only, seek)
	})
}

// mostMembers returns the number of members in the part that has the most.
func mostMembers(ctx context.Context, c *client.Client, parts []groupPart) (int, error) {
	members, err := askEach(ctx, parts, func(ctx context.Context, p groupPart) (int, error) {
		if p.group == noGroup {
			return 0, nil
		}
		d, err := c.ConsumerGroup(ctx, p.stream, p.topic, p.group)
		return len(d.Members), err
	})
	if err != nil {
		return 0, err
	}
	return slices.Max(append(members, 0)), nil
}

// groupPart is a consumer group in one topic.
type groupPart struct {
	stream, topic, group galgo.Identifier
	topicName            string // empty if the command line has named the topic
	unusedCopy           bool
}

// seekAll plans the steps in all topics before it makes the first.
func seekAll(ctx context.Context, e *env, c *client.Client, parts []groupPart, only []uint32, target seekTo, dryRun bool) error {
	plans, err := askEach(ctx, parts, func(ctx context.Context, p groupPart) ([]seekStep, error) {
		return planSeek(ctx, partitionRef{client: c, stream: p.stream, topic: p.topic}, p.group, only, target)
	})
	if err != nil {
		return err
	}
	all := []seekStep{}
	for i, steps := range plans {
		for _, s := range steps {
			if len(parts) > 1 {
				s.Topic = parts[i].topicName
			}
			all = append(all, s)
		}
	}
	if !dryRun {
		err = commitSteps(ctx, all)
	}
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(all, func(s seekStep) bool { return s.Other != nil }); i >= 0 {
		e.say("The messages' own times differ from when they were stored: --clock server gives offset %d in %s, instead of %d.", *all[i].Other, all[i].place(), all[i].To)
	}
	return e.print(all, seekTable(all))
}

// commitSteps names the partitions that it has moved if it fails, because a relative seek must not be repeated in those.
func commitSteps(ctx context.Context, steps []seekStep) error {
	moved, err := changeEach(ctx, pointersTo(steps), func(ctx context.Context, s *seekStep) error {
		err := s.do(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", s.place(), err)
		}
		return nil
	})
	if err == nil || len(moved.done)+len(moved.uncertain) == 0 {
		return err
	}
	return fmt.Errorf("%w\nmoved: %s; perhaps moved: %s; any others are unchanged", err, placesOf(moved.done), placesOf(moved.uncertain))
}

// placesOf names the partitions of some steps, and gives adjacent ones as a range.
func placesOf(steps []*seekStep) string {
	var places []string
	for len(steps) > 0 {
		first, n := steps[0], 1
		for n < len(steps) && steps[n].Topic == first.Topic && steps[n].Partition == first.Partition+uint32(n) {
			n++
		}
		place := first.place()
		if n > 1 {
			place += fmt.Sprint(" to ", steps[n-1].Partition)
		}
		places, steps = append(places, place), steps[n:]
	}
	return cmp.Or(strings.Join(places, ", "), "none")
}

// planSeek computes the seek for each partition of a topic, or for those in only.
func planSeek(ctx context.Context, p partitionRef, group galgo.Identifier, only []uint32, target seekTo) ([]seekStep, error) {
	d, err := completeTopic(ctx, p.client, p.stream, p.topic)
	if isDenied(err) && group != noGroup { // The owner of a group need not see its topic.
		var g client.GroupDetails
		g, err = p.client.ConsumerGroup(ctx, p.stream, p.topic, group)
		d.PartitionsCount = g.PartitionsCount
		for id := range g.PartitionsCount {
			d.Partitions = append(d.Partitions, client.Partition{ID: id})
		}
	}
	if err != nil {
		return nil, err
	}
	var all []uint32
	for _, partition := range d.Partitions {
		all = append(all, partition.ID)
	}
	for _, p.partition = range only {
		if !slices.Contains(all, p.partition) {
			return nil, p.noPartition(d.PartitionsCount)
		}
	}
	all = slices.DeleteFunc(all, func(id uint32) bool { return len(only) > 0 && !slices.Contains(only, id) })
	steps, err := stepsFromOffsets(ctx, p, group, all)
	if err != nil {
		return nil, err
	}
	if err := target(ctx, p, steps); err != nil {
		return nil, err
	}
	var ranges []client.OffsetRange
	for _, s := range steps {
		ranges = append(ranges, client.OffsetRange{Partition: s.Partition, From: min(s.From, s.To), To: max(s.From, s.To)})
	}
	counts, err := p.count(ctx, ranges...)
	for i, n := range counts {
		if s := &steps[i]; s.To < s.From {
			s.Again, s.AtMost = n.Messages, n.AtMost
		} else {
			s.Passed, s.AtMost = n.Messages, n.AtMost
		}
	}
	return steps, err
}

// stepsFromOffsets returns a step for each partition, from the first message that the group has not read there.
func stepsFromOffsets(ctx context.Context, topic partitionRef, group galgo.Identifier, ids []uint32) (_ []seekStep, err error) {
	var found []position.Spot
	if group == noGroup {
		found, err = topic.locateAll(ctx, startsAt(ids, galgo.FromFirst()))
	} else {
		found, err = topic.nextAll(ctx, galgo.Consumer{Kind: galgo.ConsumerGroup, ID: group}, ids)
	}
	steps := make([]seekStep, len(found))
	for i, from := range found {
		steps[i] = seekStep{Partition: ids[i], From: from.Offset, at: topic.withPartition(ids[i]), group: group}
	}
	return steps, err
}

// do commits the new position of the group.
func (s *seekStep) do(ctx context.Context) error {
	consumer := galgo.Consumer{Kind: galgo.ConsumerGroup, ID: s.group}
	if offset, store := position.Before(s.To); store {
		return s.at.client.StoreOffset(ctx, consumer, s.at.stream, s.at.topic, s.Partition, offset)
	}
	// Delete even if no offset is stored: for Kafka clients the deletion commits offset 0, and
	// without a committed offset they may start at the end.
	err := s.at.client.DeleteOffset(ctx, consumer, s.at.stream, s.at.topic, s.Partition)
	if code, _ := galgo.CodeOf(err); code == galgo.CodeConsumerOffsetNotFound {
		return nil
	}
	return err
}

func seekTable(steps []seekStep) table {
	t := table{{"Partition", "From", "To", "Messages"}}
	for _, s := range steps {
		what := any("-")
		switch {
		case s.Again > 0:
			what = dualCell{fmt.Sprint(s.Again, " come again"), qualifier(s.AtMost, false) + human.Number(s.Again) + " come again"}
		case s.Passed > 0:
			what = dualCell{fmt.Sprint(s.Passed, " are passed over"), qualifier(s.AtMost, false) + human.Number(s.Passed) + " are passed over"}
		}
		t.add(s.Partition, s.From, s.To, what)
	}
	if len(steps) > 0 && steps[0].Topic != "" {
		t[0] = slices.Insert(t[0], 0, "Topic")
		for i, s := range steps {
			t[i+1] = slices.Insert(t[i+1], 0, any(s.Topic))
		}
	}
	return t
}
