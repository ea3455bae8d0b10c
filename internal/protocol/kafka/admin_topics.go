package kafka

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/permission"
)

// commonReplicationFactor is accepted even by a single node: many applications request it, and do
// not start without their topics.
const commonReplicationFactor = 3

// topicPlan is a validated topic that is about to be created.
type topicPlan struct {
	name       string
	partitions uint32
	options    schema.TopicOptions
}

func createTopics(r *request, q *kmsg.CreateTopicsRequest) kmsg.Response {
	if !r.reserve(len(q.Topics) * len(topicConfigs)) {
		return nil
	}
	response := kmsg.NewPtrCreateTopicsResponse()
	times := timesNamed(q.Topics, func(t kmsg.CreateTopicsRequestTopic) string { return t.Topic })
	for _, item := range q.Topics {
		plan, d := r.planTopic(&item)
		if times[item.Topic] > 1 {
			d = namedTwice
		}
		if !d.failed() {
			d = r.retry(func() apiError { return r.createTopic(plan, q.ValidateOnly) })
		}
		if d.code == kerr.TopicAuthorizationFailed.Code && !q.ValidateOnly { // rejected before it reached the broker's audit log
			r.audit(galgo.CodeUnauthorized, item.Topic)
		}
		t := kmsg.NewCreateTopicsResponseTopic()
		t.Topic, t.ErrorCode, t.ErrorMessage = item.Topic, d.code, d.text
		if !d.failed() {
			r.describeCreated(&t, plan)
		}
		response.Topics = append(response.Topics, t)
	}
	return response
}

func (r *request) describeCreated(t *kmsg.CreateTopicsResponseTopic, plan topicPlan) {
	path, _ := pathOf(plan.name)
	if created, err := r.conn.View().Topic(galgo.NamedID(path.Stream), galgo.NamedID(path.Topic)); err == nil {
		t.TopicID = topicID(created)
	}
	if !r.conn.View().Decide(r.session.Actor, metadata.ACLDescribeConfigs.On(metadata.ACLOnTopic, plan.name), true) {
		t.ConfigErrorCode = kerr.TopicAuthorizationFailed.Code
		return
	}
	t.NumPartitions, t.ReplicationFactor = int32(plan.partitions), int16(r.server.replicas(&plan.options))
	for _, c := range r.server.describeTopic(&plan.options, plan.partitions) {
		t.Configs = append(t.Configs, kmsg.CreateTopicsResponseTopicConfig{Name: c.Name, Value: c.Value, Source: int8(c.Source)})
	}
}

func (r *request) planTopic(t *kmsg.CreateTopicsRequestTopic) (plan topicPlan, d apiError) {
	partitions, replicas, rules := int(t.NumPartitions), int(t.ReplicationFactor), r.server.broker.ReplicaRules()
	switch assigned := len(t.ReplicaAssignment); {
	case assigned > 0 && (partitions != -1 || replicas != -1):
		return plan, newAPIError(kerr.InvalidRequest, "give an assignment of replicas, or numbers of partitions and replicas, not both")
	case assigned > 0: // The cluster chooses the nodes, and takes only their number.
		partitions = assigned
		if rules.Placed {
			replicas = len(t.ReplicaAssignment[0].Replicas)
		}
	case partitions == -1:
		partitions = r.server.cfg.Kafka.Partitions
	}
	switch {
	case partitions < 1 || partitions > metadata.PartitionsPerRequestMax:
		return plan, newAPIError(kerr.InvalidPartitions, "%d partitions: want 1 to %d; more can be added later", partitions, metadata.PartitionsPerRequestMax)
	case replicas == 0 || replicas < -1 || !rules.Placed && replicas > max(rules.Nodes, commonReplicationFactor):
		return plan, newAPIError(kerr.InvalidReplicationFactor, "replication factor %d: want -1 or %d", replicas, defaultFactor(rules))
	}
	configs := map[string]string{}
	for _, c := range t.Configs {
		if d := setConfig(configs, c.Name, c.Value); d.failed() {
			return plan, d
		}
	}
	options := initialOptions(configs, r.conn.View().Level())
	if rules.Placed && replicas > 0 && (replicas == 1 || replicas > commonReplicationFactor || rules.Nodes >= commonReplicationFactor) {
		options = options.WithReplicationFactor(replicas)
	}
	options, err := rules.Complete(options)
	if err != nil {
		return plan, newAPIError(kerr.InvalidReplicationFactor, "%s", detailOf(err))
	}
	if d := r.server.checkGuarantees(configs, &options); d.failed() {
		return plan, d
	}
	r.server.addDefaultRetention(configs)
	plan = topicPlan{name: t.Topic, partitions: uint32(partitions)}
	plan.options, d = withConfigs(options, configs, plan.partitions)
	return plan, d
}

// createTopic creates a topic, and its stream if the stream does not exist.
func (r *request) createTopic(plan topicPlan, validateOnly bool) apiError {
	path, ok := pathOf(plan.name)
	if !ok || isOffsetsTopic(r, plan.name, [16]byte{}) {
		return topicError(kerr.InvalidTopicException.Code, plan.name)
	}
	hasStream, code := r.conn.CanCreate(r.session, path)
	switch {
	case code == galgo.CodeUnauthorized && !hasStream:
		r.outcome = code
		return newAPIError(kerr.TopicAuthorizationFailed, "topic %q belongs in stream %q, which the user may not create: see galgo stream create; %s", plan.name, path.Stream, permission.Lacking(permission.ManageStreams))
	case code == galgo.CodeUnauthorized:
		r.outcome = code
		return lacking(r, permission.ManageTopics, plan.name)
	case code == galgo.CodeTooManyTopics:
		r.outcome = code
		return newAPIError(kerr.PolicyViolation, "topic %q: stream %q has reached the limit %s; delete topics, or use a name with another prefix before the first dot",
			plan.name, path.Stream, metadata.LimitTopicsPerStream)
	case code != galgo.CodeOK:
		return r.brokerError(code, plan.name)
	}
	if d := r.checkUpgraded(); d.failed() && plan.options.Configs != "" {
		return d
	}
	if validateOnly {
		return apiError{}
	}
	return mutate(r, plan.partitions, func() apiError {
		if !hasStream {
			code = r.change(schema.OperationCreateStream, schema.CreateStreamRequest{Name: path.Stream})
		}
		if code == galgo.CodeOK || code == galgo.CodeStreamNameAlreadyExists {
			code = r.change(plan.change(path))
		}
		return r.brokerError(code, plan.name)
	})
}

// change returns the metadata change that creates the topic. Without options of its own it uses the operation
// that earlier releases know.
func (p *topicPlan) change(path broker.Path) (schema.Operation, schema.Body) {
	stream := galgo.NamedID(path.Stream)
	if p.options.Configs == "" && p.options.ReplicationFactor == 0 && !p.options.Explicit(galgo.OptionKeyHash) {
		return schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: stream, Partitions: p.partitions, Name: path.Topic}
	}
	return schema.OperationCreateConfiguredTopic, metadata.ConfiguredTopic{Stream: stream, Partitions: p.partitions, Name: path.Topic, Options: p.options}
}

// autoCreate creates a topic that a Metadata request names.
func (r *request) autoCreate(name string) (broker.Entry, int16) {
	r.outcome = galgo.CodeOK
	plan, d := r.planTopic(&kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1})
	if !d.failed() {
		d = r.createTopic(plan, false)
	}
	switch d.code {
	case 0, kerr.TopicAlreadyExists.Code:
		r.refreshed = false
		return r.topic(name, [16]byte{})
	case kerr.NotController.Code, kerr.RequestTimedOut.Code, kerr.ThrottlingQuotaExceeded.Code:
		return broker.Entry{}, kerr.LeaderNotAvailable.Code
	case kerr.TopicAuthorizationFailed.Code:
		if path, _ := pathOf(name); !r.conn.View().WouldAllow(r.session.Actor, metadata.RuleSend, path.Stream, path.Topic) &&
			!r.conn.View().Forbids(r.session.Actor, metadata.ACLCreate.On(metadata.ACLOnTopic, name)) {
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
	for _, item := range q.Topics {
		t := kmsg.DeleteTopicsResponseTopic{Topic: item.Topic, TopicID: item.TopicID}
		d := r.retry(func() apiError {
			if textOf(item.Topic) != "" && item.TopicID != [16]byte{} {
				return newAPIError(kerr.InvalidRequest, "give the name of a topic or its id, not both")
			}
			e, d := r.managed(textOf(item.Topic), item.TopicID, metadata.RuleDeleteTopic)
			if d.failed() {
				return d
			}
			t.Topic, t.TopicID = new(e.FullName()), topicID(e.Topic)
			return mutate(r, e.Topic.Partitions, func() apiError {
				if item.TopicID != [16]byte{} && r.conn.View().Level() >= schema.Level5 {
					deletion := metadata.TopicDeletion{Stream: e.Stream.ID, Topic: e.Topic.ID, CreatedAt: e.Topic.CreatedAt}
					return r.brokerError(r.change(schema.OperationDeleteTopicByID, deletion), *t.Topic)
				}
				stream, topic := identifiers(e)
				return r.brokerError(r.change(schema.OperationDeleteTopic, schema.TopicRequest{Stream: stream, Topic: topic}), *t.Topic)
			})
		})
		t.ErrorCode, t.ErrorMessage = d.code, d.text
		response.Topics = append(response.Topics, t)
	}
	return response
}

func createPartitions(r *request, q *kmsg.CreatePartitionsRequest) kmsg.Response {
	response := kmsg.NewPtrCreatePartitionsResponse()
	times := timesNamed(q.Topics, func(t kmsg.CreatePartitionsRequestTopic) string { return t.Topic })
	for _, item := range q.Topics {
		d := namedTwice
		if times[item.Topic] == 1 {
			d = r.retry(func() apiError { return r.growTopic(&item, q.ValidateOnly) })
		}
		response.Topics = append(response.Topics, kmsg.CreatePartitionsResponseTopic{Topic: item.Topic, ErrorCode: d.code, ErrorMessage: d.text})
	}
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
	case added < 1 || added > metadata.PartitionsPerRequestMax:
		return newAPIError(kerr.InvalidPartitions, "topic %q already has %d partitions: want %d to %d", item.Topic, has, has+1, has+metadata.PartitionsPerRequestMax)
	case len(item.Assignment) != 0 && len(item.Assignment) != added:
		return newAPIError(kerr.InvalidReplicaAssignment, "%d assignments for %d new partitions: want one for each", len(item.Assignment), added)
	}
	return r.alter(e, configsOf(&e.Topic.Options, e.Topic.Partitions), uint32(added), validateOnly)
}
