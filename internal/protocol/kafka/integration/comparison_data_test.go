package integration

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func produceTo(topic string, batch []byte) *kmsg.ProduceRequest {
	return probeProduce(12, topic, [16]byte{}, nil, batch).(*kmsg.ProduceRequest)
}

func fetchFrom(topic string, offset int64) *kmsg.FetchRequest {
	q := probeFetch(12, topic, [16]byte{}).(*kmsg.FetchRequest)
	q.Topics[0].Partitions[0].FetchOffset, q.Topics[0].Partitions[0].PartitionMaxBytes = offset, 1<<20
	return q
}

func listingOf(topic string, time int64) *kmsg.ListOffsetsRequest {
	return &kmsg.ListOffsetsRequest{Version: 9, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: time}}},
	}}
}

// patchedBatch has one record, a changed byte, and a valid checksum.
func patchedBatch(at int, value byte) []byte {
	b := plainBatch(recordTime)
	b[at] = value
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

const keepAll = "retention.ms=-1"

func produceCalls(c *comparer) {
	id, one, now := c.topic("sent", 1, keepAll), plainBatch(recordTime), time.Now().UnixMilli()
	varied(c, func() *kmsg.ProduceRequest { return produceTo("sent", one) }, map[string]func(*kmsg.ProduceRequest){
		"ordinary":     func(*kmsg.ProduceRequest) {},
		"version 3":    func(q *kmsg.ProduceRequest) { q.Version = 3 },
		"acks 1":       func(q *kmsg.ProduceRequest) { q.Acks = 1 },
		"acks 2":       func(q *kmsg.ProduceRequest) { q.Acks = 2 },
		"by id":        func(q *kmsg.ProduceRequest) { q.Version, q.Topics[0].TopicID = 13, id },
		"unknown id":   func(q *kmsg.ProduceRequest) { q.Version, q.Topics[0].TopicID = 13, [16]byte{9} },
		"missing":      func(q *kmsg.ProduceRequest) { q.Topics[0].Topic = "v" },
		"wrong name":   func(q *kmsg.ProduceRequest) { q.Topics[0].Topic = "a b" },
		"partition 9":  func(q *kmsg.ProduceRequest) { q.Topics[0].Partitions[0].Partition = 9 },
		"partition -1": func(q *kmsg.ProduceRequest) { q.Topics[0].Partitions[0].Partition = -1 },
	})
	for i, call := range []struct {
		variant, config string
		batch           []byte
	}{
		{"no bytes", keepAll, []byte{}}, {"no records", keepAll, batchOf()}, {"two batches", keepAll, slices.Concat(one, one)}, {"cut short", keepAll, one[:len(one)-1]},
		{"wrong checksum", keepAll, append(slices.Clone(one[:len(one)-1]), 1)}, {"base offset 5", keepAll, patchedBatch(7, 5)},
		{"control batch", keepAll, patchedBatch(22, 0x20)}, {"codec 7", keepAll, patchedBatch(22, 7)}, {"wrong count", keepAll, patchedBatch(60, 2)},
		{"microseconds", keepAll, plainBatch(now, now*1000)}, {"seconds", keepAll, plainBatch(now / 1000)}, {"no time", keepAll, plainBatch(-1)},
		{"30 minutes ahead", keepAll, plainBatch(now + 1800e3)}, {"2 hours ahead", keepAll, plainBatch(now + 7200e3)},
		{"allowed ahead", anyTime, plainBatch(now * 1000)}, {"too old", "message.timestamp.before.max.ms=1000", one},
		{"append time", "message.timestamp.type=LogAppendTime", plainBatch(now * 1000)}, {"compacted without a key", "cleanup.policy=compact", one},
		{"compacted with an empty key", "cleanup.policy=compact", batchOf(kmsg.Record{Key: []byte{}})},
		{"at max.message.bytes", fmt.Sprint("max.message.bytes=", len(one)), one}, {"above max.message.bytes", fmt.Sprint("max.message.bytes=", len(one)-1), one},
		{"2 MB", keepAll, batchOf(kmsg.Record{Value: make([]byte, 2e6)})}, {"min.insync.replicas=2", "min.insync.replicas=2", one},
	} {
		topic := fmt.Sprint("sent", i) // Each has its own, so that a difference does not change later offsets.
		c.topic(topic, 1, call.config)
		c.call(call.variant, produceTo(topic, call.batch))
	}
	c.topic("retimed", 1, keepAll, "segment.ms=9000000000000") // Kafka ends a fetch with its segment.
	for i, kind := range []string{"LogAppendTime", "CreateTime", "LogAppendTime"} {
		c.ask(produceTo("retimed", one))
		c.ask(editOf(ofTopic, "retimed", "message.timestamp.type="+kind))
		c.call(fmt.Sprint("after change ", i+1, " of the timestamp type"), fetchFrom("retimed", 0))
	}
	c.call("after changes of the timestamp type", listingOf("retimed", recordTime+1))
}

func idempotentCalls(c *comparer) {
	c.topic("once", 1, keepAll)
	id := c.call("idempotent", probeInit(nil)).(*kmsg.InitProducerIDResponse).ProducerID
	for _, call := range []struct {
		variant  string
		epoch    int16
		sequence int32
	}{
		{"first", 0, 0}, {"next", 0, 2}, {"repeated", 0, 0}, {"gap", 0, 9}, {"overlap", 0, 3}, {"negative", 0, -1},
		{"new epoch with a gap", 1, 4}, {"new epoch", 1, 0}, {"old epoch", 0, 4},
	} {
		c.call("sequence "+call.variant, produceTo("once", rawBatch(id, call.epoch, call.sequence, recordTime, recordTime)))
	}
	c.call("idempotent", &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: "once", Partitions: []int32{0}}}})
	c.call("missing", &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: "once", Partitions: []int32{9}}, {Topic: "v", Partitions: []int32{0}}}})
	c.call("unknown producer", produceTo("once", rawBatch(1<<40, 0, 7, recordTime)))
}

func fetchCalls(c *comparer) {
	id := c.topic("read", 1, keepAll)
	c.call("empty", fetchFrom("read", 0))
	c.ask(produceTo("read", plainBatch(recordTime+10, recordTime+30)))
	c.ask(produceTo("read", batchOf(
		kmsg.Record{TimestampDelta64: recordTime + 20, Key: []byte("k")},
		kmsg.Record{TimestampDelta64: recordTime, Key: []byte{}, Value: []byte{}, Headers: []kmsg.Header{{Key: "h", Value: []byte("1")}, {Key: "h"}, {Value: []byte{}}}},
	)))
	for _, offset := range []int64{-1, 0, 1, 2, 4, 5} {
		c.call(fmt.Sprint("offset ", offset), fetchFrom("read", offset))
	}
	varied(c, func() *kmsg.FetchRequest { return fetchFrom("read", 0) }, map[string]func(*kmsg.FetchRequest){
		"version 4":                 func(q *kmsg.FetchRequest) { q.Version = 4 },
		"by id":                     func(q *kmsg.FetchRequest) { q.Version, q.Topics[0].TopicID = 17, id },
		"unknown id":                func(q *kmsg.FetchRequest) { q.Version, q.Topics[0].TopicID = 17, [16]byte{9} },
		"missing":                   func(q *kmsg.FetchRequest) { q.Topics[0].Topic = "v" },
		"wrong name":                func(q *kmsg.FetchRequest) { q.Topics[0].Topic = "a b" },
		"partition 9":               func(q *kmsg.FetchRequest) { q.Topics[0].Partitions[0].Partition = 9 },
		"none":                      func(q *kmsg.FetchRequest) { q.Topics = nil },
		"one byte":                  func(q *kmsg.FetchRequest) { q.MaxBytes = 1 },
		"one byte of the partition": func(q *kmsg.FetchRequest) { q.Topics[0].Partitions[0].PartitionMaxBytes = 1 },
		"more than there is":        func(q *kmsg.FetchRequest) { q.MinBytes, q.MaxWaitMillis = 1<<20, 10 },
		"read_committed":            func(q *kmsg.FetchRequest) { q.IsolationLevel = 1 },
		"with a rack":               func(q *kmsg.FetchRequest) { q.Rack = "a" },
		"leader epoch 5":            func(q *kmsg.FetchRequest) { q.Topics[0].Partitions[0].CurrentLeaderEpoch = 5 },
		"unknown session":           func(q *kmsg.FetchRequest) { q.SessionID, q.SessionEpoch = 7, 1 },
	})
	q := fetchFrom("read", 4)
	q.SessionEpoch = 0
	q.SessionID, q.SessionEpoch = c.call("new session", q).(*kmsg.FetchResponse).SessionID, 1
	c.call("in a session", q)
	c.call("wrong session epoch", q)
}

func offsetCalls(c *comparer) {
	for _, time := range []int64{-9, -5, -4, -3, -2, -1, 0, recordTime + 15, recordTime + 30, recordTime + 31} {
		c.call(fmt.Sprint("time ", time), listingOf("read", time))
		c.call(fmt.Sprint("empty at time ", time), listingOf("plain", time))
	}
	varied(c, func() *kmsg.ListOffsetsRequest { return listingOf("read", -3) }, map[string]func(*kmsg.ListOffsetsRequest){
		"old version": func(q *kmsg.ListOffsetsRequest) { q.Version = 6 },
		"missing":     func(q *kmsg.ListOffsetsRequest) { q.Topics[0].Topic = "v" },
		"partition 9": func(q *kmsg.ListOffsetsRequest) { q.Topics[0].Partitions[0].Partition = 9 },
		"twice":       func(q *kmsg.ListOffsetsRequest) { q.Topics[0].Partitions = slices.Repeat(q.Topics[0].Partitions, 2) },
	})
	c.call("ordinary", &kmsg.OffsetForLeaderEpochRequest{Version: 4, ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
		{Topic: "read", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1}, {Partition: 9, CurrentLeaderEpoch: -1}}},
	}})
	for _, before := range []int64{-2, 5, 2, 1, -1} {
		c.call(fmt.Sprint("before ", before), probeDeleteRecords("read", before))
		c.call(fmt.Sprint("after a deletion before ", before), listingOf("read", -2))
	}
	c.call("deleted", fetchFrom("read", 0))
	c.topic("table", 1, "cleanup.policy=compact")
	c.call("compacted", probeDeleteRecords("table", 0))
	c.call("missing", probeDeleteRecords("v", 0))
}

func transactionCalls(c *comparer) {
	c.topic("atomic", 1, keepAll)
	c.call("transaction", &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorType: 1, CoordinatorKeys: []string{longName}})
	varied(c, func() *kmsg.InitProducerIDRequest { return probeInit(new("other")).(*kmsg.InitProducerIDRequest) }, map[string]func(*kmsg.InitProducerIDRequest){
		"empty id":         func(q *kmsg.InitProducerIDRequest) { q.TransactionalID = new("") },
		"timeout 0":        func(q *kmsg.InitProducerIDRequest) { q.TransactionTimeoutMillis = 0 },
		"timeout of a day": func(q *kmsg.InitProducerIDRequest) { q.TransactionTimeoutMillis = 86_400_000 },
	})
	p := c.call("long id", probeInit(new(longName))).(*kmsg.InitProducerIDResponse)
	add := func(topic string) kmsg.Request {
		return &kmsg.AddPartitionsToTxnRequest{
			Version: 3, TransactionalID: longName, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: topic, Partitions: []int32{0}}},
		}
	}
	end := func(commit bool) *kmsg.EndTxnRequest {
		return &kmsg.EndTxnRequest{Version: 3, TransactionalID: longName, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Commit: commit}
	}
	send := probeProduce(9, "atomic", [16]byte{}, new(longName), markTransactional(rawBatch(p.ProducerID, p.ProducerEpoch, 0, recordTime)))
	committed := fetchFrom("atomic", 0)
	committed.IsolationLevel = 1
	c.call("not begun", end(true))
	c.call("outside its transaction", send)
	c.call("missing", add("v"))
	c.call("ordinary", add("atomic"))
	c.call("in a transaction", send)
	c.call("open transaction", committed)
	c.call("ordinary", &kmsg.AddOffsetsToTxnRequest{Version: 3, TransactionalID: longName, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Group: longName})
	c.call("ordinary", &kmsg.TxnOffsetCommitRequest{Version: 3, TransactionalID: longName, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Group: longName, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "atomic", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}}}},
	})
	varied(c, func() *kmsg.EndTxnRequest { return end(true) }, map[string]func(*kmsg.EndTxnRequest){
		"other producer": func(q *kmsg.EndTxnRequest) { q.ProducerID++ },
		"other epoch":    func(q *kmsg.EndTxnRequest) { q.ProducerEpoch += 5 },
		"unknown id":     func(q *kmsg.EndTxnRequest) { q.TransactionalID = "v" },
	})
	c.call("ordinary", end(true))
	c.call("repeated", end(true))
	c.call("abort after a commit", end(false))
	c.await(committed, "RecordBatches")
	c.call("committed transaction", committed)
	c.call("committed transaction", &kmsg.OffsetFetchRequest{Version: 7, Group: longName, RequireStable: true})
	c.call("again", probeInit(new(longName)))
	c.call("fenced", add("atomic"))
	c.await(&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{longName}}, "Empty")
	c.call("ordinary", &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{longName, "v"}})
	c.call("long id", &kmsg.ListTransactionsRequest{StateFilters: []string{"Empty"}})
	c.call("unknown state", &kmsg.ListTransactionsRequest{StateFilters: []string{"x"}})
}
