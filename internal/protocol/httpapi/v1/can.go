package v1

import (
	"net/http"

	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/subjects"
)

// The results of admin calls are shared with the other protocols, so /v1 adds to them here what the caller may do.

// rights says what the caller may do with a resource.
type rights map[string]bool

type queueWithRights struct {
	adminapi.QueueInfo
	Can rights `json:"can"`
}

type subjectWithRights struct {
	adminapi.SubjectConfig
	Can rights `json:"can"`
}

// withRights adds the member can to the result of a read that has one. After a change, the query may be too old to tell.
func (r *request) withRights(q *broker.Query, in, result any) any {
	queue, isQueue := result.(adminapi.QueueInfo)
	config, isConfig := result.(adminapi.SubjectConfig)
	switch {
	case r.Method != http.MethodGet:
	case isQueue:
		return queueWithRights{queue, r.queueRights(q, queue.Name)}
	case isConfig:
		return subjectWithRights{config, r.subjectRights(q, subjects.ParseName(in.(*adminapi.NamedSubject).Subject))}
	}
	return result
}

func (r *request) queueRights(q *broker.Query, name string) rights {
	view, who := q.View().Unreported(), r.Who.Actor
	e, _ := broker.LookUp(q.View(), broker.Path{Stream: r.path.Stream, Topic: r.path.Topic})
	t := e.Topic // It is nil if the topic has been deleted or renamed since the call.
	manages := func(op policy.ACLOperation) bool {
		return t != nil && view.AllowsQueue(who, op, t, name) && view.AuthorizeQueueManager(who, op, t, name) == nil
	}
	return rights{
		"read_jobs": t != nil && view.Allows(who, metadata.RulePoll, t.Stream, t.ID),
		"change":    manages(policy.ACLAlterConfigs), "delete": manages(policy.ACLDelete),
	}
}

func (r *request) subjectRights(q *broker.Query, name subjects.Name) rights {
	may := func(op policy.ACLOperation) bool { return q.View().Unreported().MayUseSubject(r.Who.Actor, op, name) }
	return rights{"register": may(policy.ACLWrite), "configure": may(policy.ACLAlterConfigs), "delete": may(policy.ACLDelete)}
}

func groupRights(q *broker.Query, e broker.Entry) rights {
	return rights{"seek": q.MaySeek(e), "delete": q.MayOnGroup(policy.ACLDelete, e)}
}

type wholeGroupWithRights struct {
	adminapi.WholeGroup
	Topics []groupTopicWithRights `json:"topics"` // hides that of WholeGroup
}

type groupTopicWithRights struct {
	adminapi.WholeGroupTopic
	Can rights `json:"can"`
}

func withRightsInTopics(q *broker.Query, g adminapi.WholeGroup) wholeGroupWithRights {
	parts, _ := q.GroupParts(g.Name) // The same query has just found them.
	byTopic := map[string]rights{}
	for _, e := range parts {
		byTopic[e.FullName()] = groupRights(q, e)
	}
	topics := []groupTopicWithRights{}
	for _, t := range g.Topics {
		topics = append(topics, groupTopicWithRights{t, byTopic[t.Name]})
	}
	return wholeGroupWithRights{g, topics}
}
