package broker

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/broker/dispatch"
	"galgo/internal/observe/problem"
)

const (
	// queueBehindAge is how long a ready message waits before that is a problem. The alert GalgoQueueBehind has the same number.
	queueBehindAge = 15 * time.Minute
	// queueProblemsMax limits the queues that a node names for one problem.
	queueProblemsMax = 10
)

// QueueLoad is the load of a queue, with its stream and topic.
type QueueLoad struct {
	Entry
	dispatch.Load
	firstGroup uint64 // of partition 0
}

// QueueLoads measures the queues in the partitions that this node leads. It checks no permission.
func (b *Broker) QueueLoads(ctx context.Context) (all []QueueLoad) {
	loads := b.queueMeter.Measure(ctx)
	view := b.backend.View()
	for _, l := range loads {
		if q, ok := view.Queues().Get(l.Queue.Stream, l.Queue.Topic, l.Queue.Name); ok && q.CreatedAt == l.Queue.CreatedAt {
			stream, _ := view.Stream(galgo.NumericID(q.Stream))
			t := view.TopicOfQueue(q)
			if first, ok := view.Partition(t, 0); ok {
				all = append(all, QueueLoad{Entry{Stream: stream, Topic: t}, l, first.Group})
			}
		}
	}
	return all
}

// queueProblems have no figures in their texts, so that the reports of the nodes that lead a queue's partitions become one.
var queueProblems = []struct {
	kind problem.Kind
	text string
	has  func(l *QueueLoad, now time.Time) bool
}{
	{problem.QueueCorrupt, "cannot read past a corrupt message", func(l *QueueLoad, _ time.Time) bool { return l.Corrupt }},
	{problem.QueueFull, "begins no new messages, because it has reached the limit " + dispatch.LimitTracked + " or " + dispatch.LimitShardBytes,
		func(l *QueueLoad, _ time.Time) bool { return l.Full }},
	{problem.QueueNearlyFull, "is near the limit " + dispatch.LimitTracked + " or " + dispatch.LimitReasons,
		func(l *QueueLoad, _ time.Time) bool { return l.NearlyFull && !l.Full }},
	{problem.QueueRemoved, "has lost unfinished messages to retention, a trim or a purge in the last 24 hours",
		func(l *QueueLoad, now time.Time) bool { return now.Sub(l.RemovedAt) < lossShown }},
	{problem.QueueBehind, "has a message that has been ready for more than 15 minutes",
		func(l *QueueLoad, _ time.Time) bool { return l.Age > queueBehindAge && !l.AllLeased && !l.Paused }},
	{problem.QueueBehind, "is paused, and more than 15 minutes behind",
		func(l *QueueLoad, _ time.Time) bool { return l.Age > queueBehindAge && l.Paused }},
	{problem.QueueBehind, "is more than 15 minutes behind, and more workers help only if you raise its setting leased_max",
		func(l *QueueLoad, _ time.Time) bool { return l.Age > queueBehindAge && l.AllLeased && !l.Paused }},
	{problem.DeadLetters, "has dead letters", func(l *QueueLoad, _ time.Time) bool { return l.Dead > 0 }},
	{problem.DeadLetters, "has moved dead letters to its dead-letter topic in the last 24 hours",
		func(l *QueueLoad, _ time.Time) bool { return l.Moved > 0 }},
}

// CheckQueues reports the problems of queues in the partitions that this node leads.
func (b *Broker) CheckQueues(ctx context.Context, list *problem.List) {
	loads, now := b.QueueLoads(ctx), b.clock.Now()
	for _, rule := range queueProblems {
		for i, named := 0, 0; i < len(loads) && named < queueProblemsMax; i++ {
			if l := &loads[i]; rule.has(l, now) {
				p := list.Add(rule.kind, "", "queue %q of topic %q %s", l.Queue.Name, l.FullName(), rule.text)
				p.Examples, p.Private, p.Group = []uint64{l.firstGroup}, true, l.Queue.Name
				named++
			}
		}
	}
}
