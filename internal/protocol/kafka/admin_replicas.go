package kafka

import (
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/permission"
)

// Every node stores every partition, and each partition ranks the nodes for its primary. No client changes either, and
// Metadata always reports both as they are.

// alterReassignments accepts an assignment of existing nodes, because those nodes have the partition. Programs that
// declare a replication factor send one at every start, and stop if it fails.
func alterReassignments(r *request, q *kmsg.AlterPartitionAssignmentsRequest) kmsg.Response {
	r.refresh()
	response, c := kmsg.NewPtrAlterPartitionAssignmentsResponse(), r.cluster()
	response.AllowReplicationFactorChange = q.Version < 1 || q.AllowReplicationFactorChange
	for _, item := range q.Topics {
		e, refusal := r.managed(item.Topic, [16]byte{})
		t, differs := kmsg.AlterPartitionAssignmentsResponseTopic{Topic: item.Topic}, false
		for _, requested := range item.Partitions {
			p, d := partitionOf(r.conn.View(), e, requested.Partition, refusal)
			if !d.failed() {
				d = c.checkAssignment(requested.Replicas, response.AllowReplicationFactorChange)
				differs = differs || !d.failed() && !slices.Equal(requested.Replicas, c.replicasOf(p))
			}
			t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsResponseTopicPartition{Partition: requested.Partition, ErrorCode: d.code, ErrorMessage: d.text})
		}
		if differs {
			r.conn.Warn("a reassignment by a Kafka client moves nothing, because every node stores every partition; to move leaders off a node, run galgo cluster step-down",
				slog.String("topic", item.Topic))
		}
		response.Topics = append(response.Topics, t)
	}
	return response
}

var (
	noSuchPartition = newAPIError(kerr.UnknownTopicOrPartition, "the topic has no such partition")
	noReassignment  = newAPIError(kerr.NoReassignmentInProgress, "partitions never move, so there is nothing to cancel")
	badAssignment   = newAPIError(kerr.InvalidReplicaAssignment, "want the ids of one or more nodes, each once")
	otherFactor     = newAPIError(kerr.InvalidReplicationFactor, "the replication factor is the number of nodes")
)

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

func (c *cluster) checkAssignment(replicas []int32, anyFactor bool) apiError {
	named := 0
	for _, id := range c.replicas {
		if slices.Contains(replicas, id) {
			named++
		}
	}
	switch {
	case replicas == nil:
		return noReassignment
	case named == 0 || named != len(replicas):
		return badAssignment
	case named != len(c.replicas) && !anyFactor:
		return otherFactor
	}
	return apiError{}
}

// listReassignments returns an empty list, because partitions never move. Kafka's tools call it
// whenever they describe a topic.
func listReassignments(*request, *kmsg.ListPartitionReassignmentsRequest) kmsg.Response {
	return kmsg.NewPtrListPartitionReassignmentsResponse()
}

const preferredElection, uncleanElection = 0, 1

var (
	electionNotNeeded = apiError{code: kerr.ElectionNotNeeded.Code}
	notPreferredYet   = newAPIError(kerr.PreferredLeaderNotAvailable, "the leader moves back by itself once its node is healthy: see cluster.rebalance")
	noMajority        = newAPIError(kerr.EligibleLeadersNotAvailable, "a leader needs a majority of the nodes: see galgo cluster status")
	unknownElection   = newAPIError(kerr.InvalidRequest, "want a preferred or an unclean election")
)

// electLeaders reports whether partitions have the leader that the election would give them. It starts none: the
// nodes elect leaders, and move them back, by themselves.
func electLeaders(r *request, q *kmsg.ElectLeadersRequest) kmsg.Response {
	r.refresh()
	all := q.Topics == nil
	if all {
		q.Topics = managedPartitions(r)
	}
	var found []broker.Entry
	entries, refusals := make([]broker.Entry, len(q.Topics)), make([]apiError, len(q.Topics))
	index := map[[16]byte]int{}
	for i, item := range q.Topics {
		if entries[i], refusals[i] = r.managed(item.Topic, [16]byte{}); refusals[i].failed() {
			continue
		}
		if _, listed := index[topicID(entries[i].Topic)]; !listed {
			index[topicID(entries[i].Topic)], found = len(found), append(found, entries[i])
		}
	}
	if !r.reserve(partitionsOf(found)) {
		return nil
	}
	response, c, leaders := kmsg.NewPtrElectLeadersResponse(), r.cluster(), r.conn.Leaders(r.ctx, found)
	for i, item := range q.Topics {
		t := kmsg.ElectLeadersResponseTopic{Topic: item.Topic}
		for _, id := range item.Partitions {
			p, d := partitionOf(r.conn.View(), entries[i], id, refusals[i])
			if !d.failed() {
				leader := int32(-1)
				if known := leaders[index[topicID(entries[i].Topic)]]; int(id) < len(known) {
					leader = known[id]
				}
				d = electionResult(q.ElectionType, leader, c.replicasOf(p)[0])
			}
			if !all || d != electionNotNeeded {
				t.Partitions = append(t.Partitions, kmsg.ElectLeadersResponseTopicPartition{Partition: id, ErrorCode: d.code, ErrorMessage: d.text})
			}
		}
		if len(t.Partitions) > 0 {
			response.Topics = append(response.Topics, t)
		}
	}
	return response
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
	for _, e := range broker.AccessibleTopics(view, r.session) {
		if view.Allows(r.session.Actor, metadata.RuleManageTopic, e.Stream.ID, e.Topic.ID) {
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
	case !r.mayReadServer():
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
	for _, id := range c.replicas {
		p.CurrentVoters = append(p.CurrentVoters, kmsg.DescribeQuorumResponseTopicPartitionReplicaState{ReplicaID: id, LogEndOffset: -1, LastFetchTimestamp: -1, LastCaughtUpTimestamp: -1})
	}
	response.Topics = []kmsg.DescribeQuorumResponseTopic{{Topic: quorumTopic, Partitions: []kmsg.DescribeQuorumResponseTopicPartition{p}}}
	return response
}
