package cli

import (
	"context"
	"math"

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
	ctx, cancel := context.WithTimeout(ctx, l.e.globals.timeout/3) // The rest is for the question.
	defer cancel()
	all, err := l.c.Admin().Queues(ctx, "")
	var ref client.TopicRef
	for i := 0; i < len(all) && err == nil; i++ {
		if ref.Name != all[i].Topic {
			ref, err = l.c.FindTopic(ctx, all[i].Topic)
		}
		if err == nil && ref.StreamID == stream {
			err = l.inQueue(ctx, all[i], partitionsFrom(0))
		}
	}
	l.report(err)
}

func (l queueLosses) inTopic(ctx context.Context, stream, topic galgo.Identifier, below deletedBelow) {
	ctx, cancel := context.WithTimeout(ctx, l.e.globals.timeout/3) // The rest is for the question.
	defer cancel()
	all, err := queuesOfTopic(ctx, l.c, stream, topic)
	for i := 0; i < len(all) && err == nil; i++ {
		err = l.inQueue(ctx, all[i], below)
	}
	l.report(err)
}

func (l queueLosses) inTrim(ctx context.Context, steps []trimStep) {
	var topics []client.TopicRef
	offsets := map[string]map[uint32]uint64{}
	for _, s := range steps {
		if offsets[s.Topic] == nil {
			topics, offsets[s.Topic] = append(topics, s.ref), map[uint32]uint64{}
		}
		below := uint64(s.First)
		if s.First == client.TrimAll {
			below = allOffsets
		}
		offsets[s.Topic][s.Partition] = max(offsets[s.Topic][s.Partition], below)
	}
	for _, t := range topics {
		l.inTopic(ctx, galgo.NamedID(t.Stream), galgo.NamedID(t.Topic), func(p uint32) uint64 { return offsets[t.Name][p] })
	}
}

func (l queueLosses) inQueue(ctx context.Context, listed client.QueueInfo, below deletedBelow) error {
	q, err := l.c.Queue(listed.Topic, listed.Name).Describe(ctx)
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
	return err
}

// report is silent about a missing topic, which the command reports itself.
func (l queueLosses) report(err error) {
	if err != nil && !isMissing(err) {
		l.e.say("Warning: The unfinished messages of queues cannot be counted: %s", escape.Text(err.Error()))
	}
}
