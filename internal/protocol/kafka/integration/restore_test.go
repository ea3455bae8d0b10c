package integration

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"galgo"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
)

// backedUpCrew has a backup in which the group has committed offset 4 of partition 0.
func backedUpCrew(t *testing.T, prepare ...func(*crew)) (_ *crew, store string) {
	store = "file://" + t.TempDir()
	c := newCrew(t, kafkatest.Start(t, func(c *config.Config) { c.Store.URL, c.Backup.Interval, c.Kafka.AutoCreateTopics = store, 0, false }))
	c.makeTopic("side")
	c.code(c.commit(outsider, 0, 4, ""), nil)
	for _, step := range prepare {
		step(c)
	}
	for range 3 { // A restore with a low rate takes long for these.
		_, err := c.own.SendMessages(t.Context(), crewStreamID, crewTopicID, galgo.ToPartition(1), []galgo.Message{{Payload: make([]byte, 900_000)}})
		c.ok(err)
	}
	c.Do("POST /v1/backups", "").Want(http.StatusAccepted)
	c.until("the backup is made", func() bool { return strings.Contains(c.Do("GET /v1/overview", "").Body, "newest_backup_at") })
	return c, store
}

// slowCrew is at a node whose restores do not end.
func slowCrew(t *testing.T) *crew {
	return newCrew(t, kafkatest.Start(t, func(c *config.Config) { c.Store.Rate = 1 << 10 }))
}

// restoreOrders restores shop.orders under a name, and waits for a phase.
func (c *crew) restoreOrders(store, name, phase string) {
	c.t.Helper()
	c.Do("POST /v1/restore", fmt.Sprintf(`{"url":%q,"stream":"shop","topic":"orders","as_topic":%q}`, store, name)).Want(http.StatusAccepted)
	c.until("the restore is "+phase, func() bool { return strings.Contains(c.Do("GET /v1/restore", "").Body, `"phase":"`+phase) })
}

func (c *crew) deleteOrders() { c.ok(c.own.DeleteTopic(c.t.Context(), crewStreamID, crewTopicID)) }

// member returns a consumer of shop.orders and shop.side.
func (c *crew) member(options ...kgo.Opt) *kgo.Client {
	return c.Kafka(append(options, kgo.ConsumerGroup("crew"), kgo.ConsumeTopics(crewTopic, "shop.side"), kgo.DisableAutoCommit(), kgo.FetchMaxWait(100*time.Millisecond))...)
}

// next returns the offset of the next record that a consumer reads in partition 0 of a topic.
func (c *crew) next(k *kgo.Client, topic string) (offset int64) {
	c.t.Helper()
	c.until("a record of "+topic+" arrives", func() bool {
		ctx, cancel := context.WithTimeout(c.t.Context(), 100*time.Millisecond)
		defer cancel()
		for r := range k.PollRecords(ctx, 1).RecordsAll() {
			offset = r.Offset
			return r.Topic == topic && r.Partition == 0
		}
		return false
	})
	return offset
}

func TestRestoringTopicStopsNoOtherTopicOfAConsumer(t *testing.T) {
	t.Parallel()
	_, store := backedUpCrew(t)
	c := slowCrew(t)
	c.makeTopic("side")
	c.deleteOrders()
	c.restoreOrders(store, "orders", "importing")

	// librdkafka joins only when it knows all its topics.
	topic := c.conn.Ask(&kmsg.MetadataRequest{Version: 9, Topics: []kmsg.MetadataRequestTopic{{Topic: new(crewTopic)}}}).(*kmsg.MetadataResponse).Topics[0]
	c.code(topic.ErrorCode, nil)
	c.is(len(topic.Partitions), "2")
	c.code(topic.Partitions[1].ErrorCode, kerr.LeaderNotAvailable)
	c.is(topic.Partitions[1].Leader, "-1")

	// The Java client commits the positions of all its partitions, and retries until none has an error.
	c.code(c.commit(outsider, 0, 4, ""), nil)
	c.code(c.commit(outsider, 0, 5, ""), kerr.CoordinatorLoadInProgress)
	c.code(c.commit(outsider, 1, 0, ""), kerr.CoordinatorLoadInProgress)
	c.code(c.forget(0), kerr.CoordinatorLoadInProgress)

	k := c.member(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	c.ok(k.ProduceSync(t.Context(), &kgo.Record{Topic: "shop.side"}).FirstErr())
	c.is(c.next(k, "shop.side"), "0")
	c.is(k.CommittedOffsets()[crewTopic][0].Offset, "4")
}

func TestMemberThatOutlivesItsTopicContinuesAtTheRestoredCommit(t *testing.T) {
	t.Parallel()
	for name, options := range map[string][]kgo.Opt{
		"eager":       {kgo.Balancers(kgo.RangeBalancer())},
		"cooperative": {kgo.Balancers(kgo.CooperativeStickyBalancer())},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, store := backedUpCrew(t)
			c.send(0, 5)
			// With topic ids, franz-go refuses a topic that has come back. Without them, it acts as other clients do.
			k := c.member(append(options, kgo.MaxVersions(kversion.V2_7_0()))...)
			for c.next(k, crewTopic) < 14 {
			}
			c.deleteOrders()
			c.restoreOrders(store, "orders", "done")
			c.restoreOrders(store, "copy", "done") // A later restore does not hide the first.
			c.send(0, 10)
			k.CommitUncommittedOffsets(t.Context()) // It fails, or commits only what was read in the restored topic.
			c.is(slices.Contains(c.offsets(), "0:15"), "false")
			c.is(c.next(k, crewTopic), "4")
		})
	}
}

func TestRestoreRemovesOnlyTheEarlierMembersThatSubscribeToItsTopic(t *testing.T) {
	t.Parallel()
	c, store := backedUpCrew(t)
	beat := func(q kmsg.ConsumerGroupHeartbeatRequest) int16 {
		q.Version, q.MemberID, q.RebalanceTimeoutMillis, q.Topics = 1, "m", 60_000, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		return c.conn.Ask(&q).(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode
	}
	c.code(beat(kmsg.ConsumerGroupHeartbeatRequest{Group: "names", SubscribedTopicNames: []string{crewTopic, "shop.side"}}), nil)
	c.code(beat(kmsg.ConsumerGroupHeartbeatRequest{Group: "pattern", SubscribedTopicRegex: new(`shop\..*`)}), nil)
	c.code(beat(kmsg.ConsumerGroupHeartbeatRequest{Group: "other", SubscribedTopicNames: []string{"shop.side"}}), nil)
	c.deleteOrders()
	c.restoreOrders(store, "orders", "done")
	c.code(beat(kmsg.ConsumerGroupHeartbeatRequest{Group: "later", SubscribedTopicNames: []string{crewTopic}}), nil)
	for group, want := range map[string]*kerr.Error{"names": kerr.UnknownMemberID, "pattern": kerr.UnknownMemberID, "other": nil, "later": nil} {
		c.code(beat(kmsg.ConsumerGroupHeartbeatRequest{Group: group, MemberEpoch: 1}), want)
	}
}

func TestCopyLeavesTheGroupOfTheOriginalAlone(t *testing.T) {
	t.Parallel()
	done, store := backedUpCrew(t)
	for phase, c := range map[string]*crew{"importing": slowCrew(t), "done": done} {
		m := c.join("consumer", time.Minute)
		c.code(c.commit(m, 0, 9, ""), nil)
		c.restoreOrders(store, "copy", phase)
		c.code(c.commit(m, 0, 10, ""), nil)
		c.is(c.offsets(), map[string]string{"importing": "[0:10]", "done": "[0:10 0:4]"}[phase])
		c.code(c.commit(m, 1, map[string]int64{"done": 3}[phase], ""), nil)
		g, err := c.own.Admin().Group(t.Context(), "crew")
		if err != nil || len(g.Topics) != 2 || g.Lag == nil || *g.Lag != 0 {
			t.Errorf("%s: got %+v, %v; want two topics and no lag", phase, g, err)
		}
		c.Do("GET /metrics", "").Want(http.StatusOK, "galgo_consumer_group_max_lag_messages 0\n", "galgo_consumer_groups_unmeasured 0\n")
	}
}
