package metadata

import (
	"cmp"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// Queues returns the table of queues.
func (v *View) Queues() *queues.View { return &v.s.queues.View }

// TopicOfQueue returns the topic of a queue of this view.
func (c *catalog) TopicOfQueue(q *queues.Queue) *Topic {
	t, _ := cow.Get(c.topics, keyOfTopic(q.Stream, q.Topic))
	return t
}

// CheckQueueChange returns the *galgo.Error for which the state machine would refuse the change of a user.
func (v *View) CheckQueueChange(who schema.Actor, c *queues.Change) error {
	_, err := v.s.queueAfter(who, c)
	return err
}

// QueueNotFound returns the error for a queue that a topic does not have.
func (a authorizer) QueueNotFound(t *Topic, name string) error {
	return galgo.Errorf(galgo.CodeConsumerGroupNameNotFound, "topic %q has no queue %q", a.nameOf(t), name)
}

// CapabilityOfQueue returns what a cluster needs for a queue with some settings.
func CapabilityOfQueue(settings queues.Patch) schema.Capability {
	if settings.HasControls() {
		return schema.QueueControls
	}
	return schema.Queues
}

var queueOperations = [...]policy.ACLOperation{queues.Create: policy.ACLRead, queues.Update: policy.ACLAlterConfigs, queues.Delete: policy.ACLDelete}

// queueAfter checks a change, and returns the queue to store or to remove.
func (s *state) queueAfter(who schema.Actor, c *queues.Change) (q queues.Queue, err error) {
	a := s.authorizer()
	t, code := s.catalog.topic(galgo.NumericID(c.Stream), galgo.NumericID(c.Topic))
	if code != galgo.CodeOK || t.CreatedAt != c.TopicCreatedAt {
		return q, galgo.Errorf(galgo.CodeTopicIDNotFound, "the topic of queue %q has been deleted", c.Name)
	}
	if err := cmp.Or(s.level.Require(CapabilityOfQueue(c.Patch)), c.Check(), a.AuthorizeQueue(who, queueOperations[c.Action], t, c.Name)); err != nil {
		return q, err
	}
	switch old, exists := s.queues.Get(t.Stream, t.ID, c.Name); {
	case s.restore.has(t): // Workers create their queues when they start, so they must retry and not fail.
		return q, galgo.Errorf(galgo.CodeTransientNotAccepted, "topic %q is being restored; %v queue %q afterwards", a.nameOf(t), c.Action, c.Name)
	case s.isMirrored(t):
		return q, s.mirrorRefusal(t)
	case c.Action == queues.Create:
		q, err = s.newQueue(who, t, &c.Definition), s.checkNewQueue(who, t, &c.Definition)
	case !exists || old.ID != c.ID:
		return q, a.QueueNotFound(t, c.Name)
	case c.Ordered != nil && *c.Ordered != old.Own.Ordered:
		return q, galgo.Errorf(galgo.CodeInvalidOptionValue, "order by key is chosen when a queue is created, and cannot change in queue %q; let that finish its messages, and create another at the end", c.Name)
	default:
		q = *old
	}
	q.Own = q.Own.With(c.Patch)
	err = cmp.Or(err, c.CheckConfigs(c.Name, s.configs.Of(ConfigsOfGroup, c.Name)))
	if c.Action != queues.Delete {
		err = cmp.Or(err, s.queueSettings(&q).CheckCombination(c.Name))
	}
	if err == nil && c.DeadLetterTopic != nil {
		var target *Topic
		target, err = a.exportTarget(who, t, *c.DeadLetterTopic)
		err = cmp.Or(err, s.routeFrom(target).checkSource(t, *c.DeadLetterTopic))
		hashes, _ := t.Options.SettledHashes()
		if err == nil && t.Options.Configs.MayHideKeys() && hashes.Has(galgo.KeyHashIggy) {
			err = s.checkHiddenCopies(t.Partitions, target)
		}
		q.Exporter, q.Target = who, TargetID(target)
	}
	if err == nil && c.Backlog != nil {
		_, err = s.optionsForBacklog(t, c.Backlog)
		err = cmp.Or(s.level.Require(schema.SettledKeys), err)
	}
	return q, err
}

func (s *state) newQueue(who schema.Actor, t *Topic, d *queues.Definition) queues.Queue {
	own := queues.Defaults(d.ShareGroup)
	if d.ShareGroup && s.level.Has(schema.QueueControls) { // In Kafka, a rejected record expires with the others.
		own.DeadLetterAge = queues.TopicAge
	}
	return queues.Queue{
		Stream: t.Stream, Topic: t.ID, ID: uint32(t.NextConsumerGroup), Name: d.Name, CreatedAt: s.timestamp,
		Start: d.Start, ShareGroup: d.ShareGroup, Own: own,
		Creator: who, Owned: s.isOwnable(d.Name, who), Exporter: s.inheritedExporter(who, t, d.Name),
	}
}

func (s *state) checkNewQueue(who schema.Actor, t *Topic, d *queues.Definition) error {
	_, full := s.queues.CheckRoom(t.Stream, t.ID, who)
	return cmp.Or(s.checkQueueName(t, d), full)
}

// checkQueueName compares names within the topic, or a user of one topic could take them from all others. Only Kafka's
// clients, whose groups span topics, are held to more.
func (s *state) checkQueueName(t *Topic, d *queues.Definition) error {
	topic := s.authorizer().nameOf(t)
	switch k, coordinated := cow.Find(&s.coordinated.records, d.Name); {
	case s.queues.Has(t.Stream, t.ID, d.Name):
		return galgo.Errorf(galgo.CodeConsumerGroupNameAlreadyExists, "topic %q already has a queue %q", topic, d.Name)
	case cow.Has(s.groups.names, groupName(t.key(), d.Name)), d.ShareGroup && coordinated && !s.groups.isEmpty(k):
		return galgo.Errorf(CodeOtherKindOfGroup, "%q is a consumer group, so it cannot be a queue of topic %q; choose another name, or delete the group", d.Name, topic)
	case t.NextConsumerGroup >= ConsumerGroupsMax:
		return galgo.Errorf(galgo.CodeError, "topic %q has used up its ids for consumer groups and queues; use another topic", topic)
	}
	return nil
}

// CodeOtherKindOfGroup refuses a queue with the name of a consumer group, and the reverse. Clients would take
// CodeConsumerGroupNameAlreadyExists for success.
const CodeOtherKindOfGroup = galgo.CodeInvalidConsumerGroupName

// alterQueue reports every refusal as outdated, as alterSubject does.
func (s *state) alterQueue(c call, change queues.Change) (res result) {
	q, err := s.queueAfter(s.users.actorOf(c.user), &change)
	switch {
	case err != nil:
		return outdated()
	case change.Action == queues.Delete:
		s.queues.Remove(&q)
		if change.Remember && s.level.Has(schema.DeletedQueues) {
			s.queues.Remember(&q, s.timestamp)
		}
		s.revision++
		changes := []Change{{Kind: ConsumerGroupRemoved, Stream: q.Stream, Topic: q.Topic, ConsumerGroup: q.ID}}
		if q.Own.Ordered {
			changes = append(changes, s.unsettleKeys(s.catalog.TopicOfQueue(&q))...)
		}
		return result{changes: changes}
	case change.Action == queues.Create:
		t := *s.catalog.TopicOfQueue(&q)
		t.NextConsumerGroup++
		s.catalog.putTopic(&t)
		options, _ := s.optionsForBacklog(&t, change.Backlog) // queueAfter has seen the error.
		if options != t.Options {
			res.changes = s.replaceOptions(&t, options)
		}
	}
	s.queues.Put(&q)
	return res
}

// fitsQueue reports whether a queue has a topic that has issued its id, and no consumer group has its id or name.
func (s *state) fitsQueue(q *queues.Queue) bool {
	t, code := s.catalog.topic(galgo.NumericID(q.Stream), galgo.NumericID(q.Topic))
	return s.level.Has(CapabilityOfQueue(q.Own.AsPatch())) && code == galgo.CodeOK && uint64(q.ID) < t.NextConsumerGroup &&
		!cow.Has(s.groups.records, t.key().group(q.ID)) && !cow.Has(s.groups.names, groupName(t.key(), q.Name))
}

func (s *state) decodeQueues(r *stored.Reader) { s.queues.DecodeSection(r, s.fitsQueue) }
