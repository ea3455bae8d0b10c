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
// know those, so the check comes before the log, and once more behind the fence of key_fence.go.

// JobsUnfinishedAdvice follows the text of galgo.CodeJobsUnfinished.
const JobsUnfinishedAdvice = "stop the producers, and let the queue finish its jobs or cancel them; one partition serves any number of workers"

// CheckKeyMove returns a *galgo.Error if ordered queues forbid that a topic gets this number of partitions and this hash.
func CheckKeyMove(q *Query, t *metadata.Topic, partitions uint32, hash galgo.KeyHash) error {
	if partitions != t.Partitions {
		return q.refuseUnfinished(t, "another number of partitions would move keys", func(fetch.Jobs) bool { return true })
	}
	if hash == t.Options.KeyHash || hash == galgo.KeyHashCustom {
		return nil
	}
	return q.refuseUnfinished(t, "the hash "+hash.String()+" would move keys", func(jobs fetch.Jobs) bool {
		keys := q.conn.fetcher.FindMisplaced(q.ctx, t, hash, jobs)
		return keys.Misplaced || !keys.Ended || keys.Hidden && hash != galgo.KeyHashIggy
	})
}

// refuseUnfinished returns an error if an ordered queue of a topic has unfinished jobs that a change harms.
func (q *Query) refuseUnfinished(t *metadata.Topic, change string, harms func(fetch.Jobs) bool) error {
	if !q.runsQueues(t) {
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

// admitKeyMoves is CheckKeyMove for any change, and logs why it refuses. Of a bundle it marks only the parts. All other errors are
// left to the metadata, which thus tells a user without the permission nothing about queues.
func admitKeyMoves(f *keyFences, change *Change) galgo.Code {
	if change.Operation == schema.OperationBundle {
		return admitKeyMovesOfBundle(f, change)
	}
	q := f.query()
	after, ok := q.view.PlacementAfter(q.by.Actor, change.Operation, change.Body)
	if !ok {
		return galgo.CodeOK
	}
	err := CheckKeyMove(q, after.Topic, after.Partitions, after.Hash)
	if err == nil && q.view.NeedsFence(after.Topic, after.Partitions, after.Hash) && q.runsQueues(after.Topic) {
		err = f.fence(after)
	}
	if err != nil {
		q.conn.Warn("a change of a topic is refused", slog.String("reason", err.Error()))
	}
	code, _ := galgo.CodeOf(err)
	return code
}

func admitKeyMovesOfBundle(f *keyFences, change *Change) galgo.Code {
	parts, err := schema.DecodeBundle(change.Body)
	for i, p := range parts {
		if err != nil || p.Code != galgo.CodeOK || !p.Operation.Bundles() {
			continue
		}
		switch code := admitKeyMoves(f, &Change{Operation: p.Operation, Body: p.Body}); {
		case code.Retriable():
			return code
		case code != galgo.CodeOK:
			parts[i].Code, parts[i].Body = code, nil
			*change = ChangeOf(schema.OperationBundle, parts)
		}
	}
	return galgo.CodeOK
}

func (q *Query) runsQueues(t *metadata.Topic) bool {
	_, mirrored := q.view.MirrorOf(t)
	return !mirrored && !q.view.IsRestoring(t)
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
