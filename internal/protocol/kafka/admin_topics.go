package kafka

import (
	"cmp"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/topics"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

func createTopics(r *request, q *kmsg.CreateTopicsRequest) kmsg.Response {
	if !r.reserve(len(q.Topics) * len(schema.TopicConfigSpecs)) {
		return nil
	}
	response := kmsg.NewPtrCreateTopicsResponse()
	items := distinctItems(q.Topics, func(t kmsg.CreateTopicsRequestTopic) string { return t.Topic })
	response.Topics = together(r, items, func(r *request, named namedItem[kmsg.CreateTopicsRequestTopic]) kmsg.CreateTopicsResponseTopic {
		item, plan, d := &named.item, topics.Plan{}, namedTwice
		if !named.isRepeated {
			d = r.retry(func() (d apiError) {
				plan, d = r.createTopic(item, q.ValidateOnly)
				return d
			})
		}
		if d.code == kerr.TopicAuthorizationFailed.Code && !q.ValidateOnly { // rejected before it reached the broker's audit log
			r.audit(galgo.CodeUnauthorized, item.Topic)
		}
		t := kmsg.NewCreateTopicsResponseTopic()
		t.Topic, t.ErrorCode, t.ErrorMessage = item.Topic, d.code, d.text
		if !d.failed() {
			r.describeCreated(&t, plan)
		}
		return t
	})
	return response
}

func (r *request) describeCreated(t *kmsg.CreateTopicsResponseTopic, plan topics.Plan) {
	path, _ := topics.PathOf(plan.Name)
	if created, err := r.conn.View().Topic(galgo.NamedID(path.Stream), galgo.NamedID(path.Topic)); err == nil {
		t.TopicID = topicID(created)
	}
	if !r.conn.View().Decide(r.session.Actor, policy.ACLDescribeConfigs.On(policy.ACLOnTopic, plan.Name), true) {
		t.ConfigErrorCode = kerr.TopicAuthorizationFailed.Code
		return
	}
	rules := topics.RulesOf(r.conn)
	t.NumPartitions, t.ReplicationFactor = int32(plan.Added), int16(rules.ShownFactor(&plan.Options))
	for _, c := range describeSettings(rules.ResolveNew(plan.Options, plan.Added)) {
		t.Configs = append(t.Configs, kmsg.CreateTopicsResponseTopicConfig{Name: c.Name, Value: c.Value, Source: int8(c.Source)})
	}
}

func (r *request) createTopic(t *kmsg.CreateTopicsRequestTopic, validateOnly bool) (topics.Plan, apiError) {
	declared := topics.Declaration{Name: t.Topic, Partitions: int(t.NumPartitions), Factor: int(t.ReplicationFactor)}
	for _, c := range t.Configs {
		declared.Configs = append(declared.Configs, topics.Config{Name: c.Name, Value: c.Value})
	}
	if d := r.assign(&declared, t.ReplicaAssignment); d.failed() {
		_, err := r.editor().CheckNewName(t.Topic) // A program that creates its topics at each start must learn that they exist.
		return topics.Plan{}, cmp.Or(r.refusal(err), d)
	}
	plan, err := r.editor().PlanCreation(declared)
	return plan, r.carryOut(plan, err, validateOnly)
}

// assign gives a new topic the partitions and replicas of an assignment, unless that is empty.
func (r *request) assign(t *topics.Declaration, assignment []kmsg.CreateTopicsRequestTopicReplicaAssignment) apiError {
	if len(assignment) == 0 {
		return apiError{}
	}
	if t.Partitions != -1 || t.Factor != -1 {
		return newAPIError(kerr.InvalidRequest, "give an assignment of replicas, or numbers of partitions and replicas, not both")
	}
	lists, d := byPartition(assignment)
	if !d.failed() {
		t.Partitions, t.Factor = len(lists), len(lists[0])
		t.Nodes, d = requestedNodes(r, lists, t.Factor)
	}
	return d
}

// autoCreate creates a topic that a Metadata request names.
func (r *request) autoCreate(name string) (broker.Entry, int16) {
	r.outcome = galgo.CodeOK
	_, d := r.createTopic(&kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}, false)
	switch d.code {
	case 0, kerr.TopicAlreadyExists.Code:
		r.refreshed = false
		return r.topic(name, [16]byte{})
	case kerr.NotController.Code, kerr.RequestTimedOut.Code, kerr.ThrottlingQuotaExceeded.Code:
		return broker.Entry{}, kerr.LeaderNotAvailable.Code
	case kerr.TopicAuthorizationFailed.Code:
		if path, _ := topics.PathOf(name); !r.conn.View().WouldAllow(r.session.Actor, metadata.RuleSend, path.Stream, path.Topic) &&
			!r.conn.View().Forbids(r.session.Actor, policy.ACLCreate.On(policy.ACLOnTopic, name)) {
			return broker.Entry{}, kerr.UnknownTopicOrPartition.Code // a consumer may start before another client creates its topic
		}
		r.conn.Warn("topic not created for a Kafka client: create it, or give the user manage_topics on its stream, and manage_streams if that is missing too",
			slog.String("topic", name))
		return broker.Entry{}, d.code
	default:
		return broker.Entry{}, d.code
	}
}

func deleteTopics(r *request, q *kmsg.DeleteTopicsRequest) kmsg.Response {
	for _, name := range q.TopicNames {
		q.Topics = append(q.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &name})
	}
	response := kmsg.NewPtrDeleteTopicsResponse()
	key := func(t kmsg.DeleteTopicsRequestTopic) partitionName {
		return partitionName{topic: textOf(t.Topic), id: t.TopicID}
	}
	response.Topics = together(r, distinctItems(q.Topics, key), func(r *request, named namedItem[kmsg.DeleteTopicsRequestTopic]) kmsg.DeleteTopicsResponseTopic {
		item := &named.item
		t := kmsg.DeleteTopicsResponseTopic{Topic: item.Topic, TopicID: item.TopicID}
		d := r.retry(func() apiError {
			if named.isRepeated {
				return namedTwice
			}
			if (textOf(item.Topic) == "") == (item.TopicID == [16]byte{}) {
				return newAPIError(kerr.InvalidRequest, "give either the name of a topic or its id")
			}
			e, d := r.managed(textOf(item.Topic), item.TopicID, metadata.RuleDeleteTopic)
			if d.failed() {
				return d
			}
			t.Topic, t.TopicID = new(e.FullName()), topicID(e.Topic)
			return mutate(r, e.Topic.Partitions, func() apiError {
				if item.TopicID != [16]byte{} {
					deletion := metadata.TopicDeletion{Stream: e.Stream.ID, Topic: e.Topic.ID, CreatedAt: e.Topic.CreatedAt}
					return r.change(*t.Topic, schema.OperationDeleteTopicByID, deletion)
				}
				stream, topic := identifiers(e)
				return r.change(*t.Topic, schema.OperationDeleteTopic, schema.TopicRequest{Stream: stream, Topic: topic})
			})
		})
		t.ErrorCode, t.ErrorMessage = d.code, d.text
		return t
	})
	return response
}

func createPartitions(r *request, q *kmsg.CreatePartitionsRequest) kmsg.Response {
	response := kmsg.NewPtrCreatePartitionsResponse()
	items := distinctItems(q.Topics, func(t kmsg.CreatePartitionsRequestTopic) string { return t.Topic })
	response.Topics = together(r, items, func(r *request, named namedItem[kmsg.CreatePartitionsRequestTopic]) kmsg.CreatePartitionsResponseTopic {
		d := namedTwice
		if !named.isRepeated {
			d = r.retry(func() apiError { return r.growTopic(&named.item, q.ValidateOnly) })
		}
		return kmsg.CreatePartitionsResponseTopic{Topic: named.item.Topic, ErrorCode: d.code, ErrorMessage: d.text}
	})
	return response
}

func (r *request) growTopic(item *kmsg.CreatePartitionsRequestTopic, validateOnly bool) apiError {
	e, d := r.managed(item.Topic, [16]byte{}, metadata.RuleAddPartitions)
	if d.failed() {
		return d
	}
	has := int(e.Topic.Partitions)
	added := int(item.Count) - has
	switch {
	case added < 1 || added > metadata.ConfiguredPartitionsMax:
		return newAPIError(kerr.InvalidPartitions, "topic %q already has %d partitions: want %d to %d", item.Topic, has, has+1, has+metadata.ConfiguredPartitionsMax)
	case len(item.Assignment) != 0 && len(item.Assignment) != added:
		return newAPIError(kerr.InvalidReplicaAssignment, "%d assignments for %d new partitions: want one for each", len(item.Assignment), added)
	}
	lists := mapped(item.Assignment, func(a kmsg.CreatePartitionsRequestTopicAssignment) []int32 { return a.Replicas })
	shown := topics.RulesOf(r.conn).ShownFactor(&e.Topic.Options)
	factor := min(shown, r.server.replicas(&e.Topic.Options))
	for i, ids := range lists {
		if len(ids) == shown && slices.Equal(ids, repeated(ids[:factor:factor], shown)) {
			lists[i] = ids[:factor]
		}
	}
	if len(lists) > 0 && e.Topic.Options.DeclaredFactor() == 0 { // The client may have declared fewer, which an earlier release has not stored.
		factor = min(factor, len(lists[0]))
	}
	nodes, d := requestedNodes(r, lists, factor)
	if d.failed() {
		return d
	}
	plan, err := r.editor().PlanGrowth(e, uint32(added), nodes)
	return r.carryOut(plan, err, validateOnly)
}
