package restore

import (
	"iter"

	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
)

// addQueues adds the queues of a topic, and returns their names.
func (p *planner) addQueues(topic *plannedTopic, t versions[metadata.Topic]) (names map[string]bool) {
	ofTopic := func(c *Contents, t *metadata.Topic) iter.Seq[*queues.Queue] {
		return c.Queues().OfTopic(t.Stream, t.ID)
	}
	identify := func(q *queues.Queue) identity { return identity{q.ID, q.CreatedAt, q.Name} }
	var ids []uint32
	names = make(map[string]bool)
	for _, v := range match(p.until, children(p.earlier, t.earlier, ofTopic), children(p.from, t.from, ofTopic), identify) {
		if !v.replaced {
			p.queues = append(p.queues, p.restoredQueue(topic, v))
			ids, names[v.name] = append(ids, v.first().ID), true
		}
	}
	for i := range topic.tasks {
		topic.tasks[i].Queues = ids
	}
	return names
}

func (p *planner) restoredQueue(topic *plannedTopic, v versions[queues.Queue]) metadata.RestoredQueue {
	backup, q := of(p.timeline, v)
	r := metadata.RestoredQueue{Stream: topic.Stream, Topic: topic.Name, Creator: p.userName(q.Creator.Born), Exporter: p.userName(q.Exporter.Born), Queue: *q}
	if q.Start.Latest { // In a partition that is newer than the queue, as all now are, that would mean the first message.
		r.Queue.Start = queues.Start{Time: q.CreatedAt}
	}
	if own := &r.Queue.Own; !p.source.Whole() { // The group configs stay behind.
		// A copy must not add to the dead letters of the original, nor may an export begin to reveal the messages.
		if *own = backup.QueueSettings(q); p.isRenamed() || own.DeadLetterHeadersOnly {
			own.DeadLetterTopic = ""
		}
	}
	if target, _ := backup.ExportTarget(q); target != nil && backup.QueueSettings(q).DeadLetterTopic == r.Queue.Own.DeadLetterTopic {
		r.Queue.Target = metadata.TargetID(target)
	}
	if p.isRenamed() { // The cluster may have group configs with a dead-letter topic.
		r.Exporter = ""
	}
	return r
}

// markTargets finds the queues whose dead-letter topics come back under the names by which they know them.
func (p *planner) markTargets() {
	names := make(map[queues.TopicID]string)
	for t, name := range p.fullNames { // order-free: both versions of a topic have the same name
		if t != nil {
			names[metadata.TargetID(t)] = name
		}
	}
	for i := range p.queues {
		r := &p.queues[i]
		name, restored := names[r.Queue.Target]
		r.WithTarget = restored && name == r.Queue.Own.DeadLetterTopic
	}
}

func (p *planner) isRenamed() bool {
	return p.source.AsStream != p.source.Stream || p.source.AsTopic != p.source.Topic
}
