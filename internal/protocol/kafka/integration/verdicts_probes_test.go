package integration

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// aclProbe is a request whose verdict is compared. Where it can, it makes a real change, so that it also meets the checks
// of the state machine. The forms that only Kafka's brokers send to each other have no probe, because galgo's nodes do not
// use them: a follower's Fetch, AddPartitionsToTxn from version 4, and markers that commit.
type aclProbe struct {
	variant   string
	request   kmsg.Request
	tolerated []*kerr.Error              // errors that only an authorized request gets
	detail    func(kmsg.Response) string // replaces the verdict "allowed"
	reset     func()                     // prepares the state, at first and after each allowed request
	costly    bool                       // creates or deletes partitions, so it is not repeated while All on topics stays in force
}

func probeOf(variant string, q kmsg.Request, tolerated ...*kerr.Error) aclProbe {
	return aclProbe{variant: variant, request: q, tolerated: tolerated}
}

func (p aclProbe) showing(detail func(kmsg.Response) string) aclProbe {
	p.detail = detail
	return p
}

const probeTimeoutMillis = 30_000

func (s *prober) probes() []aclProbe {
	return slices.Concat(
		probesByName("", probeTopic), probesByName("of a missing topic", missingName, kerr.UnknownTopicOrPartition),
		probesByID("by id", s.topicIDs[probeTopic]), probesByID("by an unknown id", [16]byte{1, 2, 3}, kerr.UnknownTopicID),
		s.topicProbes(), configProbes(), s.groupProbes(), s.shareProbes(), s.transactionProbes(), clusterProbes(), securityProbes(),
	)
}

func probesByName(variant, topic string, tolerated ...*kerr.Error) (probes []aclProbe) {
	for _, q := range []kmsg.Request{
		&kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}},
		probeProduce(12, topic, [16]byte{}, nil, plainBatch(time.Now().UnixMilli())),
		probeFetch(12, topic, [16]byte{}),
		probeCommit(9, probeGroup, topic, [16]byte{}),
		probeFetchOffset(9, topic, [16]byte{}),
		probeSubscribe("probe-joined", topic),
		&kmsg.ListOffsetsRequest{Version: 7, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
			{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}}},
		}},
		&kmsg.OffsetForLeaderEpochRequest{Version: 4, ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
			{Topic: topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1}}},
		}},
		probeDeleteRecords(topic, 0),
		&kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: topic, Partitions: []int32{0}}}},
		probeGrow(topic, true),
	} {
		probes = append(probes, probeOf(variant, q, tolerated...))
	}
	return probes
}

func probesByID(variant string, id [16]byte, tolerated ...*kerr.Error) []aclProbe {
	return []aclProbe{
		probeOf(variant, &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{TopicID: id}}}, tolerated...),
		probeOf(variant, probeProduce(13, "", id, nil, plainBatch(time.Now().UnixMilli())), tolerated...),
		probeOf(variant, probeFetch(13, "", id), tolerated...),
		probeOf(variant, probeCommit(10, probeGroup, "", id), tolerated...),
		probeOf(variant, probeFetchOffset(10, "", id), tolerated...),
	}
}

func (s *prober) topicProbes() []aclProbe {
	automatic := fmt.Sprint("probe-automatic-", s.round) // Kafka may still be busy with the name of the last round.
	return []aclProbe{
		probeOf("of all topics", &kmsg.MetadataRequest{Version: 12}).showing(listedIn("Topic", probeTopic)),
		probeOf("with the topic's operations", &kmsg.MetadataRequest{
			Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: new(probeTopic)}}, IncludeTopicAuthorizedOperations: true,
		}).showing(func(r kmsg.Response) string {
			return operationsIn("AuthorizedOperations")(&kmsg.MetadataResponse{Topics: r.(*kmsg.MetadataResponse).Topics})
		}),
		probeOf("with the cluster's operations", &kmsg.MetadataRequest{
			Version: 10, Topics: []kmsg.MetadataRequestTopic{}, IncludeClusterAuthorizedOperations: true,
		}).showing(operationsIn("AuthorizedOperations")),
		{
			variant: "that creates a topic", costly: true, tolerated: []*kerr.Error{kerr.UnknownTopicOrPartition, kerr.LeaderNotAvailable},
			request: &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &automatic}}, AllowAutoTopicCreation: true},
			reset:   func() { s.removeTopic(automatic) },
			detail: func(kmsg.Response) string {
				if holdsWithin(s.creationLag, func() bool { return s.topicID(automatic) != [16]byte{} }) {
					return verdictAllowed
				}
				return "not created"
			},
		},
		probeOf("of an existing topic", probeCreateTopic(probeTopic, false), kerr.TopicAlreadyExists),
		probeOf("that validates, and its configs", probeCreateTopic(missingName, true)).showing(listedIn("Name", "retention.ms")),
		probeOf("of a missing topic", probeDeleteTopic(new(missingName), [16]byte{}), kerr.UnknownTopicOrPartition),
		probeOf("by an unknown id", probeDeleteTopic(nil, [16]byte{1, 2, 3}), kerr.UnknownTopicID),
		{variant: "that takes effect", request: probeDeleteRecords(probeTrimmed, -1), reset: func() { s.produce(probeTrimmed) }},
		{costly: true, request: probeCreateTopic("probe.created", false), reset: func() { s.removeTopic("probe.created") }},
		{costly: true, request: probeDeleteTopic(new("probe-deleted"), [16]byte{}), reset: func() { s.resetTopic("probe-deleted") }},
		{variant: "by id", costly: true, request: probeDeleteTopic(nil, s.topicIDs["probe-by-id"]), reset: func() { s.resetTopic("probe-by-id") }},
		{variant: "that takes effect", costly: true, request: probeGrow("probe-grown", false), reset: func() { s.resetTopic("probe-grown") }},
	}
}

func configProbes() (probes []aclProbe) {
	unsupported := []*kerr.Error{kerr.InvalidRequest, kerr.InvalidConfig, kerr.PolicyViolation} // galgo has no loggers or client metrics
	for _, r := range []struct {
		variant   string
		kind      kmsg.ConfigResourceType
		name, key string
		tolerated []*kerr.Error
	}{
		{"of a topic", kmsg.ConfigResourceTypeTopic, probeTopic, "retention.ms", nil},
		{"of a missing topic", kmsg.ConfigResourceTypeTopic, missingName, "retention.ms", []*kerr.Error{kerr.UnknownTopicOrPartition}},
		{"of a broker", kmsg.ConfigResourceTypeBroker, "", "log.retention.ms", unsupported},
		{"of a logger", kmsg.ConfigResourceTypeBrokerLogger, "0", "kafka", unsupported},
		{"of client metrics", kmsg.ConfigResourceTypeClientMetrics, "probe", "interval.ms", unsupported},
		{"of a group", kmsg.ConfigResourceTypeGroupConfig, probeGroup, "consumer.session.timeout.ms", unsupported},
	} {
		validate := r.kind != kmsg.ConfigResourceTypeTopic
		probes = append(probes,
			probeOf(r.variant, &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{
				{ResourceType: r.kind, ResourceName: r.name, ConfigNames: []string{r.key}},
			}}, r.tolerated...),
			probeOf(r.variant, &kmsg.AlterConfigsRequest{Version: 2, ValidateOnly: validate, Resources: []kmsg.AlterConfigsRequestResource{
				{ResourceType: r.kind, ResourceName: r.name, Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: r.key, Value: new("3600000")}}},
			}}, r.tolerated...),
			probeOf(r.variant, &kmsg.IncrementalAlterConfigsRequest{Version: 1, ValidateOnly: validate, Resources: []kmsg.IncrementalAlterConfigsRequestResource{
				{ResourceType: r.kind, ResourceName: r.name, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: r.key, Value: new("3000000")}}},
			}}, r.tolerated...))
	}
	return probes
}

func (s *prober) groupProbes() []aclProbe {
	remove := func(group string) kmsg.Request { return &kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{group}} }
	commit := func(group string) kmsg.Request { return probeCommit(9, group, probeTopic, [16]byte{}) }
	operations := operationsIn("AuthorizedOperations")
	return []aclProbe{
		probeOf("of a group", &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: []string{probeGroup}}),
		probeOf("", &kmsg.JoinGroupRequest{
			Version: 9, Group: "probe-classic", SessionTimeoutMillis: 6000, RebalanceTimeoutMillis: 6000, ProtocolType: "connect", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "default"}},
		}, kerr.MemberIDRequired),
		probeOf("", &kmsg.SyncGroupRequest{Version: 4, Group: probeGroup, MemberID: "m"}, kerr.UnknownMemberID),
		probeOf("", &kmsg.HeartbeatRequest{Version: 4, Group: probeGroup, MemberID: "m"}, kerr.UnknownMemberID),
		probeOf("", &kmsg.LeaveGroupRequest{Version: 5, Group: probeGroup, Members: []kmsg.LeaveGroupRequestMember{{MemberID: "m"}}}, kerr.UnknownMemberID),
		probeOf("of all topics", &kmsg.OffsetFetchRequest{Version: 8, Groups: []kmsg.OffsetFetchRequestGroup{{Group: probeGroup}}}).showing(listedIn("Topic", probeTopic)),
		probeOf("of a missing group", &kmsg.OffsetFetchRequest{Version: 7, Group: missingName}),
		probeOf("with offsets", &kmsg.ListGroupsRequest{Version: 5}).showing(listedIn("Group", probeGroup)),
		probeOf("with members", &kmsg.ListGroupsRequest{Version: 5}).showing(listedIn("Group", probeConsumers)),
		probeOf("", &kmsg.DescribeGroupsRequest{Version: 6, Groups: []string{probeGroup}, IncludeAuthorizedOperations: true}).showing(operations),
		probeOf("of a missing group", &kmsg.DescribeGroupsRequest{Version: 6, Groups: []string{missingName}}, kerr.GroupIDNotFound),
		probeOf("", &kmsg.ConsumerGroupDescribeRequest{Version: 1, Groups: []string{probeConsumers}, IncludeAuthorizedOperations: true}).showing(operations),
		probeOf("of a missing group", &kmsg.ConsumerGroupDescribeRequest{Version: 1, Groups: []string{missingName}}, kerr.GroupIDNotFound),
		probeOf("of a missing group", remove(missingName), kerr.GroupIDNotFound),
		{variant: "of a new group", request: commit("probe-new"), reset: func() { s.must(remove("probe-new"), kerr.GroupIDNotFound) }},
		{request: remove("probe-deleted"), reset: func() { s.must(commit("probe-deleted")) }},
		{reset: func() { s.must(commit(probeGroup)) }, request: &kmsg.OffsetDeleteRequest{Group: probeGroup, Topics: []kmsg.OffsetDeleteRequestTopic{
			{Topic: probeTopic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}},
		}}},
	}
}

func (s *prober) shareProbes() []aclProbe {
	const idle = "probe-idle"
	w := &worker{group: probeWorkers, topic: s.topicIDs[probeTopic]}
	return []aclProbe{
		probeOf("", shareJoinOf(probeWorkers, probeTopic)),
		probeOf("of a missing topic", shareJoinOf("probe-waiting", missingName)),
		probeOf("", &kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{probeWorkers}, IncludeAuthorizedOperations: true}).showing(operationsIn("AuthorizedOperations")),
		probeOf("of a missing group", &kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{missingName}}, kerr.GroupIDNotFound),
		probeOf("of a share group", &kmsg.ListGroupsRequest{Version: 5}).showing(listedIn("Group", probeWorkers)),
		probeOf("", w.fetchOf(1)),
		probeOf("", w.acknowledgementOf(acks(1<<40, 1<<40, accept)), kerr.InvalidRecordState, kerr.InvalidRequest),
		probeOf("", shareSeekOf(idle, probeTopic, 0)),
		probeOf("", shareOffsetsOf(probeWorkers, kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: probeTopic, Partitions: []int32{0}})),
		probeOf("of all topics", shareOffsetsOf(probeWorkers)).showing(listedIn("Topic", probeTopic)),
		{request: shareDeletionOf(idle, probeTopic), reset: func() { s.must(shareSeekOf(idle, probeTopic, 0)) }},
	}
}

// transactionProbes run one transaction, in this order, as the producer that the administrator has initialised.
func (s *prober) transactionProbes() []aclProbe {
	id, epoch, now := s.producer.ProducerID, s.producer.ProducerEpoch, time.Now().UnixMilli()
	return []aclProbe{
		probeOf("that is idempotent", probeInit(nil)),
		probeOf("that is idempotent", probeProduce(12, probeTopic, [16]byte{}, nil, rawBatch(1<<40+int64(s.round), 0, 0, now))),
		probeOf("of a transaction", &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorType: 1, CoordinatorKeys: []string{probeTxn}}),
		probeOf("", &kmsg.AddPartitionsToTxnRequest{
			Version: 3, TransactionalID: probeTxn, ProducerID: id, ProducerEpoch: epoch, Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: probeTopic, Partitions: []int32{0}}},
		}),
		probeOf("in a transaction", probeProduce(12, probeTopic, [16]byte{}, new(probeTxn), markTransactional(rawBatch(id, epoch, 0, now)))),
		probeOf("", &kmsg.AddOffsetsToTxnRequest{Version: 3, TransactionalID: probeTxn, ProducerID: id, ProducerEpoch: epoch, Group: "probe-transactional"}),
		probeOf("", &kmsg.TxnOffsetCommitRequest{Version: 5, TransactionalID: probeTxn, ProducerID: id, ProducerEpoch: epoch, Group: "probe-transactional", Generation: -1,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: probeTopic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{LeaderEpoch: -1}}}},
		}),
		probeOf("", &kmsg.ListTransactionsRequest{ProducerIDFilters: []int64{id}}).showing(listedIn("TransactionalID", probeTxn)),
		probeOf("and its topic", &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{probeOpenTxn}}).showing(listedIn("Topic", probeTopic)),
		probeOf("of a missing id", &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{missingName}}, kerr.TransactionalIDNotFound),
		probeOf("", &kmsg.EndTxnRequest{Version: 5, TransactionalID: probeTxn, ProducerID: id, ProducerEpoch: epoch}),
		probeOf("of another user's id", probeInit(new(probeTxn)), kerr.ConcurrentTransactions),
		probeOf("of a new id", probeInit(new(fmt.Sprint("probe-txn-", s.round)))),
		{reset: func() { s.aborted = s.begin("probe-aborted") }, request: &kmsg.WriteTxnMarkersRequest{Version: 1, Markers: []kmsg.WriteTxnMarkersRequestMarker{
			{ProducerID: s.aborted.ProducerID, ProducerEpoch: s.aborted.ProducerEpoch, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: probeTopic, Partitions: []int32{0}}}},
		}}},
	}
}

func clusterProbes() []aclProbe {
	first := []int32{0}
	return []aclProbe{
		probeOf("", &kmsg.ApiVersionsRequest{}),
		probeOf("", &kmsg.ListConfigResourcesRequest{Version: 1}).showing(listedIn("Name", probeTopic)),
		probeOf("", &kmsg.DescribeClusterRequest{IncludeClusterAuthorizedOperations: true}).showing(operationsIn("ClusterAuthorizedOperations")),
		probeOf("", &kmsg.DescribeLogDirsRequest{Version: 4, Topics: []kmsg.DescribeLogDirsRequestTopic{{Topic: probeTopic, Partitions: first}}}).showing(listedIn("Topic", probeTopic)),
		probeOf("", &kmsg.AlterReplicaLogDirsRequest{Version: 2, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
			{Dir: "/missing", Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: probeTopic, Partitions: first}}},
		}}, kerr.LogDirNotFound, kerr.PolicyViolation),
		probeOf("", &kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: probeTimeoutMillis, Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{
			{Topic: probeTopic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: first}}},
		}}),
		probeOf("", &kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: probeTimeoutMillis}),
		probeOf("", &kmsg.ElectLeadersRequest{Version: 2, TimeoutMillis: probeTimeoutMillis, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: probeTopic, Partitions: first}}}, kerr.ElectionNotNeeded),
		probeOf("", &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}}),
	}
}

func securityProbes() []aclProbe {
	binding, noTokens := aclOf("bob read topic other"), kerr.DelegationTokenAuthDisabled
	return []aclProbe{
		probeOf("", &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{binding}}),
		probeOf("", describeBinding(binding)),
		probeOf("", deleteBinding(binding)),
		probeOf("", probeSCRAM()),
		// The list is empty, because Kafka sends no response when it refuses a null one.
		probeOf("", &kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{}}).showing(listedIn("User", "bob")),
		probeOf("", &kmsg.DescribeClientQuotasRequest{Version: 1}),
		probeOf("", &kmsg.AlterClientQuotasRequest{Version: 1, Entries: []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new("bob")}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1 << 20}},
		}}}),
		probeOf("", &kmsg.CreateDelegationTokenRequest{Version: 2}, noTokens),
		probeOf("", &kmsg.RenewDelegationTokenRequest{Version: 2}, noTokens),
		probeOf("", &kmsg.ExpireDelegationTokenRequest{Version: 2}, noTokens),
		probeOf("", &kmsg.DescribeDelegationTokenRequest{Version: 2}, noTokens),
	}
}
