package integration

import (
	"context"
	"encoding/json"
	"errors"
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
		"max.message.bytes=2147483647": true, "min.insync.replicas=2": false, "flush.messages=1": true, "flush.ms=0": true,
		"max.message.bytes=1048588": true, "min.insync.replicas=1": true, "flush.ms=9223372036854775807": true,
		"remote.log.copy.disable=false": true, "remote.log.delete.on.disable=false": true, "remote.copy.lag.ms=0": true, "remote.copy.lag.bytes=-1": true,
		"max.decompressed.message.bytes=2147483639": true, "errors.deadletterqueue.group.enable=false": true, "retention.bytes=-2": true,
		"max.compaction.lag.ms=0": false, "min.compaction.lag.ms=-1": false, "delete.retention.ms=-1": false, "min.cleanable.dirty.ratio=NaN": false, "segment.ms=0": false,
		"max.compaction.lag.ms=1": true, "min.compaction.lag.ms=9223372036854775807": true, "delete.retention.ms=0": true, "min.cleanable.dirty.ratio=0": true,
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

func TestMinimumCompactionLagIsNotAboveTheMaximum(t *testing.T) {
	t.Parallel()
	admin := kadm.NewClient(withTopic(kafkatest.Start(t), 1, "min.compaction.lag.ms=2", "max.compaction.lag.ms=2").Kafka())
	created, _ := admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"min.compaction.lag.ms": new("2"), "max.compaction.lag.ms": new("1")}, "u")
	altered, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "max.compaction.lag.ms", Value: new("1")}}, "t")
	if err != nil || created.Err != kerr.InvalidConfig || altered[0].Err != kerr.InvalidConfig {
		t.Errorf("created %+v, altered %+v, %v", created, altered, err)
	}
}

func TestCompactionOptionsAreKafkasConfigs(t *testing.T) {
	t.Parallel()
	const iggys = "/streams/kafka/topics/t"
	n := kafkatest.Start(t)
	n.Do("POST /v1/streams", `{"name":"kafka"}`).Want(201)
	n.Do("POST /v1/streams/kafka/topics", `{"name":"t","options":{"compaction":"true","tombstone_retention":"1 hour"}}`).Want(201)
	wantConfigs(t, n, "t", "cleanup.policy=compact delete.retention.ms=3600000")
	alterConfig(t, n, "t", kmsg.IncrementalAlterConfigOpSet, "min.compaction.lag.ms", "2000")
	var shown struct{ Options json.RawMessage }
	n.Do("GET "+recordsPath, "").Want(200, `"compaction":"true"`, `"compaction_min_lag":"2s"`, `"tombstone_retention":"1h"`).Into(&shown)
	n.Do("POST /v1/streams/kafka/topics", fmt.Sprintf(`{"name":"copy","options":%s}`, shown.Options)).Want(201)
	wantConfigs(t, n, "copy", "cleanup.policy=compact delete.retention.ms=3600000 min.compaction.lag.ms=2000")

	n.Do("GET "+iggys, "").Want(200, `"compaction_min_lag":{"value":"2000000"`).Into(&shown)
	n.Do("PUT "+iggys, fmt.Sprintf(`{"name":"t","message_expiry":5000,"options":%s}`, shown.Options)).Want(204)
	wantConfigs(t, n, "t", "cleanup.policy=compact,delete delete.retention.ms=3600000 min.compaction.lag.ms=2000 retention.ms=5")
	n.Do("PUT "+iggys, `{"name":"t","options":{"compaction_max_lag":"1s"}}`).Want(400, "invalid_option_value")
	n.Do("PUT "+iggys, `{"name":"t","options":{"compaction":false}}`).Want(204)
	wantRetention(n, 5000, galgo.Never)
	if body := n.Do("GET "+iggys, "").Body; strings.Contains(body, "compaction") {
		t.Errorf("a topic that is not compacted shows %s", body)
	}
}

func TestCompressionLevelsAreShownAsWithoutEffect(t *testing.T) {
	t.Parallel()
	names := []string{"compression.gzip.level", "compression.lz4.level", "compression.zstd.level"}
	n := withTopic(kafkatest.Start(t), 1, "compression.type=zstd", names[0]+"=5", names[1]+"=5", names[2]+"=5")
	described := n.Dial().Ask(&kmsg.DescribeConfigsRequest{Version: 4, IncludeDocumentation: true, Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t", ConfigNames: names},
	}}).(*kmsg.DescribeConfigsResponse).Resources[0].Configs
	for i, name := range names {
		n.Do("GET "+recordsPath, "").Want(200, `{"name":"`+name+`","value":"5","has_effect":false}`)
		if text := *described[i].Documentation; !strings.Contains(text, "without effect") {
			t.Errorf("%s is described as %q", name, text)
		}
	}
}

func TestDeletingAnUnknownConfigSucceeds(t *testing.T) {
	t.Parallel()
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

// An upgraded topic has the first config.
func TestTimestampDifferenceAppliesWithoutAnotherLimit(t *testing.T) {
	n := withTopic(kafkatest.Start(t), 1, anyTime, "message.timestamp.difference.max.ms=86400000")
	c, now := n.Dial(), time.Now().UnixMilli()
	for at, want := range map[int64]int16{now + 2*86_400_000: 32, now + 7_200_000: 0} {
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

func TestFixedTopicRefusesMorePartitions(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t), 1)
	const topic = `{"name":"fixed","partition_count":1,"options":{"partition_resize_policy":"fixed","replication_factor":"%d"}}`
	n.Do("POST /v1/streams/kafka/topics", fmt.Sprintf(topic, 2)).Want(400)
	n.Do("POST /v1/streams/kafka/topics", fmt.Sprintf(topic, 1)).Want(201)
	alterConfig(t, n, "fixed", kmsg.IncrementalAlterConfigOpSet, "retention.ms", "1000")
	admin := kadm.NewClient(n.Kafka())
	for _, grow := range []func(context.Context, int, ...string) (kadm.CreatePartitionsResponses, error){admin.ValidateUpdatePartitions, admin.UpdatePartitions} {
		if grown, err := grow(t.Context(), 2, "fixed"); err != nil || !errors.Is(grown.Error(), kerr.PolicyViolation) {
			t.Errorf("%v, %v, want %v", grown, err, kerr.PolicyViolation)
		}
	}
	n.Do("POST /streams/kafka/topics/fixed/partitions", `{"partitions_count":1}`).Want(400)
}
