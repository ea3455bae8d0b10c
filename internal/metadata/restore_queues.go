package metadata

import (
	"galgo"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/stored"
)

// RestoredQueue is a new queue. The names replace the topic and the users in Queue; that of a user may be empty.
type RestoredQueue struct {
	Stream, Topic, Creator, Exporter string
	// WithTarget means that the dead-letter topic is restored too, and replaces Queue.Target.
	WithTarget bool
	Queue      queues.Queue
}

func (s *state) addRestoredQueue(e *RestoredQueue) error {
	t, ok := s.restoringTopic(e.Stream, e.Topic)
	if !ok {
		return nil
	}
	q := e.Queue
	q.Stream, q.Topic, q.Creator, q.Exporter = t.Stream, t.ID, s.actorNamed(e.Creator), s.actorNamed(e.Exporter)
	if target := s.topicNamed(q.Own.DeadLetterTopic); e.WithTarget && target != nil && s.restore.has(target) {
		q.Target = TargetID(target)
	}
	// The exporter of the backup has not chosen a topic in configs that this cluster had already.
	if name, owner := s.configuredTarget(q.Name); e.Exporter != "" && name != "" && (owner != 0 || !s.restore.last.Whole()) {
		q.Exporter = s.inheritedExporter(q.Exporter, &t, q.Name)
	}
	switch _, taken := s.queues.At(q.Stream, q.Topic, q.ID); {
	case taken || s.queues.Has(q.Stream, q.Topic, q.Name) || !s.fitsQueue(&q):
		return galgo.Errorf(galgo.CodeInvalidCommand, "queue %q with the id %d does not fit into topic %q", q.Name, q.ID, t.Name)
	case s.queues.Len() >= queues.PerClusterMax:
		return exceeds(galgo.CodeTooManyConsumerGroups, "on the queues of a cluster", queues.PerClusterMax)
	}
	s.queues.Put(&q)
	return nil
}

// queuesFollow is no first byte of a subjects.Batch, which comes otherwise.
const queuesFollow = 2

func appendRestoredQueues(b []byte, list []RestoredQueue) []byte {
	if len(list) == 0 {
		return b
	}
	return stored.AppendList(append(b, queuesFollow), list, func(b []byte, e RestoredQueue) []byte {
		return e.Queue.Append(stored.AppendBool(stored.AppendNames(b, e.Stream, e.Topic, e.Creator, e.Exporter), e.WithTarget))
	})
}

func readRestoredQueues(r *stored.Reader) []RestoredQueue {
	if ahead := *r; ahead.Uint8() != queuesFollow {
		return nil
	}
	r.Uint8()
	list := stored.ReadList(r, RestoreBatchMax, 1, func() RestoredQueue {
		return RestoredQueue{r.Name(1, NameMax), r.Name(1, NameMax), r.Name(0, NameMax), r.Name(0, NameMax), r.Bool(), queues.Read(r)}
	})
	if list == nil {
		r.Fail(stored.ErrCorrupt, "the list of queues is empty")
	}
	return list
}
