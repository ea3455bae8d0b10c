package httpintegration

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	saslplain "github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo"
	"galgo/client"
	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
	"galgo/internal/testutil/testenv"
)

const restoredTopic = "/v1/streams/shop/topics/orders"

func awaitText(t *testing.T, n *apitest.Node, line, text string) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !strings.Contains(n.Do(line, "").Body, text); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			n.Do(line, "").Want(http.StatusOK, text)
		}
	}
}

func sendLarge(n *apitest.Node, messages int) {
	for range messages {
		n.Do("POST "+restoredTopic+"/messages", fmt.Sprintf(`{"messages":[{"text":%q}]}`, testenv.Noise(100_000))).Want(http.StatusOK)
	}
}

// restoreInto backs up 30 messages of a topic with a limit of 8 MB, and starts their restore on another node.
func restoreInto(t *testing.T, change func(*config.Config)) *apitest.Node {
	url, n := backUpOrders(t), apitest.Start(t, change)
	n.Do("POST /v1/restore", fmt.Sprintf(`{"url":%q,"stream":"shop"}`, url)).Want(http.StatusAccepted)
	return n
}

func backUpOrders(t *testing.T) (url string) {
	url = "file://" + t.TempDir()
	source := apitest.Start(t, func(c *config.Config) { c.Store.URL, c.Backup.Interval = url, 0 })
	source.Do("POST /v1/streams", `{"name":"shop"}`).Want(http.StatusCreated)
	source.Do("POST /v1/streams/shop/topics", `{"name":"orders","partition_count":1,"options":{"max_topic_size":"8MB"}}`).Want(http.StatusCreated)
	sendLarge(source, 30)
	source.Do("POST "+restoredTopic+"/groups", `{"name":"billing"}`).Want(http.StatusCreated)
	source.Do("POST "+restoredTopic+"/groups/billing/seek", `{"offset":12}`).Want(http.StatusOK)
	source.Do("GET /metrics", "").Want(http.StatusOK, "galgo_backup_last_timestamp_seconds 0\n")
	source.Do("POST /v1/backups", "").Want(http.StatusAccepted)
	awaitText(t, source, "GET /v1/overview", "newest_backup_at")
	source.Do("GET /metrics", "").Want(http.StatusOK, "galgo_backup_last_size_bytes 3.", "galgo_backup_failing 0")
	return url
}

func TestSeekOfAWholeGroupLeavesOutAnUnusedCopy(t *testing.T) {
	t.Parallel()
	url := backUpOrders(t)
	for phase, rate := range map[string]config.ByteSize{`"importing"`: 1 << 10, `"phase":"done"`: 0} {
		n := apitest.Start(t, func(c *config.Config) { c.Store.Rate = rate })
		n.Do("POST /v1/streams", `{"name":"shop"}`).Want(http.StatusCreated)
		n.Do("POST /v1/streams/shop/topics", `{"name":"orders","partition_count":1}`).Want(http.StatusCreated)
		n.Do("POST "+restoredTopic+"/groups", `{"name":"billing"}`).Want(http.StatusCreated)
		n.Do("POST /v1/restore", fmt.Sprintf(`{"url":%q,"stream":"shop","as_stream":"copy"}`, url)).Want(http.StatusAccepted)
		awaitText(t, n, "GET /v1/restore", phase)
		const seek = "POST /v1/consumer-groups/billing/seek"
		n.Do(seek, `{"to":"end"}`).Want(http.StatusOK, `"partitions":[{"topic":"shop.orders"`)
		n.Do("GET /v1/consumer-groups/billing", "").Want(http.StatusOK, `"unused_copy":true`)
		if rate == 0 {
			n.Do(seek, `{"to":"end","topics":["copy.orders"],"dry_run":true}`).Want(http.StatusOK, `"topic":"copy.orders"`)
			n.Do("DELETE "+restoredTopic, "").Want(http.StatusNoContent)
			n.Do(seek, `{"to":"end"}`).Want(http.StatusOK, `"topic":"copy.orders"`)
		}
	}
}

func TestRestoringTopicServesNoClient(t *testing.T) {
	t.Parallel()
	n := restoreInto(t, func(c *config.Config) { c.Store.Rate, c.Kafka.Enabled = 1<<10, true })
	awaitText(t, n, "GET "+restoredTopic, `"restoring":true`)
	n.Do("GET /metrics", "").Want(http.StatusOK, "galgo_restore_running 1")

	// The server retries for some seconds before it refuses, so all requests run at once.
	var all sync.WaitGroup
	run := func(name string, test func(*testing.T)) { all.Go(func() { t.Run(name, test) }) }
	const iggy = "/streams/shop/topics/orders"
	for _, c := range []struct {
		line, body string
		status     int
	}{
		{"POST " + restoredTopic + "/messages", `{"messages":[{"text":"x"}]}`, 503},
		{"GET " + restoredTopic + "/messages", "", 503},
		{"GET /v1/topics/shop.orders/messages?contains=x", "", 503},
		{"POST " + restoredTopic + "/groups", `{"name":"g"}`, 503},
		{"POST " + restoredTopic + "/groups/billing/seek", `{"to":"end"}`, 503},
		{"POST " + restoredTopic + "/groups/billing/seek", `{"to":"start","dry_run":true}`, 503},
		{"POST " + restoredTopic + "/purge", "", 409},
		{"POST /v1/streams/shop/purge", "", 409},
		{"GET " + iggy + "/messages?partition_id=0&count=1", "", 503},
		{"GET /streams/0/topics/0/consumer-offsets?consumer_id=1&partition_id=0", "", 503},
		{"PUT " + iggy + "/consumer-offsets", `{"consumer_id":"1","partition_id":0,"offset":0}`, 503},
		{"POST " + iggy + "/partitions", `{"partitions_count":1}`, 409},
	} {
		run(c.line, func(t *testing.T) {
			n.In(t).Do(c.line, c.body).Want(c.status, "is being restored", "galgo restore status")
		})
	}
	run("seek of a whole group", func(t *testing.T) { n.In(t).Do("POST /v1/consumer-groups/billing/seek", `{"to":"end"}`).Want(503) })
	refuseIggyRequests(n, run)
	refuseKafkaRequests(t, n, run)
	all.Wait()
	n.Do("GET "+restoredTopic, "").Want(http.StatusOK, `"restoring":true`)
}

func refuseIggyRequests(n *apitest.Node, run func(string, func(*testing.T))) {
	stream, topic := galgo.NamedID("shop"), galgo.NamedID("orders")
	group := galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NamedID("not restored yet")}
	for name, call := range map[string]func(context.Context, *client.Client) error{
		"poll": func(ctx context.Context, c *client.Client) error {
			_, err := c.Poll(ctx, client.PollRequest{Stream: stream, Topic: topic})
			return err
		},
		"get offset": func(ctx context.Context, c *client.Client) error {
			_, _, err := c.Offset(ctx, group, stream, topic, 0)
			return err
		},
		"store offset": func(ctx context.Context, c *client.Client) error {
			return c.StoreOffset(ctx, group, stream, topic, 0, 0)
		},
		"join": func(ctx context.Context, c *client.Client) error {
			return c.JoinConsumerGroup(ctx, stream, topic, group.ID)
		},
		"write": func(ctx context.Context, c *client.Client) error {
			return client.NewWriter(c, client.WriterConfig{Topic: "shop.orders"}).Write(ctx, galgo.Record{Value: []byte("x")})
		},
		"read": func(ctx context.Context, c *client.Client) error {
			r, _ := client.NewReader(c, client.ReaderConfig{Topics: []string{"shop.orders"}, End: client.End()})
			defer r.Close(ctx)
			_, err := r.Next(ctx)
			return err
		},
	} {
		run(name, func(t *testing.T) {
			c := n.In(t).Client()
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			if err := call(ctx, c); ctx.Err() == nil {
				t.Errorf("the client has stopped retrying: %v", err)
			}
		})
	}
	run("purge", func(t *testing.T) {
		if err := n.In(t).Client().PurgeTopic(t.Context(), stream, topic); err == nil || !strings.Contains(err.Error(), "galgo restore status") {
			t.Errorf("got %v, want the advice", err)
		}
	})
}

func kafkaClient(t *testing.T, n *apitest.Node) *kgo.Client {
	k, err := kgo.NewClient(kgo.SeedBrokers(n.Node.Bound().Kafka), kgo.MaxVersions(kversion.V2_8_0()),
		kgo.SASL(saslplain.Auth{User: auth.WellKnown, Pass: auth.WellKnown}.AsMechanism()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.Close)
	return k
}

func refuseKafkaRequests(t *testing.T, n *apitest.Node, run func(string, func(*testing.T))) {
	const name = "shop.orders"
	k := kafkaClient(t, n)
	for _, c := range []struct {
		request kmsg.Request
		want    *kerr.Error
	}{
		{&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(name)}}}, kerr.LeaderNotAvailable},
		{&kmsg.ProduceRequest{Acks: -1, Topics: []kmsg.ProduceRequestTopic{{Topic: name, Partitions: make([]kmsg.ProduceRequestTopicPartition, 1)}}}, kerr.NotLeaderForPartition},
		{&kmsg.FetchRequest{ReplicaID: -1, SessionEpoch: -1, MaxBytes: 1000, Topics: []kmsg.FetchRequestTopic{{Topic: name, Partitions: []kmsg.FetchRequestTopicPartition{{FetchOffset: 29}}}}}, kerr.NotLeaderForPartition},
		{&kmsg.ListOffsetsRequest{ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1}}}}}, kerr.NotLeaderForPartition},
		{&kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: name, Partitions: make([]kmsg.DeleteRecordsRequestTopicPartition, 1)}}}, kerr.NotLeaderForPartition},
		{&kmsg.OffsetFetchRequest{Group: "billing", Topics: []kmsg.OffsetFetchRequestTopic{{Topic: name, Partitions: []int32{0}}}}, kerr.CoordinatorLoadInProgress},
		{&kmsg.OffsetCommitRequest{Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{Topic: name, Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)}}}, kerr.CoordinatorLoadInProgress},
		{&kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: name, Count: 2}}}, kerr.PolicyViolation},
	} {
		run(kmsg.NameForKey(c.request.Key()), func(t *testing.T) {
			response, err := k.SeedBrokers()[0].Request(t.Context(), c.request)
			if text := fmt.Sprintf("%+v", response); err != nil || !strings.Contains(text, fmt.Sprintf("ErrorCode:%d ", c.want.Code)) {
				t.Errorf("got %s, %v; want %s", text, err, c.want.Message)
			}
		})
	}
}

// A member that got no offset would start at the end. The second process of the node imports without a limit.
func TestKafkaMemberThatJoinsDuringARestoreStartsAtItsCommit(t *testing.T) {
	t.Parallel()
	var path string
	n := restoreInto(t, func(c *config.Config) { c.Store.Rate, c.Kafka.Enabled, path = 1<<10, true, c.System.Path })
	awaitText(t, n, "GET /v1/restore", `"importing"`)
	k := kafkaClient(t, n)
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"shop.orders"}}
	joined, err := (&kmsg.JoinGroupRequest{
		Group: "billing", SessionTimeoutMillis: 60_000, RebalanceTimeoutMillis: 60_000, InstanceID: new("one"), ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}},
	}).RequestWith(t.Context(), k)
	if err != nil || joined.ErrorCode != 0 {
		t.Fatalf("join: %+v, %v", joined, err)
	}
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "shop.orders", Partitions: []int32{0}}}}
	synced, err := (&kmsg.SyncGroupRequest{
		Group: "billing", Generation: joined.Generation, MemberID: joined.MemberID, InstanceID: new("one"),
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: assignment.AppendTo(nil)}},
	}).RequestWith(t.Context(), k)
	if err != nil || synced.ErrorCode != 0 {
		t.Fatalf("sync: %+v, %v", synced, err)
	}
	committed := func(k *kgo.Client) string {
		response, err := k.SeedBrokers()[0].Request(t.Context(), &kmsg.OffsetFetchRequest{Group: "billing", Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "shop.orders", Partitions: []int32{0}}}})
		return fmt.Sprintf("%+v, %v", response, err)
	}
	if got := committed(k); !strings.Contains(got, fmt.Sprintf("ErrorCode:%d ", kerr.CoordinatorLoadInProgress.Code)) {
		t.Errorf("during the restore: %s", got)
	}
	n.Stop()
	n = apitest.Start(t, func(c *config.Config) { c.System.Path, c.Kafka.Enabled = path, true })
	awaitText(t, n, "GET /v1/restore", `"phase":"done"`)
	if got := committed(kafkaClient(t, n)); !strings.Contains(got, "Offset:12 ") {
		t.Errorf("after the restore: %s", got)
	}
}

func TestPausedTopicExceedsItsSizeLimitAndSaysWhy(t *testing.T) {
	t.Parallel()
	n := restoreInto(t, func(c *config.Config) { c.DataMaintenance.Messages.Interval = 100 * time.Millisecond })
	awaitText(t, n, "GET "+restoredTopic, `"retention_paused":true`)
	sendLarge(n, 90)
	n.Do("GET "+restoredTopic, "").Want(http.StatusOK, `"message_count":120`)
	n.Do("GET /v1/overview", "").Want(http.StatusOK, `"code":"retention_paused"`, "shop.orders")
	n.Do("GET /metrics", "").Want(http.StatusOK, "galgo_retention_paused_topics 1")
	n.Do("POST /v1/restore/resume-retention", "{}").Want(http.StatusOK)
	for end := time.Now().Add(time.Minute); strings.Contains(n.Do("GET "+restoredTopic, "").Body, `"first_offset":0,`); {
		if sendLarge(n, 1); time.Now().After(end) {
			t.Fatal("retention has not resumed")
		}
	}
}
