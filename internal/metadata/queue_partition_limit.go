package metadata

import (
	"galgo"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

// LimitQueuePartitions is the name of the limit on all queues, of which each counts once for each partition of its topic. Even an
// empty one takes memory there. Like LimitPartitions, it is checked before an operation enters the log.
const LimitQueuePartitions = "queue_partitions"

// QueuePartitionsMax returns that limit for the one on partitions, which follows the memory unless it is set.
func QueuePartitionsMax(partitionsMax int) int {
	const fraction, least = 4, 2048 // The smallest node has room for that many, so a low setting has another purpose.
	return max(partitionsMax/fraction, least)
}

// QueuePartitions returns the usage of LimitQueuePartitions, in all and by one user. It visits each queue.
func (v *View) QueuePartitions(who schema.Actor) (all, own int) {
	for q := range v.Queues().All() {
		n := int(v.TopicOfQueue(q).Partitions)
		all += n
		if q.Creator.Born == who.Born {
			own += n
		}
	}
	return all, own
}

// CheckQueuePartitions returns a *galgo.Error unless a user has room for another queue of a topic.
func (v *View) CheckQueuePartitions(who schema.Actor, t *Topic, partitionsMax int) error {
	all, own := v.QueuePartitions(who)
	most := QueuePartitionsMax(partitionsMax)
	share := max(most-(all-own), 0) * 3 / 4
	if own+int(t.Partitions) <= share {
		return nil
	}
	return galgo.Errorf(galgo.CodeTooManyConsumerGroups, "another queue of topic %q would exceed the limit %s: a queue takes memory in each of the %d partitions, "+
		"and the user's queues have %d of %d; delete unused queues, use fewer partitions, or give the nodes more memory", v.s.authorizer().nameOf(t), LimitQueuePartitions, t.Partitions, own, share)
}

// addedQueuePartitions returns what an operation adds to the usage of LimitQueuePartitions.
func (v *View) addedQueuePartitions(op schema.Operation, body []byte) int {
	switch op {
	case schema.OperationAlterQueue:
		c, err := queues.DecodeChange(body)
		t, code := v.s.catalog.topic(galgo.NumericID(c.Stream), galgo.NumericID(c.Topic))
		if err == nil && code == galgo.CodeOK && c.Action == queues.Create && !v.Queues().Has(t.Stream, t.ID, c.Name) {
			return int(t.Partitions)
		}
	case schema.OperationCreatePartitionsWithAssignments:
		req, err := schema.DecodePartitionsRequest(body)
		if err == nil {
			return int(req.Count) * v.countQueues(req.Stream, req.Topic)
		}
	case schema.OperationAlterTopic:
		req, err := DecodeTopicAlteration(body)
		if err == nil {
			return int(req.Added) * v.countQueues(galgo.NumericID(req.Stream), galgo.NumericID(req.Topic))
		}
	}
	return 0
}

func (v *View) countQueues(stream, topic galgo.Identifier) (n int) {
	t, code := v.s.catalog.topic(stream, topic)
	if code != galgo.CodeOK {
		return 0
	}
	for range v.Queues().OfTopic(t.Stream, t.ID) {
		n++
	}
	return n
}
