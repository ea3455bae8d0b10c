package kafka

import (
	"log/slog"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// commonReplicationFactor is accepted even by a single node: many applications request it, and do
// not start without their topics.
const commonReplicationFactor = 3

// topicPlan is a validated topic that is about to be created.
type topicPlan struct {
	name       string
	partitions uint32
	options    schema.TopicOptions
	nodes      metadata.RequestedNodes
}

func createTopics(r *request, q *kmsg.CreateTopicsRequest) kmsg.Response {
	if !r.reserve(len(q.Topics) * len(topicConfigs)) {
		return nil
	}
	response := kmsg.NewPtrCreateTopicsResponse()
	for item, repeated := range distinct(q.Topics, func(t kmsg.CreateTopicsRequestTopic) string { return t.Topic }) {
		plan, d := topicPlan{}, namedTwice
		if !repeated {
			plan, d = declareTopic(r, &item, nativeOptions{}, q.ValidateOnly)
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

func declareTopic(r *request, t *kmsg.CreateTopicsRequestTopic, native nativeOptions, validateOnly bool) (plan topicPlan, d apiError) {
	d = r.retry(func() (d apiError) {
		plan, d = r.createTopic(t, native, validateOnly)
		return d
	})
	if d.code == kerr.TopicAuthorizationFailed.Code && !validateOnly { // rejected before it reached the broker's audit log
		r.audit(galgo.CodeUnauthorized, t.Topic)
	}
	return plan, d
}

func (r *request) describeCreated(t *kmsg.CreateTopicsResponseTopic, plan topicPlan) {
	path, _ := pathOf(plan.name)
	if created, err := r.conn.View().Topic(galgo.NamedID(path.Stream), galgo.NamedID(path.Topic)); err == nil {
		t.TopicID = topicID(created)
	}
	if !r.conn.View().Decide(r.session.Actor, policy.ACLDescribeConfigs.On(policy.ACLOnTopic, plan.name), true) {
		t.ConfigErrorCode = kerr.TopicAuthorizationFailed.Code
		return
	}
	t.NumPartitions, t.ReplicationFactor = int32(plan.partitions), int16(r.server.shownFactor(&plan.options))
	for _, c := range r.server.describeTopic(r.conn.View(), plannedTopic(r.conn.View(), plan.options, plan.partitions)) {
		t.Configs = append(t.Configs, kmsg.CreateTopicsResponseTopicConfig{Name: c.Name, Value: c.Value, Source: int8(c.Source)})
	}
}

func (r *request) planTopic(t *kmsg.CreateTopicsRequestTopic, native nativeOptions) (plan topicPlan, d apiError) {
	partitions, replicas, rules := int(t.NumPartitions), int(t.ReplicationFactor), r.server.broker.ReplicaRules()
	view := r.conn.View()
	switch assigned := len(t.ReplicaAssignment); {
	case assigned > 0 && (partitions != -1 || replicas != -1):
		return plan, newAPIError(kerr.InvalidRequest, "give an assignment of replicas, or numbers of partitions and replicas, not both")
	case assigned > 0:
		lists, d := byPartition(t.ReplicaAssignment)
		if d.failed() {
			return plan, d
		}
		partitions, replicas = assigned, len(lists[0])
		if plan.nodes, d = requestedNodes(r, t.Topic, lists, replicas); d.failed() {
			return plan, d
		}
	case partitions == -1:
		partitions = r.server.cfg.Kafka.Partitions
	}
	switch most := int(metadata.ConfiguredPartitionsAt(view.Level())); {
	case partitions < 1 || partitions > most:
		return plan, newAPIError(kerr.InvalidPartitions, "%d partitions: want 1 to %d; more can be added later", partitions, most)
	case replicas == 0 || replicas < -1 || !rules.Placed && replicas > max(rules.Nodes, commonReplicationFactor):
		return plan, newAPIError(kerr.InvalidReplicationFactor, "replication factor %d: want -1 or %d", replicas, defaultFactor(rules))
	}
	own := map[string]string{}
	if native.compact { // As an update it would leave an inherited retention in effect.
		own[schema.ConfigCleanupPolicy] = "compact"
	}
	for _, c := range t.Configs {
		if d := topicConfigs.set(own, c.Name, c.Value); d.failed() {
			return plan, d
		}
	}
	if d := checkConfigsLevel(own, "", view.Level()); d.failed() {
		return plan, d
	}
	configs := schema.NewTopicConfigs(r.server.withOwn(view, maps.Collect(r.server.defaults(view).Initial().All), own))
	options, err := r.server.initialOptions(native.initial, configs, uint32(partitions), view.Level())
	if err != nil {
		return plan, newAPIError(kerr.InvalidConfig, "%s", detailOf(err))
	}
	if rules.Placed && replicas > 0 && (replicas == 1 || replicas > commonReplicationFactor || rules.Nodes >= commonReplicationFactor || plan.nodes != nil) {
		options = options.WithReplicationFactor(replicas)
	}
	options, err = rules.Complete(options)
	if err != nil {
		return plan, newAPIError(kerr.InvalidReplicationFactor, "%s", detailOf(err))
	}
	if d := r.server.checkGuarantees(maps.Collect(configs.All), &options); d.failed() {
		return plan, d
	}
	plan.name, plan.partitions = t.Topic, uint32(partitions)
	if plan.options, d = withConfigs(options, maps.Collect(configs.All), plan.partitions); d.failed() || replicas < 0 || !view.Level().Has(schema.StrictTopics) {
		return plan, d
	}
	plan.options, d = withDeclaredFactor(plan.options, replicas)
	return plan, d
}

func withDeclaredFactor(o schema.TopicOptions, factor int) (schema.TopicOptions, apiError) {
	o = o.WithDeclaredFactor(factor)
	if err := o.Configs.CheckSize(); err != nil {
		return o, newAPIError(kerr.InvalidConfig, "%s", detailOf(err))
	}
	return o, apiError{}
}

// checkNewName reports why the user cannot create a topic of that name.
func checkNewName(r *request, name string) (hasStream bool, _ apiError) {
	path, ok := pathOf(name)
	if !ok || isOffsetsTopic(r, name, [16]byte{}) {
		return false, topicError(kerr.InvalidTopicException.Code, name)
	}
	hasStream, code := r.conn.CanCreate(r.session, path)
	d := r.brokerError(code, name)
	switch {
	case code == galgo.CodeUnauthorized && !hasStream:
		d = newAPIError(kerr.TopicAuthorizationFailed, "topic %q belongs in stream %q, which the user may not create: see galgo stream create; %s", name, path.Stream, permission.Lacking(permission.ManageStreams))
	case code == galgo.CodeUnauthorized:
		d = lacking(r, permission.ManageTopics, name)
	case code == galgo.CodeTooManyTopics:
		d = newAPIError(kerr.PolicyViolation, "topic %q: stream %q has reached the limit %s; delete topics, or use a name with another prefix before the first dot",
			name, path.Stream, metadata.LimitTopicsPerStream)
	}
	return hasStream, d
}

// createTopic creates a topic, and its stream if the stream does not exist. It checks the name first, because a program that
// creates its topics at each start goes on only after TOPIC_ALREADY_EXISTS.
func (r *request) createTopic(t *kmsg.CreateTopicsRequestTopic, native nativeOptions, validateOnly bool) (plan topicPlan, _ apiError) {
	hasStream, d := checkNewName(r, t.Topic)
	if !d.failed() {
		plan, d = r.planTopic(t, native)
	}
	if !d.failed() {
		d = native.applyCleanup(&plan, t.Configs, r.conn.View().Level())
	}
	if !d.failed() {
		d = checkTier(r, nil, &plan.options, plan.partitions)
	}
	if !d.failed() && (plan.options.Configs != "" || len(native.initial)+len(native.cleanup) > 0) {
		d = r.checkUpgraded()
	}
	if d.failed() || validateOnly {
		return plan, d
	}
	return plan, mutate(r, plan.partitions, func() apiError {
		path, _ := pathOf(plan.name)
		code := galgo.CodeOK
		if !hasStream {
			code = r.change(schema.OperationCreateStream, schema.CreateStreamRequest{Name: path.Stream})
		}
		if code == galgo.CodeOK || code == galgo.CodeStreamNameAlreadyExists {
			code = r.change(plan.change(path))
		}
		if copies := r.server.replicas(&plan.options); code == galgo.CodeOK && copies < int(t.ReplicationFactor) && !r.server.cfg.Kafka.RepeatReplicas {
			r.conn.Warn("a new topic has fewer copies than its Kafka client has asked for, because the cluster has too few nodes",
				slog.String("topic", plan.name), slog.Int("copies", copies), slog.Int("replication_factor", int(t.ReplicationFactor)))
		}
		return r.brokerError(code, plan.name)
	})
}

// change returns the metadata change that creates the topic. Without options of its own it uses the operation
// that earlier releases know.
func (p *topicPlan) change(path broker.Path) (schema.Operation, schema.Body) {
	stream := galgo.NamedID(path.Stream)
	if p.options.Configs == "" && len(p.options.AppendExplicit(nil)) == 0 {
		return schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: stream, Partitions: p.partitions, Name: path.Topic}
	}
	return schema.OperationCreateConfiguredTopic, metadata.ConfiguredTopic{Stream: stream, Partitions: p.partitions, Name: path.Topic, Options: p.options, Nodes: p.nodes}
}

// autoCreate creates a topic that a Metadata request names.
func (r *request) autoCreate(name string) (broker.Entry, int16) {
	r.outcome = galgo.CodeOK
	_, d := r.createTopic(&kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}, nativeOptions{}, false)
	switch d.code {
	case 0, kerr.TopicAlreadyExists.Code:
		r.refreshed = false
		return r.topic(name, [16]byte{})
	case kerr.NotController.Code, kerr.RequestTimedOut.Code, kerr.ThrottlingQuotaExceeded.Code:
		return broker.Entry{}, kerr.LeaderNotAvailable.Code
	case kerr.TopicAuthorizationFailed.Code:
		if path, _ := pathOf(name); !r.conn.View().WouldAllow(r.session.Actor, metadata.RuleSend, path.Stream, path.Topic) &&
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
	for item, repeated := range distinct(q.Topics, key) {
		t := kmsg.DeleteTopicsResponseTopic{Topic: item.Topic, TopicID: item.TopicID}
		d := r.retry(func() apiError {
			if repeated {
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
				if item.TopicID != [16]byte{} && r.conn.View().Level().Has(schema.DeletionByID) {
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
	for item, repeated := range distinct(q.Topics, func(t kmsg.CreatePartitionsRequestTopic) string { return t.Topic }) {
		d := namedTwice
		if !repeated {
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
	switch most := int(metadata.ConfiguredPartitionsAt(r.conn.View().Level())); {
	case added < 1 || added > most:
		return newAPIError(kerr.InvalidPartitions, "topic %q already has %d partitions: want %d to %d", item.Topic, has, has+1, has+most)
	case len(item.Assignment) != 0 && len(item.Assignment) != added:
		return newAPIError(kerr.InvalidReplicaAssignment, "%d assignments for %d new partitions: want one for each", len(item.Assignment), added)
	}
	lists := mapped(item.Assignment, func(a kmsg.CreatePartitionsRequestTopicAssignment) []int32 { return a.Replicas })
	shown := r.server.shownFactor(&e.Topic.Options)
	factor := min(shown, r.server.replicas(&e.Topic.Options))
	for i, ids := range lists {
		if len(ids) == shown && slices.Equal(ids, repeated(ids[:factor:factor], shown)) {
			lists[i] = ids[:factor]
		}
	}
	if len(lists) > 0 && e.Topic.Options.DeclaredFactor() == 0 { // The client may have declared fewer below level 5.
		factor = min(factor, len(lists[0]))
	}
	nodes, d := requestedNodes(r, item.Topic, lists, factor)
	if d.failed() {
		return d
	}
	return r.alter(e, configsOf(&e.Topic.Options, e.Topic.Partitions), newPartitions{uint32(added), nodes}, validateOnly)
}
