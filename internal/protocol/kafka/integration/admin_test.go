package integration

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
)

func TestCreateTopics(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	admin := kadm.NewClient(n.Kafka())
	for _, tt := range []struct {
		name       string
		partitions int32
		replicas   int16
		config     string
		want       error
	}{
		{"orders", -1, -1, "", nil},
		{"shop.orders", 2, 1, "cleanup.policy=compact, delete", nil},
		{"orders", 1, 1, "", kerr.TopicAlreadyExists},
		{"a b", 1, 1, "", kerr.InvalidTopicException},
		{"_x.shop.orders", 1, 1, "", kerr.InvalidTopicException},
		{"a", 0, 1, "", kerr.InvalidPartitions},
		{"a", 1, 2, "", kerr.InvalidReplicationFactor},
		{"a", 1, 4, "", kerr.InvalidReplicationFactor},
		{"a", 1, 1, "colour=red", kerr.InvalidConfig},
		{"a", 1, 1, "cleanup.policy=shred", kerr.InvalidConfig},
		{"a", 1, 1, "retention.ms=-2", kerr.InvalidConfig},
		{"a", 1, 1, "message.format.version=1\nretention.ms=1", kerr.InvalidConfig},
	} {
		configs := map[string]*string{}
		if name, value, ok := strings.Cut(tt.config, "="); ok {
			configs[name] = &value
		}
		tried, _ := admin.ValidateCreateTopics(t.Context(), tt.partitions, tt.replicas, configs, tt.name)
		if _, err := admin.CreateTopic(t.Context(), tt.partitions, tt.replicas, configs, tt.name); !errors.Is(err, tt.want) || !errors.Is(tried.Error(), tt.want) {
			t.Errorf("%+v: validated %v, created %v", tt, tried.Error(), err)
		}
	}
	n.Do("GET /streams/kafka/topics/orders", "").Want(200, `"partitions_count":1`)
	n.Do("GET /streams/shop/topics/orders", "").Want(200, `"partitions_count":2`)
	dirs, err := admin.DescribeBrokerLogDirs(t.Context(), 0, nil)
	if got := dirs.SortedPartitions(); err != nil || len(got) != 3 {
		t.Errorf("log dirs: %v, %v", got, err)
	}
}

// wantConfigs compares those that are set.
func wantConfigs(t *testing.T, n *kafkatest.Node, topic, want string) {
	t.Helper()
	q := &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}}}
	var got []string
	for _, c := range n.Dial().Ask(q).(*kmsg.DescribeConfigsResponse).Resources[0].Configs {
		if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			got = append(got, c.Name+"="+*c.Value)
		}
	}
	if strings.Join(got, " ") != want {
		t.Fatalf("configs %v, want %s", got, want)
	}
}

func alterConfig(t *testing.T, n *kafkatest.Node, topic string, op kmsg.IncrementalAlterConfigOp, name, value string) {
	t.Helper()
	q := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Op: op, Name: name, Value: &value}},
	}}}
	if got := n.Dial().Ask(q).(*kmsg.IncrementalAlterConfigsResponse).Resources[0]; got.ErrorCode != 0 {
		t.Error(*got.ErrorMessage)
	}
}

func wantRetention(n *kafkatest.Node, expiry, size uint64) {
	n.Do("GET /streams/kafka/topics/t", "").Want(200, fmt.Sprint(`"message_expiry":`, expiry, ","), fmt.Sprint(`"max_topic_size":`, size, ","))
}

func TestCompactTopicKeepsAll(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	sameDir := func(c *config.Config) { c.System.Path = dir }
	n := kafkatest.Start(t, sameDir)
	n.Topic("t", 1, "cleanup.policy=compact,compact", "retention.ms=5", "retention.bytes=1")
	n.Stop()
	n = kafkatest.Start(t, sameDir)
	wantConfigs(t, n, "t", "cleanup.policy=compact retention.bytes=1 retention.ms=5")
	wantRetention(n, galgo.Never, galgo.Never)
	alterConfig(t, n, "t", kmsg.IncrementalAlterConfigOpAppend, "cleanup.policy", "delete")
	wantRetention(n, 5000, galgo.SegmentSizeMin)
	alterConfig(t, n, "t", kmsg.IncrementalAlterConfigOpSubtract, "cleanup.policy", "delete")
	wantRetention(n, galgo.Never, galgo.Never)
}

func TestRetentionIsTheTopics(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	admin := kadm.NewClient(n.Kafka())
	n.Topic("t", 2, "retention.ms=9223372036854775807", "retention.bytes=5000000", "segment.bytes=1000")
	wantRetention(n, galgo.Never, 10_000_000)
	n.Do("PUT /streams/kafka/topics/t", `{"name":"t","message_expiry":7000}`).Want(204)
	wantConfigs(t, n, "t", "retention.bytes=5000000 retention.ms=7 segment.bytes=1000")
	for _, want := range []error{nil, kerr.InvalidPartitions} {
		if grown, err := admin.UpdatePartitions(t.Context(), 3, "t"); err != nil || !errors.Is(grown.Error(), want) {
			t.Fatalf("%v, %v; want %v", grown, err, want)
		}
	}
	wantRetention(n, 7000, 15_000_000)
	if _, err := admin.AlterTopicConfigsState(t.Context(), []kadm.AlterConfig{{Name: "segment.ms", Value: new("9")}}, "t"); err != nil {
		t.Fatal(err)
	}
	wantConfigs(t, n, "t", "segment.ms=9")
	wantRetention(n, galgo.Never, galgo.Never)
}

func TestDefaultRetention(t *testing.T) {
	t.Parallel()
	const week = 7 * 24 * time.Hour
	n := kafkatest.Start(t, func(c *config.Config) { c.Kafka.Retention = week })
	n.Topic("own", 1, "retention.ms=-1")
	wantConfigs(t, n, "own", "retention.ms=-1")
	n.Topic("created", 1)
	wantConfigs(t, n, "created", "") // A declarative tool would take an own config for drift.

	askMetadata(n.Dial(), true, kmsg.MetadataRequestTopic{Topic: new("t")})
	wantRetention(n, uint64(week.Microseconds()), galgo.Never)
	alterConfig(t, n, "t", kmsg.IncrementalAlterConfigOpSet, "retention.ms", "5")
	wantRetention(n, 5000, galgo.Never)
	alterConfig(t, n, "t", kmsg.IncrementalAlterConfigOpDelete, "retention.ms", "")
	wantRetention(n, uint64(week.Microseconds()), galgo.Never)

	// A topic that has never had a retention does not get one by the change of another config.
	n.Do("POST /streams/kafka/topics", `{"name":"older","partitions_count":1}`).Want(200)
	alterConfig(t, n, "older", kmsg.IncrementalAlterConfigOpSet, "segment.ms", "9")
	wantConfigs(t, n, "older", "segment.ms=9")

	broker, err := kadm.NewClient(n.Kafka()).DescribeBrokerConfigs(t.Context(), 0)
	if err != nil || !slices.ContainsFunc(broker[0].Configs, func(c kadm.Config) bool { return c.Key == "log.retention.ms" && c.MaybeValue() == "604800000" }) {
		t.Errorf("the broker lacks that log.retention.ms: %v", err)
	}
}

func TestAlterationsAtOnceAllCount(t *testing.T) {
	t.Parallel()
	nodes := kafkatest.StartCluster(t)
	nodes[2].Topic("t", 1, "cleanup.policy=compact")
	var all sync.WaitGroup
	for i, name := range []string{"flush.ms", "retention.ms", "segment.ms"} {
		all.Go(func() { alterConfig(t, nodes[i], "t", kmsg.IncrementalAlterConfigOpSet, name, "1") })
	}
	all.Wait()
	for _, n := range nodes {
		wantConfigs(t, n, "t", "cleanup.policy=compact flush.ms=1 retention.ms=1 segment.ms=1")
	}
}

func TestDeletedTopicsIDIsNotUsedAgain(t *testing.T) {
	n := kafkatest.Start(t)
	q := &kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: n.Topic("t", 1)}}}
	n.Dial().Ask(q)
	n.Topic("t", 1)
	if got := n.Dial().Ask(q).(*kmsg.DeleteTopicsResponse).Topics[0]; got.ErrorCode != kerr.UnknownTopicID.Code {
		t.Fatalf("%+v", got)
	}
}
