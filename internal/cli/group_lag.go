package cli

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/api/position"
	"galgo/internal/api/topicname"
	"galgo/internal/api/when"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
)

func groupLagCommand() *command {
	over, name := int64(-1), ""
	return &command{
		use: "lag [STREAM [TOPIC [GROUP]]]", short: "Show the lag of consumer groups",
		long: `Show the lag of all consumer groups, of those of a stream or topic, or of one group.
For each partition it prints the number of unread messages and the age of the oldest.
Without a stored offset all messages are unread; messages that retention has deleted
do not count. Where a group of Kafka clients has no commit, all messages count
while a member has the partition. Otherwise the lag there is unknown and left out,
but --over takes all messages there as unread.

A single name is a group with all its topics, and --over then applies to their total.
If there is no such group, it is a topic or a stream. It is refused if a stream shares
it with either: write --group NAME, STREAM TOPIC, or 'STREAM.*'.

A topic that is being restored is left out. One that was restored under another name
counts for --over only once the group has been used there.`,
		example:  "  galgo group lag workers\n  galgo group lag orders events workers --over 1000 || echo workers are slow",
		args:     between(0, 3),
		connects: true,
		flags: func(fs *flagSet) {
			fs.Int64Var(&over, "over", over, "exit with status 1 if a group's total lag exceeds this many messages")
			acceptCommas(fs, "over")
			fs.StringVar(&name, "group", "", "the group with this name, in all its topics")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			if over < -1 {
				return usagef("--over %d: want a number of messages", over)
			}
			if name != "" && len(args) > 0 {
				return usagef("--group excludes arguments")
			}
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				if name == "" {
					return groupLag(ctx, e, c, over, args)
				}
				g, err := c.Admin().Group(ctx, name)
				if err != nil {
					return err
				}
				return printWholeLag(e, g, over)
			})
		},
	}
}

// These say why the lag of a group in a topic does not count.
const (
	lagOfRestoring  = "The lag of %s in %s is left out, because the topic is being restored."
	lagOfUnusedCopy = "The lag of %s in %s does not count, because the topic is a restored copy in which the group has not been used."
)

// lagView is the lag of a group in a partition.
type lagView struct {
	Stream    string  `json:"stream"`
	Topic     string  `json:"topic"`
	Group     string  `json:"group"`
	Partition uint32  `json:"partition_id"`
	Lag       uint64  `json:"lag"`
	NoCommit  bool    `json:"no_commit,omitempty"`
	AtMost    bool    `json:"lag_at_most,omitempty"`
	Unknown   bool    `json:"lag_unknown,omitempty"`
	End       *uint64 `json:"end_offset,omitempty"`                // only with NoCommit
	Oldest    string  `json:"oldest_unread,omitempty"`             // its server timestamp
	Age       *int64  `json:"oldest_unread_age_seconds,omitempty"` // nil: all is read

	first uint64 // the first offset; only with NoCommit
}

// lagTotal is the sum of the lags of a group.
type lagTotal struct {
	messages   uint64
	atMost     bool
	unknownMax uint64 // the most messages that are left out
}

func (t lagTotal) partial() bool { return t.unknownMax > 0 }

func (t *lagTotal) add(v *lagView) {
	t.messages, t.atMost = t.messages+v.Lag, t.atMost || v.AtMost
	if !v.Unknown {
		return
	}
	most := uint64(math.MaxInt64) // The end of an unavailable partition is not known either.
	if v.End != nil {
		most = *v.End - min(v.first, *v.End)
	}
	t.unknownMax = min(t.unknownMax+most, math.MaxInt64)
}

func (t lagTotal) String() string {
	if t.partial() && t.messages == 0 {
		return "an unknown number of messages"
	}
	return qualifier(t.atMost, t.partial()) + human.Count(t.messages, "message")
}

// qualifier returns the words before a number that is an upper bound, or leaves something out.
func qualifier(atMost, partial bool) string {
	switch {
	case atMost && partial:
		return "about "
	case atMost:
		return "at most "
	case partial:
		return "at least "
	}
	return ""
}

// lagCell stays a number for scripts.
func lagCell(b client.Backlog) any {
	if b.Lag == nil || !b.AtMost && !b.Partial {
		return optionalCell(b.Lag, "unknown")
	}
	return dualCell{fmt.Sprint(*b.Lag), qualifier(b.AtMost, b.Partial) + human.Number(*b.Lag)}
}

func groupLag(ctx context.Context, e *env, c *client.Client, over int64, args []string) error {
	group, args, err := lagSubject(ctx, c, args)
	if err != nil {
		return err
	}
	if group != nil {
		return printWholeLag(e, *group, over)
	}
	ids, err := resolvePath(ctx, c, args)
	if err != nil {
		return err
	}
	views, slow := []lagView{}, []error(nil)
	err = eachGroup(ctx, c, ids, func(g groupRef) error {
		if g.topic.Restoring {
			e.say(lagOfRestoring, g.group.Name, topicname.Join(g.stream.Name, g.topic.Name))
			return nil
		}
		lags, total, err := g.lag(ctx, c, time.Now())
		if total.atMost || total.partial() {
			e.say("Group %s is %v behind in %s.", g.group.Name, total, topicname.Join(g.stream.Name, g.topic.Name))
		}
		behind := checkLag(fmt.Sprintf("%s of topic %s of stream %s", g.group.Name, g.topic.Name, g.stream.Name), total, over)
		if behind != nil && g.isUnusedCopy(ctx, c) {
			e.say(lagOfUnusedCopy, g.group.Name, topicname.Join(g.stream.Name, g.topic.Name))
		} else {
			slow = append(slow, behind)
		}
		views = append(views, lags...)
		return err
	})
	if err != nil {
		return err
	}
	return errors.Join(e.print(views, lagTable(views, e.humanized())), errors.Join(slow...))
}

// checkLag returns an error if the total lag of a group exceeds --over, or may do so.
func checkLag(group string, total lagTotal, over int64) error {
	if over < 0 || total.messages+total.unknownMax <= uint64(over) {
		return nil
	}
	if total.messages <= uint64(over) {
		err := fmt.Errorf("group %s is %s behind, and may be more than %s: it has no commit in some partitions", escape.Text(group), total, human.Number(uint64(over)))
		return withHint(err, "Start its consumers, or give it offsets there with galgo group seek.")
	}
	return fmt.Errorf("group %s is %s behind, more than %s", escape.Text(group), total, human.Number(uint64(over)))
}

func printWholeLag(e *env, g client.WholeGroup, over int64) error {
	views, total, topics := []lagView{}, lagTotal{}, uint64(0)
	for _, t := range g.Topics {
		switch {
		case t.Restoring:
			e.say(lagOfRestoring, g.Name, t.Name)
			continue
		case t.UnusedCopy:
			e.say(lagOfUnusedCopy, g.Name, t.Name)
		default:
			topics++
		}
		for _, p := range t.Partitions {
			if p.Lag == nil && !p.NoCommit && !t.UnusedCopy {
				return fmt.Errorf("the node cannot read partition %d of topic %s now: try again, or at another node", p.Partition, escape.Text(t.Name))
			}
			v := lagView{Stream: t.Stream, Topic: t.Topic, Group: g.Name, Partition: p.Partition, NoCommit: p.NoCommit, Age: ageOf(p.Backlog)}
			if v.Unknown = p.Lag == nil; !v.Unknown {
				v.Lag, v.AtMost = *p.Lag, p.AtMost
			}
			if p.NoCommit {
				v.End, v.first = p.End, p.First
			}
			if v.Age != nil {
				v.Oldest = when.Timestamp(uint64(p.OldestUnread.UnixMicro()))
			}
			if views = append(views, v); !t.UnusedCopy {
				total.add(&v)
			}
		}
	}
	err := e.print(views, lagTable(views, e.humanized()))
	e.say("Group %s is %s behind in %s.", g.Name, total, human.Count(topics, "topic"))
	return errors.Join(err, checkLag(g.Name, total, over))
}

func lagTable(views []lagView, humanized bool) table {
	t := table{{"Stream", "Topic", "Group", "Partition", "Lag", "Oldest Unread"}}
	// Without a commit, the end is the only sign of how much there is to read. Scripts rely on the columns.
	if humanized && slices.ContainsFunc(views, func(v lagView) bool { return v.End != nil }) {
		t[0] = append(t[0], "End Offset")
	}
	for _, v := range views {
		lag := lagCell(client.Backlog{Lag: &v.Lag, AtMost: v.AtMost})
		if v.Unknown {
			lag = "unknown"
		}
		row := []any{v.Stream, v.Topic, v.Group, v.Partition, lag, ageCell(v.Age), optionalCell(v.End, "-")}
		t.add(row[:len(t[0])]...)
	}
	return t
}

func ageCell(seconds *int64) any {
	if seconds == nil {
		return "-"
	}
	return dualCell{human.PlainDuration(uint64(*seconds)*1e6) + " ago", human.Age(uint64(*seconds)) + " ago"}
}

// groupRef is a consumer group with its topic and stream.
type groupRef struct {
	stream client.Stream
	topic  client.TopicDetails
	group  client.GroupInfo
}

// eachGroup calls do for each consumer group that ids select. ids is a stream, a topic and a group;
// nil selects all.
func eachGroup(ctx context.Context, c *client.Client, ids [3]*galgo.Identifier, do func(groupRef) error) error {
	streams, err := streamsOf(ctx, c, ids[0])
	if err != nil {
		return err
	}
	for _, s := range streams {
		topics, err := topicsOf(ctx, c, galgo.NumericID(s.ID), ids[1])
		if err != nil {
			return err
		}
		for _, t := range topics {
			groups, err := groupsOf(ctx, c, galgo.NumericID(s.ID), galgo.NumericID(t.ID), ids[2])
			if err != nil {
				return err
			}
			for _, g := range groups {
				if err := do(groupRef{s, t, g}); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func streamsOf(ctx context.Context, c *client.Client, id *galgo.Identifier) ([]client.Stream, error) {
	if id == nil {
		return c.Streams(ctx)
	}
	d, err := c.Stream(ctx, *id)
	return []client.Stream{d.Stream}, err
}

func topicsOf(ctx context.Context, c *client.Client, stream galgo.Identifier, id *galgo.Identifier) (all []client.TopicDetails, err error) {
	ids := []galgo.Identifier{}
	if id != nil {
		ids = append(ids, *id)
	} else {
		topics, err := c.Topics(ctx, stream)
		if err != nil {
			return nil, err
		}
		for _, t := range topics {
			ids = append(ids, galgo.NumericID(t.ID))
		}
	}
	for _, id := range ids {
		d, err := completeTopic(ctx, c, stream, id) // the list of topics omits their partitions
		if err != nil {
			return nil, err
		}
		all = append(all, d)
	}
	return all, nil
}

func groupsOf(ctx context.Context, c *client.Client, stream, topic galgo.Identifier, id *galgo.Identifier) ([]client.GroupInfo, error) {
	if id == nil {
		return c.ConsumerGroups(ctx, stream, topic)
	}
	d, err := c.ConsumerGroup(ctx, stream, topic, *id)
	return []client.GroupInfo{d.GroupInfo}, err
}

// isUnusedCopy reports false if the server cannot tell, so that the lag counts.
func (g *groupRef) isUnusedCopy(ctx context.Context, c *client.Client) bool {
	whole, _ := c.Admin().Group(ctx, g.group.Name)
	return slices.ContainsFunc(whole.Topics, func(t client.WholeGroupTopic) bool {
		return t.UnusedCopy && t.Stream == g.stream.Name && t.Topic == g.topic.Name
	})
}

// lagsAtATime is how many partitions wait for the object store together. The smallest cache of a server still has their
// cold messages when their times are read.
const lagsAtATime = 8

// findAge reads the next message, because only that has its time.
func (v *lagView) findAge(ctx context.Context, p partitionRef, next position.Spot, now time.Time) error {
	if next.Unread() == 0 {
		return nil
	}
	next, err := p.find(ctx, galgo.FromOffset(next.Offset))
	if err == nil && next.Unread() > 0 && next.Time > 0 {
		v.Oldest, v.Age = when.Timestamp(next.Time), new(position.Age(next.Time, now))
	}
	return err
}

// lag returns the lag of the group in each partition, and the total.
func (g *groupRef) lag(ctx context.Context, c *client.Client, now time.Time) (all []lagView, total lagTotal, err error) {
	group := galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NumericID(g.group.ID)}
	topic := partitionRef{client: c, stream: galgo.NumericID(g.stream.ID), topic: galgo.NumericID(g.topic.ID)}
	uncommitted, assigned, err := uncommittedIn(ctx, topic, group.ID)
	if err != nil {
		return nil, total, err
	}
	var unread []client.OffsetRange
	var ids []uint32
	for _, partition := range g.topic.Partitions {
		ids = append(ids, partition.ID)
	}
	for some := range slices.Chunk(ids, lagsAtATime) {
		spots, stored, err := topic.nextAll(ctx, group, some)
		if err != nil {
			return nil, total, err
		}
		for i, next := range spots {
			v := lagView{Stream: g.stream.Name, Topic: g.topic.Name, Group: g.group.Name, Partition: some[i]}
			if _, listed := slices.BinarySearch(uncommitted, v.Partition); listed && !stored[i] {
				v.NoCommit, v.End, v.Unknown = true, new(next.End), !assigned[v.Partition]
				v.first = next.Offset
			}
			if v.Unknown {
				next.Offset = next.End
			}
			unread = append(unread, client.OffsetRange{Partition: v.Partition, From: next.Offset, To: next.End})
			if err := v.findAge(ctx, topic.withPartition(v.Partition), next, now); err != nil {
				return nil, total, err
			}
			all = append(all, v)
		}
	}
	counts, err := topic.count(ctx, unread...)
	for i, n := range counts {
		all[i].Lag, all[i].AtMost = n.Messages, n.AtMost || all[i].NoCommit && n.Messages > 0
		total.add(&all[i])
	}
	return all, total, err
}

// uncommittedIn returns the partitions in which a group of Kafka clients has no commit, and which of them have a member.
func uncommittedIn(ctx context.Context, t partitionRef, group galgo.Identifier) (ids []uint32, assigned map[uint32]bool, err error) {
	ids, err = t.client.UncommittedPartitions(ctx, t.stream, t.topic, group)
	if len(ids) == 0 {
		return nil, nil, err
	}
	details, err := t.client.ConsumerGroup(ctx, t.stream, t.topic, group)
	assigned = map[uint32]bool{}
	for _, m := range details.Members {
		for _, id := range m.Partitions {
			assigned[id] = true
		}
	}
	return ids, assigned, err
}
