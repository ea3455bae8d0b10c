package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
)

func queueCommand() *command {
	return &command{
		use: "queue", short: "Queues and their dead letters", connects: true,
		long: `A queue hands the messages of a topic to any number of workers, and retries those
that fail. TOPIC is a full name, such as shop.orders. galgo work runs a worker.`,
		subs: []*command{
			queueCreateCommand(),
			{use: "list [TOPIC]", short: "List all queues with their counts, or those of a topic", args: between(0, 1), connects: true, run: queueList},
			{use: "get TOPIC QUEUE", short: "Show the settings of a queue, and its counts in each partition", args: exactly(2), connects: true, run: queueGet},
			queueUpdateCommand(), queuePauseCommand(), queueResumeCommand(), queueSeekCommand(), queueDeleteCommand(),
			queueJobsCommand(), queueCancelCommand(), queueRunCommand(),
			queueDeadCommand(), queueRetryCommand(), queueRedriveCommand(), queueDiscardCommand(),
		},
	}
}

// queueRef is the queue that a command names.
type queueRef struct {
	client.Queue
	client *client.Client
	topic  client.TopicRef
	name   string
}

func (q queueRef) String() string { return fmt.Sprintf("queue %q of %s", q.name, q.topic.Name) }

// onQueue is env.with for a queue, which need not exist.
func onQueue(ctx context.Context, e *env, topic, name string, do func(context.Context, queueRef) error) error {
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		ref, err := useTopic(ctx, e, c, topic)
		if err != nil {
			return err
		}
		err = do(ctx, queueRef{c.Queue(ref.Name, name), c, ref, name})
		if code, _ := galgo.CodeOf(err); code == galgo.CodeConsumerGroupNameNotFound {
			return withHint(err, "galgo queue list shows the queues.")
		}
		return err
	})
}

var queueCountTitles = []any{"Ready", "Leased", "Delayed", "Dead", dualCell{"Oldest (s)", "Oldest"}}

func queueCountCells(n *client.QueueCounts) []any {
	if n == nil {
		return []any{"?", "?", "?", "?", "?"}
	}
	oldest := dualCell{n.OldestSeconds, "-"}
	if n.Ready+n.Waiting > 0 {
		oldest.human = human.Age(uint64(n.OldestSeconds))
	}
	return []any{numberCell(n.Ready), numberCell(n.Leased), numberCell(n.Delayed), numberCell(n.Dead), oldest}
}

// rareCounts are the last columns of a table. They are there only if a queue can have such messages.
type rareCounts struct{ waiting, moved bool }

func rareCountsOf(queues ...client.QueueInfo) (r rareCounts) {
	for _, q := range queues {
		r.waiting, r.moved = r.waiting || q.Settings.Ordered, r.moved || q.Counts != nil && q.Counts.Moved > 0
	}
	return r
}

func (r rareCounts) appendTo(row []any, waiting, moved any) []any {
	if r.waiting {
		row = append(row, waiting)
	}
	if r.moved {
		row = append(row, moved)
	}
	return row
}

func (r rareCounts) withTitles(row []any) []any { return r.appendTo(row, "Waiting", "Moved") }

func (r rareCounts) withCells(row []any, n *client.QueueCounts) []any {
	if n == nil {
		return r.appendTo(row, "?", "?")
	}
	return r.appendTo(row, numberCell(n.Waiting), numberCell(n.Moved))
}

// warnOfQueue says what the counts of a queue do not show.
func warnOfQueue(e *env, q *client.QueueInfo) {
	about := fmt.Sprintf("Warning: queue %q of %s", q.Name, q.Topic)
	if len(q.Unavailable) > 0 {
		e.say("%s is counted without the partitions %v, which do not respond; see galgo cluster status.", about, q.Unavailable)
	}
	if q.Settings.Paused {
		e.say("%s is paused; galgo queue resume ends that.", about)
	}
	if n := q.Counts; n != nil && n.Full {
		e.say("%s is full, and begins no new messages; let workers finish what it holds, retry or discard dead letters, or delete unused queues.", about)
	}
	if n := q.Counts; n != nil && n.RemovedAt != nil {
		e.say("%s has lost %s to retention, a trim or a purge, last at %s.", about, human.Count(n.Removed, "unfinished message"), human.DateOfTime(*n.RemovedAt))
	}
}

func queueList(ctx context.Context, e *env, args []string) error {
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		all, err := c.Admin().Queues(ctx, strings.Join(args, ""))
		if err != nil {
			return err
		}
		rare := rareCountsOf(all...)
		t := table{rare.withTitles(append([]any{"Topic", "Queue"}, queueCountTitles...))}
		for _, q := range all {
			t = append(t, rare.withCells(append([]any{q.Topic, q.Name}, queueCountCells(q.Counts)...), q.Counts))
			warnOfQueue(e, &q)
		}
		return e.print(append([]client.QueueInfo{}, all...), t)
	})
}

func queueGet(ctx context.Context, e *env, args []string) error {
	return onQueue(ctx, e, args[0], args[1], func(ctx context.Context, q queueRef) error {
		info, err := q.Describe(ctx)
		if err != nil {
			return err
		}
		warnOfQueue(e, &info)
		warnOfCompaction(e, &info)
		rare := rareCountsOf(info)
		t := append(queueSettingsTable(&info), nil, rare.withTitles(append(append([]any{"Partition"}, queueCountTitles...), "Accepted", "Failed Attempts")))
		add := func(partition any, n *client.QueueCounts) {
			row := append([]any{partition}, queueCountCells(n)...)
			if n == nil {
				row = append(row, "?", "?")
			} else {
				row = append(row, numberCell(n.Accepted), numberCell(n.Failed))
			}
			t.add(rare.withCells(row, n)...)
		}
		for _, p := range info.Partitions {
			add(p.Partition, p.Counts)
		}
		if len(info.Partitions) > 1 {
			add("total", info.Counts)
		}
		return e.print(info, t)
	})
}

// queueCounts returns the counts for a confirmation, which must not understate them.
func queueCounts(ctx context.Context, q queueRef) (client.QueueCounts, error) {
	info, err := q.Describe(ctx)
	if err != nil {
		return client.QueueCounts{}, err
	}
	if len(info.Unavailable) > 0 || info.Counts == nil {
		return client.QueueCounts{}, fmt.Errorf("cannot count %v, because the partitions %v do not respond; --yes goes on without a count", q, info.Unavailable)
	}
	return *info.Counts, nil
}

func queueDeleteCommand() *command {
	force := false
	return withFlags(destructive(&command{
		use: "delete TOPIC QUEUE", short: "Delete a queue; its messages stay in the topic", args: exactly(2),
		long: "Delete a queue. Its messages stay in the topic. If it has finished jobs, workers do\nnot create it again; galgo queue create does.",
	}, func(ctx context.Context, e *env, yes bool, args []string) error {
		return onQueue(ctx, e, args[0], args[1], func(limited context.Context, q queueRef) error {
			loss := func(ctx context.Context) (string, error) {
				n, err := queueCounts(ctx, q)
				return fmt.Sprintf("%v, which has %s and %s", q, human.Count(n.Ready+n.Waiting+n.Leased+n.Delayed, "unfinished message"), human.Count(n.Dead, "dead letter")), err
			}
			err := e.confirmThen(ctx, limited, yes, loss, func(ctx context.Context) error { return q.Delete(ctx, force) })
			if refusal, ok := errors.AsType[*galgo.Error](err); ok && refusal.Code == galgo.CodeConsumerGroupPartitionNotOwned { // The name of that code would mislead.
				return withHint(errors.New(refusal.Detail), "galgo queue dead prints them, and --force deletes them with the queue.")
			} else if err != nil {
				return err
			}
			e.say("Deleted %v.", q)
			return nil
		})
	}), func(fs *flagSet) { fs.BoolVar(&force, "force", false, "even if it has dead letters") })
}
