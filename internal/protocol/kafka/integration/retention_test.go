package integration

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
)

func TestLagIsAnUpperBoundWithoutACommit(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	c.send(1, 5)
	m := c.join("consumer", time.Minute)
	c.code(c.commit(m, 1, 3, ""), nil)
	c.Do("GET"+crewPath, "").Want(200, `"lag":12,"lag_at_most":true`, `"partitions_without_commit":1`, `{"partition":0,"end_offset":10,"lag":10,`)
	c.Do("GET /metrics", "").Want(200, "galgo_consumer_group_max_lag_messages 12\n")
	uncommitted, err := c.own.UncommittedPartitions(t.Context(), crewStreamID, crewTopicID, crewID)
	c.ok(err)
	c.is(uncommitted, "[0]")
	c.code(c.commit(m, 0, 0, ""), nil)
	c.Do("GET"+crewPath, "").Want(200, `"lag":12,"lag_seconds"`)
}

func TestGroupThatHoldsRetentionIsNamed(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t, func(c *config.Config) { c.DataMaintenance.Messages.Interval = 100 * time.Millisecond })
	n.Topic(crewTopic, 1, "keep.unread=true", "index.interval.bytes=8192")
	c := crewAt(t, n)
	c.send(0, 10)
	c.code(c.commit(outsider, 0, 3, ""), nil)
	alterConfig(t, n, crewTopic, 0, "retention.ms", "1")
	const topic = "GET /v1/streams/shop/topics/orders"
	c.until("the topic names the group", func() bool {
		return strings.Contains(string(n.Do(topic, "").Body), `"held_by":[{"kind":"group","name":"crew","held_bytes":`)
	})
	n.Do(topic, "").Want(200, `{"name":"index.interval.bytes","value":"8192","has_effect":false}`, `{"name":"retention.ms","value":"1","has_effect":true}`)
	n.Do("GET /v1/overview", "").Want(200, `"code":"retention_held","reason":"group \"crew\" keeps `)
	n.Do("GET /metrics", "").Want(200, `galgo_consumer_held_bytes{consumer="crew",kind="group",stream="shop",topic="orders"}`)
}

// kafka-topics --create refuses the names that Kafka lacks.
func TestATopicSaysThatItFollowsNoDefaultsOnlyWhereThereAreSome(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	n.Do("POST /v1/streams", `{"name":"kafka"}`).Want(201)
	n.Do("POST /v1/streams/kafka/topics", `{"name":"plain","partition_count":1}`).Want(201)
	admin := kadm.NewClient(n.Kafka())
	isListed := func() bool {
		described, err := admin.DescribeTopicConfigs(t.Context(), "plain")
		if err != nil || described[0].Err != nil {
			t.Fatal(described, err)
		}
		return slices.ContainsFunc(described[0].Configs, func(c kadm.Config) bool { return c.Key == "follow.defaults" })
	}
	if isListed() {
		t.Error("it is listed in a cluster without defaults")
	}
	_, err := admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "log.retention.ms", Value: new("86400000")}})
	if err != nil || !isListed() {
		t.Errorf("it is not listed, although a default passes the topic by: %v", err)
	}
}
