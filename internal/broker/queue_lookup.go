package broker

import (
	"cmp"
	"context"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition/queue"
)

// Queue is a queue with its topic and partitions, as one view has them.
type Queue struct {
	*queues.Queue
	In      Entry
	Sources []dispatch.Source // by the id of the partition
}

// Source returns one partition, or an error for the client.
func (q Queue) Source(partition uint32) (dispatch.Source, error) {
	if partition >= uint32(len(q.Sources)) {
		return dispatch.Source{}, galgo.Errorf(galgo.CodePartitionNotFound, "topic %q has no partition %d; it has %d, counted from 0", q.In.FullName(), partition, len(q.Sources))
	}
	return q.Sources[partition], nil
}

// ChangeAll returns the same change for each partition.
func (q Queue) ChangeAll(steps ...queue.Step) []dispatch.Change {
	changes := make([]dispatch.Change, len(q.Sources))
	for i, source := range q.Sources {
		changes[i] = dispatch.Change{Source: source, Steps: steps}
	}
	return changes
}

// FindQueue finds a queue on which a user may take an operation, by the full name of its topic.
func FindQueue(ctx context.Context, c *Conn, s *Session, topic, name string, op policy.ACLOperation) (q Queue, _ error) {
	err := lookUpOrRefresh(ctx, c, func(view *metadata.View) (err error) {
		if q.In, err = topicNamed(view, s, topic); err != nil {
			return err
		}
		t := q.In.Topic
		if err := view.AuthorizeQueue(s.Actor, op, t, name); err != nil {
			return err
		}
		if view.IsRestoring(t) {
			return galgo.Errorf(galgo.CodeTransientNotAccepted, "%s; %s", RestoringReason, RestoringAdvice)
		}
		if q.Queue, _ = view.Queues().Get(t.Stream, t.ID, name); q.Queue == nil {
			return cmp.Or(view.MirrorRefusal(t), view.QueueNotFound(t, name))
		}
		q.Sources = dispatch.SourcesOf(view, t, q.Queue)
		return nil
	})
	return q, err
}

// FindTopicNamed is FindTopic for a full name.
func FindTopicNamed(ctx context.Context, c *Conn, s *Session, name string) (e Entry, _ error) {
	err := lookUpOrRefresh(ctx, c, func(view *metadata.View) (err error) {
		e, err = topicNamed(view, s, name)
		return err
	})
	return e, err
}

// lookUpOrRefresh fails only on a fresh view, because the client may have made a change through another node.
func lookUpOrRefresh(ctx context.Context, c *Conn, lookUp func(*metadata.View) error) error {
	if lookUp(c.View()) == nil {
		return nil
	}
	if !c.Refresh(ctx) {
		return ErrorOf(galgo.CodeTransientNotAccepted)
	}
	return lookUp(c.View())
}

func (e Entry) id() topicname.ID {
	return topicname.NewID(e.Topic.CreatedAt, e.Topic.Stream, e.Topic.ID)
}

// topicNamed also takes a name made of the id for any topic, with which workers follow a rename.
func topicNamed(view *metadata.View, s *Session, name string) (Entry, error) {
	e, code := Entry{}, galgo.CodeTopicIDNotFound
	if stream, topic, ok := topicname.Split(name); ok {
		e, code = FindTopic(view, s, galgo.NamedID(stream), galgo.NamedID(topic))
	} else if id, ok := topicname.IDIn(name); ok {
		stream, topic := topicname.Numbers(id)
		if e, code = FindTopic(view, s, galgo.NumericID(stream), galgo.NumericID(topic)); code == galgo.CodeTopicIDNotFound || code == galgo.CodeOK && e.id() != id {
			return Entry{}, galgo.Errorf(galgo.CodeTopicIDNotFound, "the topic with the id %x has been deleted", id)
		}
	}
	switch code {
	case galgo.CodeOK:
		return e, nil
	case galgo.CodeUnauthorized:
		return Entry{}, galgo.Errorf(code, "the user may not use topic %q; grant it a role on the topic", name)
	}
	return Entry{}, galgo.Errorf(code, "there is no topic %.300q; galgo topic list shows the names", name)
}
