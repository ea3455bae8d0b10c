package integration

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/protocol/kafka/share"
)

// The types of acknowledgements.
const gap, accept, release, reject, renew = 0, 1, 2, 3, 4

const (
	fromEarliest = "share.auto.offset.reset=earliest"
	workerID     = "AAAAAAAAAAAAAAAAAAAAZA" // Kafka wants a UUID.
)

// worker is a share session on partition 0 of a topic.
type worker struct {
	*crew
	group string
	topic [16]byte
	epoch int32
}

func shareJoinOf(group, topic string) *kmsg.ShareGroupHeartbeatRequest {
	return &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: group, MemberID: workerID, SubscribedTopicNames: []string{topic}}
}

func shareSeekOf(group, topic string, offset int64) kmsg.Request {
	return &kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: topic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: offset}}},
	}}
}

func shareOffsetsOf(group string, topics ...kmsg.DescribeShareGroupOffsetsRequestGroupTopic) kmsg.Request {
	return &kmsg.DescribeShareGroupOffsetsRequest{Version: 1, Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group, Topics: topics}}}
}

func shareDeletionOf(group, topic string) kmsg.Request {
	return &kmsg.DeleteShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topic}}}
}

func acks(first, last int64, types ...int8) share.Batch {
	return share.Batch{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}
}

func (c *crew) configure(configs ...string) {
	c.t.Helper()
	c.succeeds(editOf(kmsg.ConfigResourceTypeGroupConfig, "crew", configs...))
}

// fails wants an error as the first of a response.
func (c *crew) fails(q kmsg.Request, want *kerr.Error) {
	c.t.Helper()
	c.is(errorVerdict(c.conn.Ask(q), nil), strings.TrimSuffix(want.Message, "_AUTHORIZATION_FAILED"))
}

// worker joins the share group on the connection of the crew.
func (c *crew) worker() *worker {
	c.t.Helper()
	a := c.conn.Ask(shareJoinOf("crew", crewTopic)).(*kmsg.ShareGroupHeartbeatResponse)
	c.code(a.ErrorCode, nil)
	return &worker{crew: c, group: "crew", topic: a.Assignment.TopicPartitions[0].TopicID}
}

// progress returns the start offset and the lag of partition 0.
func (c *crew) progress() []int64 {
	p := c.conn.Ask(shareOffsetsOf("crew")).(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0].Topics[0].Partitions[0]
	return []int64{p.StartOffset, p.Lag}
}

func (w *worker) fetchOf(count int32, batches ...share.Batch) *kmsg.ShareFetchRequest {
	w.epoch++
	return &kmsg.ShareFetchRequest{
		Version: 2, GroupID: &w.group, MemberID: new(workerID), ShareSessionEpoch: w.epoch - 1, MaxBytes: 1 << 20, MaxRecords: count, BatchSize: count,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: w.topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{{AcknowledgementBatches: batches}}}},
	}
}

func (w *worker) acknowledgementOf(b share.Batch) *kmsg.ShareAcknowledgeRequest {
	var p kmsg.ShareAcknowledgeRequestTopicPartition
	p.AcknowledgementBatches = append(p.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(b))
	w.epoch++
	return &kmsg.ShareAcknowledgeRequest{
		Version: 2, GroupID: &w.group, MemberID: new(workerID), ShareSessionEpoch: w.epoch - 1, IsRenewAck: b.AcknowledgeTypes[0] == renew,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: w.topic, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{p}}},
	}
}

// receive waits for records.
func (w *worker) receive(count int32, batches ...share.Batch) kmsg.ShareFetchResponseTopicPartition {
	w.t.Helper()
	q := w.fetchOf(count, batches...)
	q.MaxWaitMillis = 25_000 // less than a lease
	a := w.conn.Ask(q).(*kmsg.ShareFetchResponse)
	w.is(errorVerdict(a, nil), verdictAllowed)
	w.code(a.Topics[0].Partitions[0].AcknowledgeErrorCode, nil)
	return a.Topics[0].Partitions[0]
}

// takes wants the acquired records, as first-last#delivery.
func (w *worker) takes(want string, count int32, batches ...share.Batch) {
	w.t.Helper()
	var got []string
	for _, r := range w.receive(count, batches...).AcquiredRecords {
		got = append(got, fmt.Sprintf("%d-%d#%d", r.FirstOffset, r.LastOffset, r.DeliveryCount))
	}
	w.is(strings.Join(got, " "), want)
}
