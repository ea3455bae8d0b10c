package kafka_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
)

func TestConfigsKeepTheirPromiseOrAreRefused(t *testing.T) {
	admin := kadm.NewClient(kafkatest.Start(t, func(c *config.Config) { c.Partition.Durability = config.DurabilityMemory }).Kafka())
	for text, accepted := range map[string]bool{
		"max.message.bytes=100000000": false, "min.insync.replicas=2": false, "flush.messages=1": false, "flush.ms=0": false,
		"max.message.bytes=1048588": true, "min.insync.replicas=1": true, "flush.ms=9223372036854775807": true,
		"remote.log.copy.disable=false": true, "remote.log.delete.on.disable=false": true, "remote.copy.lag.ms=0": true, "remote.copy.lag.bytes=-1": true,
		"max.decompressed.message.bytes=2147483639": true, "errors.deadletterqueue.group.enable=false": true, "retention.bytes=-2": true,
		"leader.replication.throttled.replicas=" + strings.Repeat("1", 300) + ":0": true,
	} {
		name, value, _ := strings.Cut(text, "=")
		all, err := admin.ValidateCreateTopics(t.Context(), 1, 1, map[string]*string{name: &value}, "t")
		if err != nil {
			t.Fatal(err)
		}
		if got := all["t"]; accepted != (got.Err == nil) || !accepted && (got.Err != kerr.InvalidConfig || !strings.Contains(got.ErrMessage, name)) {
			t.Errorf("%.60s: %v: %s", text, got.Err, got.ErrMessage)
		}
	}
}

func TestDeletingAnUnknownConfigSucceeds(t *testing.T) {
	alterConfig(t, withTopic(kafkatest.Start(t), 1), "t", kmsg.IncrementalAlterConfigOpDelete, "no.such.config", "")
}

func TestEmptyCleanupPolicyKeepsAll(t *testing.T) {
	n := withTopic(kafkatest.Start(t), 1, "retention.ms=5")
	alterConfig(t, n, "t", kmsg.IncrementalAlterConfigOpSubtract, "cleanup.policy", "delete")
	wantConfigs(t, n, "t", "cleanup.policy= retention.ms=5")
	wantRetention(n, galgo.Never, galgo.Never)
}

func TestTimestampsOutOfBoundsAreRefused(t *testing.T) {
	n := withTopic(kafkatest.Start(t), 1, "message.timestamp.after.max.ms=3600000", "message.timestamp.difference.max.ms=86400000")
	c, now := n.Dial(), time.Now().UnixMilli()
	for at, want := range map[int64]int16{now * 1000: 32, now / 1000: 32, now + 7_200_000: 32, now - 7_200_000: 0, -1: 0} {
		if got := producedIn(c.Ask(produceOf(0, plainBatch(now, at)))); got.ErrorCode != want {
			t.Errorf("time %d: error %d, want %d", at, got.ErrorCode, want)
		}
	}
}

func TestDecompressedRecordsAreBounded(t *testing.T) {
	n := withTopic(kafkatest.Start(t), 1, "max.decompressed.message.bytes=5000")
	c := n.Kafka(kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(kgo.GzipCompression()))
	for size, want := range map[int]error{4000: nil, 6000: kerr.InvalidRecord} {
		if err := c.ProduceSync(t.Context(), kgo.SliceRecord(make([]byte, size))).FirstErr(); (err == nil) != (want == nil) || want != nil && !strings.Contains(err.Error(), "INVALID_RECORD") {
			t.Errorf("%d bytes: %v, want %v", size, err, want)
		}
	}
}

func TestUnrelatedChangesLeaveTheRetention(t *testing.T) {
	const gib = 1 << 30
	n := withTopic(kafkatest.Start(t), 2, fmt.Sprint("retention.bytes=", gib))
	stream, topic := galgo.NamedID("kafka"), galgo.NamedID("t")
	if err := n.Client().CreatePartitions(t.Context(), stream, topic, 2); err != nil {
		t.Fatal(err)
	}
	wantRetention(n, galgo.Never, 4*gib)
	if err := n.Client().DeletePartitions(t.Context(), stream, topic, 1); err != nil {
		t.Fatal(err)
	}
	wantConfigs(t, n, "t", fmt.Sprint("retention.bytes=", gib))

	// From here on the limits are galgo's own, and the size is that of the whole topic.
	n.Do("PUT /streams/kafka/topics/t", fmt.Sprintf(`{"name":"t","message_expiry":1500,"max_topic_size":%d}`, 4*gib)).Want(204)
	alterConfig(t, n, "t", kmsg.IncrementalAlterConfigOpSet, "compression.type", "gzip")
	for _, partitions := range []int{4, 5} {
		if grown, err := kadm.NewClient(n.Kafka()).UpdatePartitions(t.Context(), partitions, "t"); err != nil || grown.Error() != nil {
			t.Fatal(grown, err)
		}
		wantRetention(n, 1500, 4*gib)
	}
}
