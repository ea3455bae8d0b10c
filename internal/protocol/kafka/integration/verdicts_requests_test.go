package integration

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// These requests serve several probes, or also the administrator. The version decides between a topic's name and its id.

func probeProduce(version int16, topic string, id [16]byte, transaction *string, batch []byte) kmsg.Request {
	q := produceOf(0, batch)
	q.Version, q.TransactionID, q.Topics[0].Topic, q.Topics[0].TopicID = version, transaction, topic, id
	return q
}

func markTransactional(batch []byte) []byte {
	batch[22] |= 0x10
	binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
	return batch
}

func probeFetch(version int16, topic string, id [16]byte) kmsg.Request {
	q, partition := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	partition.PartitionMaxBytes = 1
	q.Version, q.Topics = version, []kmsg.FetchRequestTopic{{Topic: topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	return q
}

func probeCommit(version int16, group, topic string, id [16]byte) kmsg.Request {
	return &kmsg.OffsetCommitRequest{Version: version, Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: topic, TopicID: id, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}}},
	}}
}

func probeFetchOffset(version int16, topic string, id [16]byte) kmsg.Request {
	return &kmsg.OffsetFetchRequest{Version: version, Groups: []kmsg.OffsetFetchRequestGroup{
		{Group: probeGroup, MemberEpoch: -1, Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: topic, TopicID: id, Partitions: []int32{0}}}},
	}}
}

func probeSubscribe(group, topic string) kmsg.Request {
	return &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: group, MemberID: "m", RebalanceTimeoutMillis: probeTimeoutMillis, SubscribedTopicNames: []string{topic}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
}

func probeInit(transaction *string) kmsg.Request {
	return &kmsg.InitProducerIDRequest{Version: 4, TransactionalID: transaction, TransactionTimeoutMillis: 900_000, ProducerID: -1, ProducerEpoch: -1}
}

func probeCreateTopic(topic string, validate bool) kmsg.Request {
	return &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: probeTimeoutMillis, ValidateOnly: validate, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: topic, NumPartitions: 1, ReplicationFactor: -1},
	}}
}

func probeGrow(topic string, validate bool) kmsg.Request {
	return &kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: probeTimeoutMillis, ValidateOnly: validate, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: 2}}}
}

func probeDeleteTopic(topic *string, id [16]byte) kmsg.Request {
	return &kmsg.DeleteTopicsRequest{Version: 6, TimeoutMillis: probeTimeoutMillis, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: topic, TopicID: id}}}
}

func probeSCRAM() kmsg.Request {
	return &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: "bob", Mechanism: 1, Iterations: 4096, Salt: make([]byte, 16), SaltedPassword: make([]byte, 32)},
	}}
}

func describeBinding(b kmsg.CreateACLsRequestCreation) kmsg.Request {
	return &kmsg.DescribeACLsRequest{
		Version: 3, ResourceType: b.ResourceType, ResourceName: &b.ResourceName, ResourcePatternType: b.ResourcePatternType,
		Principal: &b.Principal, Host: &b.Host, Operation: b.Operation, PermissionType: b.PermissionType,
	}
}

func deleteBinding(b kmsg.CreateACLsRequestCreation) kmsg.Request {
	return &kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{{
		ResourceType: b.ResourceType, ResourceName: &b.ResourceName, ResourcePatternType: b.ResourcePatternType,
		Principal: &b.Principal, Host: &b.Host, Operation: b.Operation, PermissionType: b.PermissionType,
	}}}
}

func probeDeleteRecords(topic string, before int64) kmsg.Request {
	return &kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: probeTimeoutMillis, Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: before}}},
	}}
}
