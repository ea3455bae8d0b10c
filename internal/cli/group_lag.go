package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"galgo/client"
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
	groups, err := groupsAt(ctx, c, args)
	if err != nil {
		return err
	}
	views, slow := []lagView{}, []error(nil)
	for _, g := range byTopic(groups) {
		if g.topic.Restoring {
			e.say(lagOfRestoring, g.name, g.topic.Name)
			continue
		}
		var total lagTotal
		views, err = g.appendLags(views, &total)
		if err != nil {
			return err
		}
		if total.atMost || total.partial() {
			e.say("Group %s is %v behind in %s.", g.name, total, g.topic.Name)
		}
		behind := checkLag(g.name+" of topic "+g.topic.Name, total, over)
		if behind != nil && g.topic.UnusedCopy {
			e.say(lagOfUnusedCopy, g.name, g.topic.Name)
		} else {
			slow = append(slow, behind)
		}
	}
	return errors.Join(e.print(views, lagTable(views, e.humanized())), errors.Join(slow...))
}

// groupInTopic is a consumer group in one of its topics.
type groupInTopic struct {
	name  string
	topic *client.WholeGroupTopic
}

// byTopic sorts by stream and topic, and keeps the order of the groups within each.
func byTopic(groups []client.WholeGroup) (all []groupInTopic) {
	for _, g := range groups {
		for i := range g.Topics {
			all = append(all, groupInTopic{g.Name, &g.Topics[i]})
		}
	}
	slices.SortStableFunc(all, func(a, b groupInTopic) int {
		return cmp.Or(cmp.Compare(a.topic.Stream, b.topic.Stream), cmp.Compare(a.topic.Topic, b.topic.Topic))
	})
	return all
}

// appendLags appends the lag in each partition, and adds it to total.
func (g groupInTopic) appendLags(views []lagView, total *lagTotal) ([]lagView, error) {
	for _, p := range g.topic.Partitions {
		if p.Lag == nil && !p.NoCommit && !g.topic.UnusedCopy {
			return nil, fmt.Errorf("the node cannot read partition %d of topic %s now: try again, or at another node", p.Partition, escape.Text(g.topic.Name))
		}
		v := lagView{Stream: g.topic.Stream, Topic: g.topic.Topic, Group: g.name, Partition: p.Partition, NoCommit: p.NoCommit, Unknown: p.Lag == nil, Age: ageOf(p.Backlog)}
		if !v.Unknown {
			v.Lag, v.AtMost = *p.Lag, p.AtMost
		}
		if p.NoCommit {
			v.End, v.first = p.End, p.First
		}
		if v.Age != nil {
			v.Oldest = when.Timestamp(uint64(p.OldestUnread.UnixMicro()))
		}
		total.add(&v)
		views = append(views, v)
	}
	return views, nil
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

func printWholeLag(e *env, g client.WholeGroup, over int64) (err error) {
	views, total, topics := []lagView{}, lagTotal{}, uint64(0)
	for _, t := range g.Topics {
		sum := &total
		switch {
		case t.Restoring:
			e.say(lagOfRestoring, g.Name, t.Name)
			continue
		case t.UnusedCopy:
			e.say(lagOfUnusedCopy, g.Name, t.Name)
			sum = new(lagTotal)
		default:
			topics++
		}
		views, err = groupInTopic{g.Name, &t}.appendLags(views, sum)
		if err != nil {
			return err
		}
	}
	err = e.print(views, lagTable(views, e.humanized()))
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
