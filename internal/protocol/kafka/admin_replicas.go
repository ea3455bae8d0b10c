package kafka

import (
	"cmp"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/broker/admin"
	"galgo/internal/broker/topics"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

var (
	noSuchPartition = newAPIError(kerr.UnknownTopicOrPartition, "the topic has no such partition")
	noReassignment  = newAPIError(kerr.NoReassignmentInProgress, "the partition is not being moved")
	mixedFactors    = newAPIError(kerr.InvalidReplicationFactor, "the request has a longer list for another partition of the topic; give all its partitions the same number of replicas")
	otherFactor     = newAPIError(kerr.InvalidReplicationFactor, "the request would change the replication factor")
	fewerReplicas   = newAPIError(kerr.InvalidReplicationFactor, "a partition cannot have fewer replicas than its topic; galgo topic update --set replicas=N lowers their number")
	namedAgain      = newAPIError(kerr.InvalidRequest, "the request names the partition more than once")
	fixedOrder      = newAPIError(kerr.InvalidReplicaAssignment, "two founders cannot reorder the replicas of a partition; keep their order, or add a node first")
	mayNotMove      = newAPIError(kerr.ClusterAuthorizationFailed, "%s", permission.Lacking(permission.ManageServers))
)

// reassignments collects the moves of one request.
type reassignments struct {
	*request
	nodes     cluster
	rules     schema.ReplicaRules
	anyFactor bool
	mayMove   bool // the user has manage_servers
	named     map[uint64]bool
	moves     []backend.PartitionMove
	results   []*kmsg.AlterPartitionAssignmentsResponseTopicPartition // of the moves
	topics    []reassignedTopic
}

// reassignedTopic is a topic with its moves, from first to end. The length of its lists becomes its replication factor,
// because that is how Kafka's users change it.
type reassignedTopic struct {
	broker.Entry
	first, end int
	factor     int
	results    []kmsg.AlterPartitionAssignmentsResponseTopicPartition
	unchanged  []unchangedAssignment
	ofFactor   []int // the indexes of the results whose lists have that length
	// tolerated are the results that succeed even without effect.
	tolerated []*kmsg.AlterPartitionAssignmentsResponseTopicPartition
}

// alterReassignments moves partitions. An assignment reads back as it was given, or is refused, unless its topic still tolerates
// reassignments without effect.
func alterReassignments(r *request, q *kmsg.AlterPartitionAssignmentsRequest) kmsg.Response {
	r.refresh()
	response := kmsg.NewPtrAlterPartitionAssignmentsResponse()
	response.AllowReplicationFactorChange = q.Version < 1 || q.AllowReplicationFactorChange
	if d := checkCluster(r, policy.ACLAlter); d.failed() {
		response.ErrorCode, response.ErrorMessage = d.code, d.text
		return response
	}
	all := reassignments{request: r, nodes: r.cluster(), rules: r.server.broker.ReplicaRules(), anyFactor: response.AllowReplicationFactorChange, named: map[uint64]bool{}}
	all.mayMove = r.conn.View().Allows(r.session.Actor, metadata.RuleManageServer, 0, 0)
	for _, item := range q.Topics {
		item.Partitions = lastOfEach(item.Partitions)
		response.Topics = append(response.Topics, all.addTopic(&item))
	}
	if len(all.moves) > 0 {
		query := r.conn.QueryNode(r.ctx, r.session)
		defer query.Done()
		for i, err := range (admin.Caller{Query: query}).Move(all.moves) {
			if err == nil {
				noteUse(r, policy.ACLAlter.OnCluster())
			}
			d := r.moveError(err)
			all.results[i].ErrorCode, all.results[i].ErrorMessage = d.code, d.text
		}
	}
	for _, topic := range all.topics {
		all.changeFactor(topic)
		all.tolerate(topic)
	}
	return response
}

func (all *reassignments) addTopic(item *kmsg.AlterPartitionAssignmentsRequestTopic) kmsg.AlterPartitionAssignmentsResponseTopic {
	e, refusal := all.managed(item.Topic, [16]byte{}, metadata.RuleManageTopic)
	t := kmsg.AlterPartitionAssignmentsResponseTopic{Topic: item.Topic, Partitions: make([]kmsg.AlterPartitionAssignmentsResponseTopicPartition, len(item.Partitions))}
	topic := reassignedTopic{Entry: e, first: len(all.moves), results: t.Partitions}
	if !refusal.failed() {
		topic.factor = all.longestList(e, item)
	}
	for i, requested := range item.Partitions {
		p, d := partitionOf(all.conn.View(), e, requested.Partition, refusal)
		if !d.failed() {
			d = all.addPartition(&topic, p, requested.Replicas, &t.Partitions[i])
		}
		if topic.factor > 0 && len(requested.Replicas) == topic.factor {
			topic.ofFactor = append(topic.ofFactor, i)
		}
		t.Partitions[i] = kmsg.AlterPartitionAssignmentsResponseTopicPartition{Partition: requested.Partition, ErrorCode: d.code, ErrorMessage: d.text}
	}
	if all.mayMove && slices.ContainsFunc(all.moves[topic.first:], func(m backend.PartitionMove) bool { return m.Step == topology.ReassignPin }) {
		all.pinUnchanged(e, topic.unchanged)
	}
	topic.end = len(all.moves)
	all.topics = append(all.topics, topic)
	return t
}

// addPartition refuses the assignment of one partition, or adds what it takes. Without ids it is a cancellation.
func (all *reassignments) addPartition(t *reassignedTopic, p *metadata.Partition, ids []int32, result *kmsg.AlterPartitionAssignmentsResponseTopicPartition) apiError {
	view, set, o := all.conn.View(), all.nodes.replicas.Of(p.Group), &t.Topic.Options
	current, placed, lenient := set.Future(), all.rules.Placed && !all.rules.TwoFounders, t.Topic.ToleratesReassignments()
	nodes, d := all.nodesOf(t.Entry, p, ids)
	shorter := len(nodes) < len(current) && membership.SetOf(nodes...).Minus(membership.SetOf(current...)).Empty()
	satisfied := !placed || shorter && all.keepsReplicas(t.Entry, len(nodes)) || slices.Equal(nodes, current) && len(nodes) <= all.rules.Of(o)
	if lenient && satisfied && ids != nil && !d.failed() && (all.anyFactor || len(nodes) == len(current)) {
		t.tolerated = append(t.tolerated, result)
	}
	switch {
	case all.named[p.Group]:
		return namedAgain
	case ids == nil && placed:
		return all.addMove(t.Entry, p, nil, result)
	case ids == nil:
		return noReassignment
	case d.failed():
		return d
	case !all.anyFactor && len(ids) != topics.ShownCount(len(current), o.DeclaredFactor(), all.nodes.repeats):
		return otherFactor
	case all.anyFactor && len(ids) < t.factor && (!lenient || satisfied):
		return mixedFactors
	case placed && all.anyFactor && len(nodes) > all.rules.Of(o) && view.IsPinned(p.Group):
		return all.addMove(t.Entry, p, nodes, result) // An earlier attempt may have begun the move, and failed to raise the topic.
	case placed && shorter && !all.keepsReplicas(t.Entry, len(nodes)):
		return fewerReplicas
	case slices.Equal(nodes, current), shorter && slices.Equal(nodes, current[:len(nodes)]):
		t.unchanged = append(t.unchanged, unchangedAssignment{p, current, result})
	case !placed:
		return fixedOrder
	case shorter && !all.mayMove && !view.IsPinned(p.Group):
		all.add(backend.PartitionMove{Group: p.Group, Step: topology.ReassignUnlessPinned, Nodes: nodes}, result)
	default:
		return all.addMove(t.Entry, p, nodes, result)
	}
	return apiError{}
}

// isTolerable reports whether a code is a definite refusal. After any other error the
// assignment may still take effect, or would at a retry, so the client must learn of it.
func isTolerable(code int16) bool {
	switch code {
	case kerr.InvalidReplicationFactor.Code, kerr.InvalidReplicaAssignment.Code, kerr.InvalidConfig.Code,
		kerr.ReassignmentInProgress.Code, kerr.ClusterAuthorizationFailed.Code, kerr.TopicAuthorizationFailed.Code:
		return true
	}
	return false
}

// tolerate turns the definite refusals of tolerated assignments into a warning.
func (all *reassignments) tolerate(t reassignedTopic) {
	var reason *string
	for _, result := range t.tolerated {
		if isTolerable(result.ErrorCode) {
			reason = cmp.Or(result.ErrorMessage, new(kerr.ErrorForCode(result.ErrorCode).Error()))
			result.ErrorCode, result.ErrorMessage = 0, nil
		}
	}
	if reason != nil {
		all.conn.Warn("a reassignment by a Kafka client succeeds without effect: its nodes have the partition already, and until galgo cluster upgrade this topic tolerates that",
			slog.String("topic", t.FullName()), slog.String("reason", *reason))
	}
}

// lastOfEach keeps the last assignment of each partition. KMinion may shorten a list, and reorder it later in the same request.
func lastOfEach(all []kmsg.AlterPartitionAssignmentsRequestTopicPartition) (kept []kmsg.AlterPartitionAssignmentsRequestTopicPartition) {
	indexes := map[int32]int{}
	for _, p := range all {
		if i, again := indexes[p.Partition]; again {
			kept[i] = p
		} else {
			indexes[p.Partition], kept = len(kept), append(kept, p)
		}
	}
	return kept
}

// nodesOf is cluster.nodesOf, and also accepts the repeated replicas that galgo dev shows.
func (all *reassignments) nodesOf(e broker.Entry, p *metadata.Partition, ids []int32) ([]membership.NodeID, apiError) {
	set := all.nodes.replicas.Of(p.Group)
	current := set.Future()
	if len(ids) > len(current) && len(ids) <= topics.ShownCount(len(current), e.Topic.Options.DeclaredFactor(), all.nodes.repeats) &&
		slices.Equal(ids, repeated(idsIn(current, membership.Everyone), len(ids))) {
		return current, apiError{}
	}
	return all.nodes.nodesOf(ids)
}

// longestList returns the length of the longest valid list of replicas.
func (all *reassignments) longestList(e broker.Entry, item *kmsg.AlterPartitionAssignmentsRequestTopic) (n int) {
	for _, requested := range item.Partitions {
		if p, ok := partitionIn(all.conn.View(), e.Topic, requested.Partition); ok {
			if _, d := all.nodesOf(e, p, requested.Replicas); !d.failed() {
				n = max(n, len(requested.Replicas))
			}
		}
	}
	return n
}

// unchangedAssignment asks for the nodes that a partition has already.
type unchangedAssignment struct {
	partition *metadata.Partition
	nodes     []membership.NodeID
	result    *kmsg.AlterPartitionAssignmentsResponseTopicPartition
}

// pinUnchanged adds the partitions that stay where they are while others of their topic move. Otherwise the allocator would
// move just those, to even out the load. One that has yet to get the topic's number of replicas is left to the allocator.
func (all *reassignments) pinUnchanged(e broker.Entry, unchanged []unchangedAssignment) {
	for _, m := range unchanged {
		if group := m.partition.Group; !all.named[group] && !all.conn.View().IsPinned(group) && len(m.nodes) == all.rules.Of(&e.Topic.Options) {
			all.addMove(e, m.partition, m.nodes, m.result) // It refuses only more nodes than the topic has replicas.
		}
	}
}

// keepsReplicas reports whether a topic with that replication factor would have as many replicas as this one. Otherwise
// the user wants fewer, which only the topic as a whole can have.
func (all *reassignments) keepsReplicas(e broker.Entry, factor int) bool {
	return max(factor|1, all.rules.Default(), all.rules.Floor) >= all.rules.Of(&e.Topic.Options)
}

// addMove adds a move to some nodes or, without any, a cancellation.
func (all *reassignments) addMove(e broker.Entry, p *metadata.Partition, nodes []membership.NodeID, result *kmsg.AlterPartitionAssignmentsResponseTopicPartition) apiError {
	move := backend.PartitionMove{Group: p.Group, Step: topology.ReassignPin, Nodes: nodes}
	if nodes == nil {
		move.Step = topology.ReassignCancel
	}
	if all.anyFactor && len(nodes) > all.rules.Of(&e.Topic.Options) {
		if _, err := all.rules.Complete(schema.DefaultTopicOptions().WithReplicationFactor(len(nodes))); err != nil {
			return newAPIError(kerr.InvalidReplicationFactor, "%s", detailOf(err))
		}
		move.Replicas = len(nodes) | 1
	}
	all.add(move, result)
	return apiError{}
}

func (all *reassignments) add(move backend.PartitionMove, result *kmsg.AlterPartitionAssignmentsResponseTopicPartition) {
	all.named[move.Group], all.moves, all.results = true, append(all.moves, move), append(all.results, result)
}

// changeFactor follows the moves, so that a refused one changes no topic. If it fails, the allocator takes the new replicas
// away again.
func (all *reassignments) changeFactor(t reassignedTopic) {
	replicas, concerned := 0, []*kmsg.AlterPartitionAssignmentsResponseTopicPartition(nil)
	for i := t.first; i < t.end; i++ {
		if m := all.moves[i]; m.Replicas > 0 && all.results[i].ErrorCode == 0 {
			replicas, concerned = max(replicas, m.Replicas), append(concerned, all.results[i])
		}
	}
	for _, i := range t.ofFactor {
		if t.results[i].ErrorCode == 0 {
			concerned = append(concerned, &t.results[i])
		}
	}
	if len(concerned) == 0 {
		return
	}
	to, d := t.Topic.Options, apiError{}
	if replicas > 0 {
		to = to.WithReplicas(replicas)
	}
	if all.anyFactor && t.factor != topics.RulesOf(all.conn).ShownFactor(&to) {
		to = to.WithDeclaredFactor(t.factor)
		d = apiErrorOf(to.Configs.CheckSize())
	}
	if !d.failed() && to != t.Topic.Options {
		d = all.change(t.FullName(), schema.OperationAlterTopic, t.Topic.Altered(to, 0))
	}
	for _, result := range concerned {
		result.ErrorCode, result.ErrorMessage = d.code, d.text
	}
}

// detailOf returns the text of an error without that of its code, which belongs to another protocol.
func detailOf(err error) string {
	if e, ok := errors.AsType[*galgo.Error](err); ok && e.Detail != "" {
		return e.Detail
	}
	return err.Error()
}

// moveError converts an error of broker.Replicas.
func (r *request) moveError(err error) apiError {
	if err == nil {
		return apiError{}
	}
	r.outcome, _ = galgo.CodeOf(err)
	switch r.outcome {
	case galgo.CodeUnauthorized:
		return mayNotMove
	case galgo.CodeResourceNotFound:
		return noReassignment
	case galgo.CodePartitionNotFound:
		return noSuchPartition
	case galgo.CodeLifecycleBusy:
		return newAPIError(kerr.ReassignmentInProgress, "%s", detailOf(err))
	case galgo.CodeInvalidConfiguration:
		return newAPIError(kerr.InvalidReplicaAssignment, "%s", detailOf(err))
	case galgo.CodeTransientNotAccepted:
		return topicError(kerr.NotLeaderForPartition.Code, "")
	case galgo.CodeTransientNotCommitted:
		return newAPIError(kerr.RequestTimedOut, "the outcome is unknown: list the reassignments before you retry")
	}
	return newAPIError(kerr.PolicyViolation, "%s", detailOf(err))
}

// partitionOf finds a partition of a topic, unless the lookup of the topic has ended with a refusal.
func partitionOf(view *metadata.View, e broker.Entry, index int32, refusal apiError) (*metadata.Partition, apiError) {
	if refusal.failed() {
		return nil, apiError{code: refusal.code} // A text with the topic's name would be repeated for each partition.
	}
	if p, ok := partitionIn(view, e.Topic, index); ok {
		return p, apiError{}
	}
	return nil, noSuchPartition
}

// listReassignments lists the moves, also those of the allocator, in the topics that Metadata shows to the user. Kafka's
// tools call it whenever they describe a topic.
func listReassignments(r *request, q *kmsg.ListPartitionReassignmentsRequest) kmsg.Response {
	r.refresh()
	response, view := kmsg.NewPtrListPartitionReassignmentsResponse(), r.conn.View()
	if d := checkCluster(r, policy.ACLDescribe); d.failed() {
		response.ErrorCode, response.ErrorMessage = d.code, d.text
		return response
	}
	if view.CountReassignments() == 0 || !r.reserve(view.CountReassignments()) {
		return response
	}
	named := map[uint64]bool{}
	for _, t := range q.Topics {
		if e, code := r.lookUp(t.Topic, [16]byte{}); code == galgo.CodeOK {
			for _, id := range t.Partitions {
				if p, ok := partitionIn(view, e.Topic, id); ok {
					named[p.Group] = true
				}
			}
		}
	}
	replicas, index := r.conn.Cluster().ReplicaMap(view), map[*metadata.Topic]int{}
	for a := range view.Reassignments() {
		p, ok := view.PartitionOf(a.Group)
		if !ok || q.Topics != nil && !named[a.Group] {
			continue
		}
		e, code := broker.FindTopic(view, lookupSession(r), galgo.NumericID(p.Stream), galgo.NumericID(p.Topic))
		if code != galgo.CodeOK {
			continue
		}
		if _, listed := index[e.Topic]; !listed {
			index[e.Topic], response.Topics = len(response.Topics), append(response.Topics, kmsg.ListPartitionReassignmentsResponseTopic{Topic: e.FullName()})
		}
		t, set := &response.Topics[index[e.Topic]], replicas.Of(a.Group)
		t.Partitions = append(t.Partitions, kmsg.ListPartitionReassignmentsResponseTopicPartition{
			Partition: int32(p.ID), Replicas: idsIn(set.Nodes, membership.Everyone), AddingReplicas: idsIn(set.Nodes, set.Adding), RemovingReplicas: idsIn(set.Nodes, set.Removing),
		})
	}
	return response
}

const preferredElection, uncleanElection = 0, 1

const (
	// electionTime is how long ElectLeaders waits for the new leaders. A node without the partition may name the former one
	// for a second.
	electionTime  = 3 * time.Second
	electionPause = 100 * time.Millisecond
)

var (
	electionNotNeeded = apiError{code: kerr.ElectionNotNeeded.Code}
	notPreferredYet   = newAPIError(kerr.PreferredLeaderNotAvailable, "the leader moves back by itself once its node is healthy and caught up: see cluster.rebalance")
	noMajority        = newAPIError(kerr.EligibleLeadersNotAvailable, "a leader needs a majority of the replicas: see galgo cluster status")
	unknownElection   = newAPIError(kerr.InvalidRequest, "want a preferred or an unclean election")
)

// election is one partition of an ElectLeaders request.
type election struct {
	result    *kmsg.ElectLeadersResponseTopicPartition
	topic     int // its index among the topics that were found
	group     uint64
	preferred int32
}

func (e *election) leader(leaders [][]int32) int32 {
	if known := leaders[e.topic]; int(e.result.Partition) < len(known) {
		return known[e.result.Partition]
	}
	return -1
}

func (e *election) end(d apiError) { e.result.ErrorCode, e.result.ErrorMessage = d.code, d.text }

// electLeaders moves the leaders of partitions to their first replicas. It never starts an unclean election.
func electLeaders(r *request, q *kmsg.ElectLeadersRequest) kmsg.Response {
	r.refresh()
	if d := checkCluster(r, policy.ACLAlter); d.failed() {
		return refusedElections(q, d.code)
	}
	all := q.Topics == nil
	if all {
		q.Topics = managedPartitions(r)
	}
	response := kmsg.NewPtrElectLeadersResponse()
	elections, found := r.findElections(q, response)
	if !r.reserve(partitionsOf(found)) {
		return nil
	}
	if len(elections) > 0 {
		noteUse(r, policy.ACLAlter.OnCluster())
	}
	c, leaders := r.cluster(), r.conn.Leaders(r.ctx, found)
	var due []election
	for _, e := range elections {
		set := c.replicas.Of(e.group)
		if len(set.Nodes) == 0 {
			e.end(noSuchPartition)
			continue
		}
		e.preferred = int32(set.Nodes[0])
		d := electionResult(q.ElectionType, e.leader(leaders), e.preferred)
		e.end(d)
		if d == notPreferredYet && set.InSync.Has(set.Nodes[0]) {
			due = append(due, e)
		}
	}
	r.elect(due, found)
	for i := 0; all && i < len(response.Topics); i++ {
		t := &response.Topics[i]
		t.Partitions = slices.DeleteFunc(t.Partitions, func(p kmsg.ElectLeadersResponseTopicPartition) bool { return p.ErrorCode == electionNotNeeded.code })
	}
	response.Topics = slices.DeleteFunc(response.Topics, func(t kmsg.ElectLeadersResponseTopic) bool { return len(t.Partitions) == 0 })
	return response
}

// refusedElections repeats the code for each partition, because version 0 has no other place for it.
func refusedElections(q *kmsg.ElectLeadersRequest, code int16) kmsg.Response {
	return &kmsg.ElectLeadersResponse{ErrorCode: code, Topics: mapped(q.Topics, func(t kmsg.ElectLeadersRequestTopic) kmsg.ElectLeadersResponseTopic {
		return kmsg.ElectLeadersResponseTopic{Topic: t.Topic, Partitions: mapped(t.Partitions, func(p int32) kmsg.ElectLeadersResponseTopicPartition {
			return kmsg.ElectLeadersResponseTopicPartition{Partition: p, ErrorCode: code}
		})}
	})}
}

// findElections adds the requested partitions to the response, and returns those that exist and their topics.
func (r *request) findElections(q *kmsg.ElectLeadersRequest, response *kmsg.ElectLeadersResponse) (elections []election, found []broker.Entry) {
	index := map[[16]byte]int{}
	for _, item := range q.Topics {
		if isOffsetsTopic(r, item.Topic, [16]byte{}) {
			partitions := mapped(item.Partitions, func(id int32) kmsg.ElectLeadersResponseTopicPartition {
				d := electInOffsetsTopic(r, q.ElectionType, id)
				return kmsg.ElectLeadersResponseTopicPartition{Partition: id, ErrorCode: d.code, ErrorMessage: d.text}
			})
			response.Topics = append(response.Topics, kmsg.ElectLeadersResponseTopic{Topic: item.Topic, Partitions: partitions})
			continue
		}
		entry, refusal := r.managed(item.Topic, [16]byte{}, metadata.RuleManageTopic)
		t := kmsg.ElectLeadersResponseTopic{Topic: item.Topic, Partitions: make([]kmsg.ElectLeadersResponseTopicPartition, len(item.Partitions))}
		for i, id := range item.Partitions {
			p, d := partitionOf(r.conn.View(), entry, id, refusal)
			t.Partitions[i] = kmsg.ElectLeadersResponseTopicPartition{Partition: id, ErrorCode: d.code, ErrorMessage: d.text}
			if d.failed() {
				continue
			}
			if _, listed := index[topicID(entry.Topic)]; !listed {
				index[topicID(entry.Topic)], found = len(found), append(found, entry)
			}
			elections = append(elections, election{result: &t.Partitions[i], topic: index[topicID(entry.Topic)], group: p.Group})
		}
		response.Topics = append(response.Topics, t)
	}
	return elections, found
}

// elect starts elections, and ends those that succeed within electionTime.
func (r *request) elect(due []election, topics []broker.Entry) {
	if len(due) == 0 {
		return
	}
	query := r.conn.QueryNode(r.ctx, r.session)
	defer query.Done()
	if d := r.moveError((admin.Caller{Query: query}).Elect(mapped(due, func(e election) uint64 { return e.group }))); d.failed() {
		for _, e := range due {
			e.end(d)
		}
		return
	}
	for deadline := time.Now().Add(electionTime); len(due) > 0 && time.Now().Before(deadline) && r.ctx.Err() == nil; {
		time.Sleep(electionPause)
		leaders := r.conn.Leaders(r.ctx, topics)
		due = slices.DeleteFunc(due, func(e election) bool {
			if e.leader(leaders) != e.preferred {
				return false
			}
			e.end(apiError{})
			return true
		})
	}
}

func electionResult(kind int8, leader, preferred int32) apiError {
	switch {
	case kind == preferredElection && leader == preferred, kind == uncleanElection && leader >= 0:
		return electionNotNeeded
	case kind == preferredElection:
		return notPreferredYet
	case kind == uncleanElection:
		return noMajority
	}
	return unknownElection
}

// managedPartitions lists the partitions of all topics that the user may change.
func managedPartitions(r *request) (list []kmsg.ElectLeadersRequestTopic) {
	view := r.conn.View()
	for _, e := range broker.AccessibleTopics(view, lookupSession(r)) {
		if view.Allows(lookupSession(r).Actor, metadata.RuleManageTopic, e.Stream.ID, e.Topic.ID) {
			t := kmsg.ElectLeadersRequestTopic{Topic: e.FullName()}
			for p := range int32(e.Topic.Partitions) {
				t.Partitions = append(t.Partitions, p)
			}
			list = append(list, t)
		}
	}
	return list
}

// quorumTopic is the name by which Kafka's tools ask for the log of the metadata.
const quorumTopic = "__cluster_metadata"

// describeQuorum describes the consensus group of the metadata, whose view is the leader epoch. A node does not know
// where the logs of the others end, and reports -1 for all of them, which means unknown.
func describeQuorum(r *request, q *kmsg.DescribeQuorumRequest) kmsg.Response {
	response := kmsg.NewPtrDescribeQuorumResponse()
	switch {
	case !r.mayReadServer(policy.ACLDescribe):
		response.ErrorCode, response.ErrorMessage = kerr.ClusterAuthorizationFailed.Code, new(permission.Lacking(permission.ReadServers))
		return response
	case len(q.Topics) != 1 || q.Topics[0].Topic != quorumTopic || len(q.Topics[0].Partitions) != 1 || q.Topics[0].Partitions[0].Partition != 0:
		response.ErrorCode, response.ErrorMessage = kerr.UnknownTopicOrPartition.Code, new("want partition 0 of "+quorumTopic)
		return response
	}
	r.refresh()
	query, c := r.conn.QueryNode(r.ctx, r.session), r.cluster()
	defer query.Done()
	p := kmsg.DescribeQuorumResponseTopicPartition{ErrorCode: kerr.NotLeaderForPartition.Code, LeaderID: -1, LeaderEpoch: -1, HighWatermark: -1}
	_, groups, code := query.ConsensusGroups()
	for _, g := range groups {
		if code == galgo.CodeOK && g.Group == 0 && g.Led {
			p = kmsg.DescribeQuorumResponseTopicPartition{LeaderID: int32(g.Leader), LeaderEpoch: int32(g.View), HighWatermark: int64(g.CommitMax)}
		}
	}
	set := c.replicas.Of(0)
	for id := range c.all.Nodes() {
		state := kmsg.DescribeQuorumResponseTopicPartitionReplicaState{ReplicaID: int32(id), LogEndOffset: -1, LastFetchTimestamp: -1, LastCaughtUpTimestamp: -1}
		if set.Has(id) && !set.Adding.Has(id) {
			p.CurrentVoters = append(p.CurrentVoters, state)
		} else {
			p.Observers = append(p.Observers, state)
		}
	}
	response.Topics = []kmsg.DescribeQuorumResponseTopic{{Topic: quorumTopic, Partitions: []kmsg.DescribeQuorumResponseTopicPartition{p}}}
	return response
}
