package cli

import (
	"context"
	"maps"
	"math"
	"slices"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
)

// deletedBelow returns the offset below which a command deletes the messages of a partition.
type deletedBelow func(partition uint32) uint64

const allOffsets = math.MaxUint64

func partitionsFrom(first uint32) deletedBelow {
	return func(partition uint32) uint64 {
		if partition < first {
			return 0
		}
		return allOffsets
	}
}

// queueLosses tells the user, before a confirmation, what a deletion takes from queues. No failure of it stops the deletion.
type queueLosses struct {
	e *env
	c *client.Client
}

func (l queueLosses) inStream(ctx context.Context, stream uint32) {
	l.tell(ctx, func(ctx context.Context) ([]client.QueueInfo, error) {
		all, err := l.c.Admin().Queues(ctx, "")
		if err != nil {
			return nil, err
		}
		isOutside := map[string]bool{}
		refs, err := askEach(ctx, all, func(ctx context.Context, q client.QueueInfo) (client.TopicRef, error) {
			return l.c.FindTopic(ctx, q.Topic)
		})
		for _, ref := range refs {
			isOutside[ref.Name] = ref.StreamID != stream
		}
		return slices.DeleteFunc(all, func(q client.QueueInfo) bool { return isOutside[q.Topic] }), err
	}, func(string) deletedBelow { return partitionsFrom(0) })
}

func (l queueLosses) inTopic(ctx context.Context, stream, topic galgo.Identifier, below deletedBelow) {
	list := func(ctx context.Context) ([]client.QueueInfo, error) { return queuesOfTopic(ctx, l.c, stream, topic) }
	l.tell(ctx, list, func(string) deletedBelow { return below })
}

// inTopics takes the topics by their full names.
func (l queueLosses) inTopics(ctx context.Context, below map[string]deletedBelow) {
	l.tell(ctx, func(ctx context.Context) ([]client.QueueInfo, error) {
		lists, err := askEach(ctx, slices.Sorted(maps.Keys(below)), l.c.Admin().Queues)
		return slices.Concat(lists...), err
	}, func(topic string) deletedBelow { return below[topic] })
}

func (l queueLosses) inTrim(ctx context.Context, steps []trimStep) {
	offsets, byTopic := map[string]map[uint32]uint64{}, map[string]deletedBelow{}
	for _, s := range steps {
		if offsets[s.Topic] == nil {
			offsets[s.Topic] = map[uint32]uint64{}
			byTopic[s.Topic] = func(p uint32) uint64 { return offsets[s.Topic][p] }
		}
		below := uint64(s.First)
		if s.First == client.TrimAll {
			below = allOffsets
		}
		offsets[s.Topic][s.Partition] = max(offsets[s.Topic][s.Partition], below)
	}
	l.inTopics(ctx, byTopic)
}

// tell says what the queues of a list lose.
func (l queueLosses) tell(ctx context.Context, list func(context.Context) ([]client.QueueInfo, error), below func(topic string) deletedBelow) {
	ctx, cancel := context.WithTimeout(ctx, l.e.globals.timeout/3) // The rest is for the question.
	defer cancel()
	listed, err := list(ctx)
	if err != nil {
		l.report(err)
		return
	}
	described, err := askEach(ctx, listed, func(ctx context.Context, q client.QueueInfo) (client.QueueInfo, error) {
		return l.c.Queue(q.Topic, q.Name).Describe(ctx)
	})
	for i, q := range described {
		l.inQueue(q, below(listed[i].Topic))
	}
	l.report(err)
}

func (l queueLosses) inQueue(q client.QueueInfo, below deletedBelow) {
	var unfinished, dead uint64
	var atMost, partial bool
	for _, p := range q.Partitions {
		switch end, n := below(p.Partition), p.Counts; {
		case end == 0:
		case n == nil || p.Offset == nil:
			partial = true
		default:
			unfinished += min(n.Ready+n.Waiting+n.Leased+n.Delayed, end-min(end, *p.Offset))
			dead, atMost = dead+min(n.Dead, end), atMost || end != allOffsets
		}
	}
	if unfinished+dead > 0 || partial {
		l.e.say("Warning: Queue %s of %s loses %s%s and %s.", escape.Text(q.Name), escape.Text(q.Topic), qualifier(atMost, partial),
			human.Count(unfinished, "unfinished message"), human.Count(dead, "dead letter"))
	}
}

// report is silent about a missing topic, which the command reports itself.
func (l queueLosses) report(err error) {
	if err != nil && !isMissing(err) {
		l.e.say("Warning: The unfinished messages of queues cannot be counted: %s", escape.Text(err.Error()))
	}
}
