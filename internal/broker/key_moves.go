package broker

import (
	"context"
	"errors"
	"log/slog"
	"strings"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/broker/dispatch"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

// A change that moves keys lets a new job of a key overtake the unfinished ones in its former partition. Only the partitions
// know those, so the check comes before the log. It is repeated afterwards, for the jobs that have arrived meanwhile.

// JobsUnfinishedAdvice follows the text of galgo.CodeJobsUnfinished.
const JobsUnfinishedAdvice = "stop the producers, and let the queue finish its jobs or cancel them; one partition serves any number of workers"

// CheckKeyMove returns a *galgo.Error if ordered queues forbid that a topic gets this number of partitions and this hash.
func CheckKeyMove(q *Query, t *metadata.Topic, partitions uint32, hash galgo.KeyHash) error {
	switch {
	case partitions != t.Partitions:
		return q.checkKeyMove(t, schema.MoveByPartitions, hash)
	case hash != t.Options.KeyHash && hash != galgo.KeyHashCustom:
		return q.checkKeyMove(t, schema.MoveByHash, hash)
	}
	return nil
}

func (q *Query) checkKeyMove(t *metadata.Topic, move schema.KeyMove, hash galgo.KeyHash) error {
	if move == schema.MoveByPartitions {
		return q.refuseUnfinished(t, "another number of partitions would move keys", func(fetch.Jobs) bool { return true })
	}
	hashes, _ := t.Options.SettledHashes()
	return q.refuseUnfinished(t, "the hash "+hash.String()+" would move keys", func(jobs fetch.Jobs) bool {
		_, found, ended := q.conn.fetcher.FindMisplaced(q.ctx, t, hash, jobs)
		return found || !ended || hashes&schema.HiddenKeys != 0
	})
}

// endKeyMove ends the open move of a topic's keys if it harms no job, and waits until this node has applied that. Behind the barriers
// the primaries know of the move, and so refuse the batches that were checked before it.
func (c *Conn) endKeyMove(ctx context.Context, s *Session, t *metadata.Topic) bool {
	own := c.Fork(c.Protocol) // Another goroutine of the connection may be reading.
	q, moves := own.QueryNode(ctx, s), t.Options.KeyMoves()
	c.waiter.Flush()
	if len(q.awaitBarriers(t, nil)) > 0 {
		return false
	}
	err := q.checkKeyMove(t, moves.Open, t.Options.KeyHash)
	if err != nil {
		c.Warn("a topic takes no messages until its ordered queue has finished the jobs that arrived while its keys were moved", slog.String("reason", err.Error()))
		return false
	}
	end := metadata.KeyMoveEnd{Stream: t.Stream, Topic: t.ID, CreatedAt: t.CreatedAt, Count: moves.Count}
	reply, ok := own.propose(ctx, metadata.Request{Operation: schema.OperationEndKeyMove, Body: end.Encode()}, nil)
	return ok && reply.Outcome == metadata.OutcomeReply && own.Reach(ctx, reply.Op)
}

// endKeyMoves follows a change of topics. The next batch would end their moves too, but by then a seek or a new queue may have
// brought back jobs from before.
func (c *Conn) endKeyMoves(ctx context.Context, s *Session, changed []*metadata.Topic) {
	for _, old := range changed {
		t, err := c.broker.backend.View().Topic(galgo.NumericID(old.Stream), galgo.NumericID(old.ID))
		if err == nil && t.Options.KeyMoves().Open != schema.NoKeyMove {
			c.endKeyMove(ctx, s, t)
		}
	}
}

// refuseUnfinished returns an error if an ordered queue of a topic has unfinished jobs that a change harms.
func (q *Query) refuseUnfinished(t *metadata.Topic, change string, harms func(fetch.Jobs) bool) error {
	if _, mirrored := q.view.MirrorOf(t); mirrored || q.view.IsRestoring(t) { // Its queues do not run.
		return nil
	}
	e, _ := entryOf(q.view, t.Stream, t.ID)
	caller := q.conn.Dispatch(q.ctx, q.by.Actor)
	for queue := range q.view.Queues().OfTopic(t.Stream, t.ID) {
		if !queue.Own.Ordered {
			continue
		}
		for _, source := range dispatch.SourcesOf(q.view, t, queue) {
			var jobs fetch.Jobs
			var exist bool
			code := q.conn.Retry(q.ctx, func() (code galgo.Code) {
				jobs, exist, code = caller.Unfinished(source)
				return code
			})
			switch {
			case code != galgo.CodeOK:
				return galgo.Errorf(galgo.CodeTransientNotAccepted, "topic %q: partition %d does not say whether the ordered queue %q has unfinished jobs; try again",
					e.FullName(), source.Partition.ID, queue.Name)
			case exist && harms(jobs):
				return galgo.Errorf(galgo.CodeJobsUnfinished, "topic %q: %s, and break the order of queue %q, which has unfinished jobs; %s", e.FullName(), change, queue.Name, JobsUnfinishedAdvice)
			}
		}
	}
	return nil
}

// admitKeyMoves is CheckKeyMove for any change, and logs why it refuses. Of a bundle it marks only the parts. It returns the topics
// that may be changed. All other errors are left to the metadata, which thus tells a user without the permission nothing about queues.
func admitKeyMoves(q *Query, change *Change) (admitted []*metadata.Topic, _ galgo.Code) {
	if change.Operation == schema.OperationBundle {
		return admitKeyMovesOfBundle(q, change)
	}
	after, ok := q.view.PlacementAfter(q.by.Actor, change.Operation, change.Body)
	if !ok {
		return nil, galgo.CodeOK
	}
	err := CheckKeyMove(q, after.Topic, after.Partitions, after.Hash)
	if err != nil {
		q.conn.Warn("a change of a topic is refused", slog.String("reason", err.Error()))
		code, _ := galgo.CodeOf(err)
		return nil, code
	}
	return []*metadata.Topic{after.Topic}, galgo.CodeOK
}

func admitKeyMovesOfBundle(q *Query, change *Change) (admitted []*metadata.Topic, _ galgo.Code) {
	parts, err := schema.DecodeBundle(change.Body)
	for i, p := range parts {
		if err != nil || p.Code != galgo.CodeOK || !p.Operation.Bundles() {
			continue
		}
		topics, code := admitKeyMoves(q, &Change{Operation: p.Operation, Body: p.Body})
		switch {
		case code.Retriable():
			return nil, code
		case code != galgo.CodeOK:
			parts[i].Code, parts[i].Body = code, nil
			*change = ChangeOf(schema.OperationBundle, parts)
		}
		admitted = append(admitted, topics...)
	}
	return admitted, galgo.CodeOK
}

// topicOfKeySubject returns the topic with an ordered queue whose keys serializers encode by a subject.
func topicOfKeySubject(view *metadata.View, name subjects.Name) (*metadata.Topic, bool) {
	fullName, ofKeys := strings.CutSuffix(name.Subject, keySubjectSuffix)
	stream, topic, named := topicname.Split(fullName)
	if !ofKeys || !named || name.Context != "" {
		return nil, false
	}
	t, err := view.Topic(galgo.NamedID(stream), galgo.NamedID(topic))
	return t, err == nil && view.Queues().HasOrdered(t.Stream, t.ID)
}

const keySubjectSuffix = "-key"

// CheckNextVersion implements schemas.Conn. The id of its schema is a part of an encoded key, so a new version gives every key
// a second spelling, in another partition.
func (c registryConn) CheckNextVersion(ctx context.Context, name subjects.Name) error {
	q := c.QueryNode(ctx, &Session{Actor: c.who.Actor})
	t, ok := topicOfKeySubject(q.view, name)
	if _, missing := q.view.Registry().Subject(name, subjects.WithDeleted); !ok || missing != nil {
		return nil
	}
	refusal, refused := errors.AsType[*galgo.Error](q.refuseUnfinished(t, "another schema would change the bytes of all keys", func(fetch.Jobs) bool { return true }))
	switch {
	case !refused:
		return nil
	case refusal.Code.Retriable():
		return subjects.Errorf(subjects.TemporarilyUnavailable, "%s", refusal.Detail)
	}
	return subjects.Errorf(subjects.NotPermitted, "%s", refusal.Detail)
}
