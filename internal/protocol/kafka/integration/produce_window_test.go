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
