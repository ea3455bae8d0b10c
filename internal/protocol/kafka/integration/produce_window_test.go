package integration

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
)

func TestStuckPartitionStarvesNoOtherOfItsRequest(t *testing.T) {
	t.Parallel()
	syncs := &heldSyncs{shard: "1/"} // that of partition 0
	n := kafkatest.StartOn(t, disk.Observed(memdisk.New(memdisk.Options{}), syncs), func(c *config.Config) {
		c.System.Shards, c.Partition.PrepareQueueDepth = 2, 1
	})
	c := withTopic(n, 2).Dial()
	mustProduce(t, c, 0, plainBatch(1))
	next := mustProduce(t, c, 1, plainBatch(1)) + 1
	syncs.Lock()
	defer syncs.Unlock()
	q := produceOf(0, plainBatch(1))
	q.TimeoutMillis = 5000
	for _, partition := range []int32{0, 1, 1, 0, 1, 1} {
		q.Topics[0].Partitions = append(q.Topics[0].Partitions, kmsg.ProduceRequestTopicPartition{Partition: partition, Records: plainBatch(1)})
	}
	for i, got := range c.Ask(q).(*kmsg.ProduceResponse).Topics[0].Partitions {
		code, offset := kerr.RequestTimedOut.Code, int64(-1)
		if got.Partition == 1 {
			code, offset, next = 0, next, next+1
		}
		if got.ErrorCode != code || got.BaseOffset != offset {
			t.Errorf("batch %d, for partition %d: code %d and offset %d, want %d and %d", i, got.Partition, got.ErrorCode, got.BaseOffset, code, offset)
		}
	}
}

func TestLimitOfSequencesIsWatchedAndNamed(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t), 1)
	c, batch := n.Dial(), rawBatch(7, 0, 0, 1)
	for missing := int32(1); missing <= 16384; missing += 1024 {
		q := produceOf(missing, batch)
		for i := range int32(1023) {
			q.Topics[0].Partitions = append(q.Topics[0].Partitions, kmsg.ProduceRequestTopicPartition{Partition: missing + 1 + i, Records: batch})
		}
		c.Ask(q)
	}
	const label = `{limit="kafka_sequences_per_connection"} `
	n.Do("GET /metrics", "").Want(200, "galgo_limit_used"+label+"16384", "galgo_limit_max"+label+"16384")
	crew := crewAt(t, n)
	crew.conn = c
	crew.answers(produceOf(0, batch), "REQUEST_TIMED_OUT")
	n.Do("GET /metrics", "").Want(200, "galgo_limit_refusals_total"+label+"1")
}
