package integration

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
)

func (c *crew) answers(q kmsg.Request, want string) {
	c.t.Helper()
	if got := answerText(c.conn.Ask(q)); !strings.Contains(got, want) {
		c.t.Fatalf("%s: %s, want %s", kmsg.NameForKey(q.Key()), got, want)
	}
}

func (c *crew) succeeds(q kmsg.Request) {
	c.t.Helper()
	if response := c.conn.Ask(q); errorVerdict(response, nil) != verdictAllowed {
		c.t.Fatalf("%s: %s", kmsg.NameForKey(q.Key()), answerText(response))
	}
}

func (c *crew) replicasOf(topic string) (lists [][]int32) {
	for _, p := range c.conn.Ask(metadataOf(topic)).(*kmsg.MetadataResponse).Topics[0].Partitions {
		lists = append(lists, p.Replicas)
	}
	return lists
}

func (c *crew) showsReplicas(topic, want string) {
	c.t.Helper()
	c.until("the replicas are "+want, func() bool {
		return answerText(c.conn.Ask(&kmsg.ListPartitionReassignmentsRequest{})) == "ok" && fmt.Sprint(c.replicasOf(topic)) == want
	})
}

// withSecret lets a new cluster begin at the newest level.
func withSecret(c *config.Config) {
	c.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", 32)}
}

// These are the calls of the Kafka provider for Terraform and OpenTofu. It compares the number of replicas of each partition,
// and the configs whose source is the topic.
func TestDeclaredTopicReadsBack(t *testing.T) {
	t.Parallel()
	c := crewAt(t, kafkatest.StartCluster(t, withSecret, func(c *config.Config) { c.Kafka.Retention = time.Hour })[1])
	wantFactor := func(want int) {
		t.Helper()
		for _, list := range c.replicasOf("t") {
			c.is(len(list), fmt.Sprint(want))
		}
	}
	const declared = "max.message.bytes=104857600 min.insync.replicas=2 retention.ms=5000"
	c.answers(creationOf("t", 2, 2, strings.Fields(declared)...), "ReplicationFactor:2")
	wantConfigs(t, c.Node, "t", declared)
	c.succeeds(replacementOf("t", "segment.ms=9"))
	wantConfigs(t, c.Node, "t", "segment.ms=9")
	c.succeeds(growthOf("t", 3))
	wantFactor(2)
	for _, factor := range []int{1, 2, 3, 1} {
		lists := c.replicasOf("t")
		for i, list := range lists {
			lists[i] = []int32{list[0], (list[0] + 2) % 3, (list[0] + 1) % 3}[:factor]
		}
		c.succeeds(reassignmentOf("t", lists...))
		c.showsReplicas("t", fmt.Sprint(lists))
	}
	c.answers(describeOf(ofTopic, "t", "min.insync.replicas"), "=1 DEFAULT")
	stored, err := c.own.Admin().TopicReplicas(t.Context(), kafkaStream, topicT)
	c.ok(err)
	c.is(len(stored.Partitions[0].Replicas), "3")
	c.answers(reassignmentOf("t", []int32{0, 1, 2}, []int32{0, 1}), "Partition:1 INVALID_REPLICATION_FACTOR")
	c.answers(reassignmentOf("t", []int32{0, 1, 2}, []int32{0}), "Partition:1 INVALID_REPLICATION_FACTOR")
	c.answers(creationOf("all", 1, 3, "min.insync.replicas=3"), "INVALID_CONFIG")
}

func TestAssignmentsAreFollowed(t *testing.T) {
	t.Parallel()
	nodes := kafkatest.StartCluster(t, withSecret)
	c := crewAt(t, nodes[1])
	c.succeeds(assignedCreationOf("t", []int32{2, 1, 0}, []int32{2, 1, 0}))
	c.succeeds(growthOf("t", 3, []int32{2, 0, 1}))
	c.is(c.replicasOf("t"), "[[2 1 0] [2 1 0] [2 0 1]]")
	stored, err := c.own.Admin().TopicReplicas(t.Context(), kafkaStream, topicT)
	c.ok(err)
	c.is(stored.Partitions[0].Pinned && stored.Partitions[2].Pinned, "true")
	c.succeeds(assignedCreationOf("short", []int32{1}, []int32{1}))
	c.showsReplicas("short", "[[1] [1]]")
	again := reassignmentOf("short", []int32{2}, []int32{2}, []int32{0})
	again.Topics[0].Partitions[2].Partition = 0
	c.succeeds(again)
	c.showsReplicas("short", "[[0] [2]]")
	c.answers(growthOf("short", 3, []int32{0, 1}), "INVALID_REPLICA_ASSIGNMENT")
	c.answers(assignedCreationOf("uneven", []int32{1}, []int32{1, 2}), "INVALID_REPLICA_ASSIGNMENT")

	c.succeeds(assignedCreationOf("pair", []int32{0, 1}))
	c.showsReplicas("pair", "[[0 1]]")
	nodes[2].Stop()
	c.until("a hidden replica leads", func() bool {
		response, served := c.Dial().Ask(metadataOf("short")).(*kmsg.MetadataResponse)
		if !served {
			return false
		}
		p := response.Topics[0].Partitions[1]
		return p.Leader != 2 && len(p.Replicas) == 1 && p.Replicas[0] == p.Leader
	})
	c.until("the loss of a hidden replica shows", func() bool {
		response, served := c.Dial().Ask(metadataOf("pair")).(*kmsg.MetadataResponse)
		return served && len(response.Topics[0].Partitions[0].Replicas) == 2 && fmt.Sprint(response.Topics[0].Partitions[0].OfflineReplicas) == "[2]"
	})
}

func TestManagerOfATopicReordersItsReplicas(t *testing.T) {
	t.Parallel()
	c := crewAt(t, kafkatest.StartCluster(t, withSecret)[1])
	c.succeeds(creationOf("t", 1, 1))
	manager := c.as("manager", 0, true)
	c.Do("PUT /users/manager/permissions", `{"permissions":{"global":{"manage_streams":true}}}`).Want(http.StatusNoContent)
	first := c.replicasOf("t")[0][0]
	other := []int32{(first + 1) % 3}
	manager.succeeds(reassignmentOf("t", other))
	c.showsReplicas("t", fmt.Sprint([][]int32{other}))

	c.succeeds(reassignmentOf("t", []int32{first}))
	c.showsReplicas("t", fmt.Sprint([][]int32{{first}}))
	manager.succeeds(reassignmentOf("t", []int32{first}))
	manager.answers(reassignmentOf("t", other), "CLUSTER_AUTHORIZATION_FAILED") // The operator has pinned it.
}

func TestOneServerRefusesReplicasThatItCannotHave(t *testing.T) {
	t.Parallel()
	c := crewAt(t, kafkatest.Start(t))
	c.answers(creationOf("t", 1, 3), "INVALID_REPLICATION_FACTOR")
	c.answers(creationOf("t", 1, -1, "min.insync.replicas=2"), "INVALID_CONFIG")
	c.succeeds(creationOf("t", 1, 1, "min.insync.replicas=1"))
	c.is(c.replicasOf("t"), "[[0]]")
	c.answers(reassignmentOf("t", []int32{0, 0, 0}), "INVALID_REPLICA_ASSIGNMENT")
}

func TestTopicOfDevGoesOnInAServerAndIsAProblem(t *testing.T) {
	t.Parallel()
	disk := memdisk.New(memdisk.Options{})
	t.Run("dev", func(t *testing.T) {
		c := crewAt(t, kafkatest.StartOn(t, disk, func(c *config.Config) { c.Kafka.PretendReplicas = true }))
		c.succeeds(creationOf("t", 1, 3))
		c.succeeds(creationOf("u", 1, 3, "min.insync.replicas=2"))
	})
	c := crewAt(t, kafkatest.StartOn(t, disk))
	c.Do("GET /v1/overview", "").Want(200, `"code":"replicas_missing"`, "a replication factor of 3", "min.insync.replicas=2")
	c.Do("POST /v1/topics/u/payloads", "1").Want(200)
	c.succeeds(replacementOf("u", "min.insync.replicas=2", "retention.ms=5000"))
}

func TestDevReadsBackTheDeclaredFactor(t *testing.T) {
	t.Parallel()
	c := crewAt(t, kafkatest.Start(t, func(c *config.Config) { c.Kafka.PretendReplicas = true }))
	c.answers(creationOf("t", 1, 3), "ReplicationFactor:3")
	c.succeeds(growthOf("t", 2, []int32{0, 0, 0}))
	c.is(c.replicasOf("t"), "[[0 0 0] [0 0 0]]")
	c.is(c.conn.Ask(metadataOf("t")).(*kmsg.MetadataResponse).Topics[0].Partitions[0].ISR, "[0 0 0]")
	c.answers(describeOf(ofTopic, "t", "min.insync.replicas"), "=1 DEFAULT")
	for _, list := range [][]int32{{0, 0, 0}, {0, 0}, {0}} {
		c.succeeds(reassignmentOf("t", list, list))
		c.is(c.replicasOf("t"), fmt.Sprint([][]int32{list, list}))
	}
}

func TestSegmentBytesCanBeRaised(t *testing.T) {
	t.Parallel()
	withoutRetention := func(c *config.Config) { c.DataMaintenance.Messages.Enabled = false }
	c := crewAt(t, withTopic(kafkatest.Start(t, withoutRetention), 1, "segment.bytes=1048576"))
	sendMiB := func(n int) {
		for range n {
			_, err := c.own.SendMessages(t.Context(), kafkaStream, topicT, galgo.ToPartition(0), []galgo.Message{{Payload: testenv.Noise(1 << 20)}})
			c.ok(err)
		}
	}
	sendMiB(3)
	c.Do("GET /streams/kafka/topics/t", "").Want(http.StatusOK, `"segments_count":3`)
	c.succeeds(editOf(ofTopic, "t", "segment.bytes=4194304"))
	sendMiB(4)
	c.Do("GET /streams/kafka/topics/t", "").Want(http.StatusOK, `"segments_count":4`)
}

func TestSearchesByTimeArePaced(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := crewAt(t, withTopic(kafkatest.Start(t), 1))
	_, err := c.own.SendMessages(t.Context(), kafkaStream, topicT, galgo.ToPartition(0), []galgo.Message{{Payload: testenv.Noise(8 << 20)}})
	c.ok(err)
	q := &kmsg.ListOffsetsRequest{Version: 7, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: make([]kmsg.ListOffsetsRequestTopicPartition, 90)}}}
	c.succeeds(q)
	q.Topics[0].Partitions = q.Topics[0].Partitions[:1]
	c.succeeds(q)
	c.Do("GET /metrics", "").Want(http.StatusOK, `galgo_waits_total{resource="scans"} 1`)
}

func TestThrottleCountsDuringARequestedMove(t *testing.T) {
	t.Parallel()
	c := crewAt(t, kafkatest.StartCluster(t, withSecret, func(c *config.Config) { c.Cluster.MinReplicas, c.Cluster.TransferRate = "1", 64<<10 })[1])
	hasRate := func(rate string) {
		t.Helper()
		c.until("the rate is "+rate, func() bool {
			return strings.Contains(c.Do("GET /v1/cluster/moves", "").Want(http.StatusOK).Body, `"rate_limit":`+rate)
		})
	}
	c.succeeds(assignedCreationOf("t", []int32{1}))
	for range 8 {
		_, err := c.own.SendMessages(t.Context(), kafkaStream, topicT, galgo.ToPartition(0), []galgo.Message{{Payload: make([]byte, 1<<20)}})
		c.ok(err)
	}
	c.succeeds(editOf(ofBroker, "1", "leader.replication.throttled.rate=7700"))
	hasRate("100000000")
	_, err := c.own.Admin().SetBalance(t.Context(), client.BalanceChange{RateLimit: new(uint64(100000000))})
	c.ok(err)
	c.succeeds(reassignmentOf("t", []int32{0}))
	hasRate("7700")
	c.succeeds(editOf(ofBroker, "1", "!leader.replication.throttled.rate"))
	hasRate("100000000")
}

func TestOneRequestCreatesOverAThousandPartitions(t *testing.T) {
	t.Parallel()
	c := crewAt(t, kafkatest.StartOn(t, memdisk.New(memdisk.Options{})))
	c.succeeds(creationOf("t", 1024, 1))
	c.succeeds(growthOf("t", 2200))
	c.until("the last partition takes a record", func() bool { return producedIn(c.conn.Ask(produceOf(2199, plainBatch(1)))).ErrorCode == 0 })
}

func TestTopicsFollowTheDefaultsOfBrokers(t *testing.T) {
	t.Parallel()
	c := newCrew(t, withTopic(kafkatest.Start(t, func(c *config.Config) { c.Kafka.Retention = time.Second }), 1))
	for _, step := range []struct {
		request kmsg.Request
		ms      uint64
	}{
		{editOf(ofBroker, "", "log.retention.ms=7"), 7}, {editOf(ofTopic, "t", "retention.ms=7"), 7}, {editOf(ofBroker, "", "log.retention.ms=8"), 7},
		{replacementOf("t"), 8}, {editOf(ofBroker, "", "!log.retention.ms"), 1000},
	} {
		c.succeeds(step.request)
		wantRetention(c.Node, step.ms*1000, galgo.Never)
	}
	c.succeeds(editOf(ofBroker, "", "log.retention.ms=9"))
	c.Topic("later", 1)
	c.answers(describeOf(ofTopic, "later", "retention.ms"), "=9 DYNAMIC_DEFAULT_BROKER")
	c.answers(describeOf(ofTopic, crewTopic, "retention.ms"), "=-1 DEFAULT")
	c.as("reader", 0, true).answers(editOf(ofBroker, "", "log.retention.ms=1"), "CLUSTER_AUTHORIZATION_FAILED")
}

func TestGroupConfigEndsASilentMember(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	edit := editOf(ofGroup, "crew", "consumer.session.timeout.ms=1000", "consumer.heartbeat.interval.ms=500")
	c.as("reader", 0, true).answers(edit, "GROUP_AUTHORIZATION_FAILED")
	c.succeeds(edit)
	c.succeeds(probeSubscribe("crew", crewTopic))
	if !holdsWithin(30*time.Second, func() bool { return len(c.listed("Stable", "Reconciling")) == 0 }) {
		t.Error("the member is still in the group")
	}
}

func TestRestoreBringsBackConfigsOfGroupsAndBrokers(t *testing.T) {
	t.Parallel()
	_, store := backedUpCrew(t, func(c *crew) {
		c.succeeds(editOf(ofGroup, "crew", "consumer.session.timeout.ms=50000"))
		c.succeeds(editOf(ofBroker, "", "log.retention.ms=7"))
	})
	c := crewAt(t, kafkatest.Start(t))
	c.Do("POST /v1/restore", fmt.Sprintf(`{"url":%q}`, store)).Want(http.StatusAccepted)
	c.until("the group has its config", func() bool { return strings.Contains(answerText(c.Dial().Ask(describeOf(ofGroup, "crew"))), "=50000") })
	crewAt(t, c.Node).answers(describeOf(ofBroker, ""), "log.retention.ms=7")
}

func TestRequestAboveTheNodesLimitIsRefusedByName(t *testing.T) {
	t.Parallel()
	c := crewAt(t, kafkatest.Start(t, func(c *config.Config) { c.MessageBus.MaxMessageSize = 2 << 20 }))
	id := c.Topic("t", 1, "max.message.bytes=104857600")
	for _, version := range []int16{8, 9, 13} {
		c.succeeds(produceOf(0, plainBatch(1)))
		got := producedIn(c.conn.Ask(probeProduce(version, "t", id, nil, batchOf(kmsg.Record{Value: make([]byte, 3<<20)}))))
		c.code(got.ErrorCode, kerr.MessageTooLarge)
		c.is(strings.Contains(*got.ErrorMessage, "message_bus.max_message_size"), "true")
	}
}

func TestFlushConfigMakesANewTopicSync(t *testing.T) {
	t.Parallel()
	c := crewAt(t, withTopic(kafkatest.Start(t, func(c *config.Config) { c.Partition.Durability = config.DurabilityMemory }), 1, "flush.ms=0"))
	c.Do("GET /streams/kafka/topics/t", "").Want(http.StatusOK, `"enforce_fsync":{"value":"true"`)
	c.Topic("memory", 1)
	c.answers(editOf(ofTopic, "memory", "flush.messages=1"), "INVALID_CONFIG")
}

func TestConsoleFindsTheConfigsOfABroker(t *testing.T) {
	t.Parallel()
	c, q := crewAt(t, kafkatest.Start(t)), describeOf(ofBroker, "0")
	q.IncludeDocumentation = true
	c.answers(q, "inter.broker.protocol.version=4.0")
	c.answers(q, "authorizer.class.name=galgo")
	for _, config := range c.conn.Ask(q).(*kmsg.DescribeConfigsResponse).Resources[0].Configs {
		if *config.Documentation == "" {
			t.Errorf("%s has no documentation", config.Name)
		}
	}
}

func TestSenderDoesNotLearnTheIDsOfOtherProducers(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	c.succeeds(produceTo(crewTopic, rawBatch(7, 0, 0, 1, 2)))
	q := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: crewTopic, Partitions: []int32{0}}}}
	c.answers(q, "LastSequence:1")
	c.as("sender", 0, true).answers(q, "Partitions:[ok]")
}

// lineCounter counts the lines of a node's log that have two texts.
type lineCounter struct {
	testing.TB
	message, detail string
	lines           atomic.Int32
}

func (l *lineCounter) Output() io.Writer { return l }

func (l *lineCounter) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(l.message)) && bytes.Contains(line, []byte(l.detail)) {
		l.lines.Add(1)
	}
	return len(line), nil
}

func TestRefusedChangesAreLoggedWithTheirReason(t *testing.T) {
	t.Parallel()
	log, binding := &lineCounter{TB: t, message: "a change by a Kafka client is refused", detail: "colour"}, aclOf("bob read topic t")
	c := crewAt(t, withTopic(kafkatest.Start(log), 1))
	binding.Principal = "colour"
	c.conn.Ask(creationOf("u", 1, 1, "colour=red"))
	c.conn.Ask(replacementOf("t", "colour=red"))
	createACLs(c.conn, binding)
	c.is(log.lines.Load(), "3")
}
