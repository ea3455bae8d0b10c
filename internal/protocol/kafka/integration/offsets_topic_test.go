package integration

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/kafka/coordinator"
	"galgo/internal/protocol/kafka/kafkatest"
)

const offsetsTopic = "__consumer_offsets"

// monitor reads the offsets topic into a table, as Burrow does.
type monitor struct {
	mu      sync.Mutex
	table   map[string]string
	commits int   // records with an offset
	next    int64 // the offset after its last record
	others  int   // records of other topics
}

func (c *crew) monitor(options ...kgo.Opt) *monitor {
	m := &monitor{table: map[string]string{}}
	reader := c.Kafka(append([]kgo.Opt{kgo.ConsumeTopics(offsetsTopic), kgo.FetchMaxWait(time.Second), kgo.AlwaysRetryEOF()}, options...)...)
	go func() {
		for fetches := kgo.Fetches(nil); !fetches.IsClientClosed(); {
			fetches = reader.PollFetches(context.Background())
			fetches.EachRecord(func(r *kgo.Record) {
				if err := m.apply(r); err != nil {
					c.t.Error(err)
				}
			})
		}
	}()
	return m
}

func (m *monitor) apply(r *kgo.Record) (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r.Topic != offsetsTopic {
		m.others++
		return nil
	}
	var name string
	if m.next = r.Offset + 1; r.Key[1] == 1 {
		key, value := new(kmsg.OffsetCommitKey), new(kmsg.OffsetCommitValue)
		err = key.ReadFrom(r.Key)
		if name = fmt.Sprintf("%s/%s/%d", key.Group, key.Topic, key.Partition); err == nil && r.Value != nil {
			err = value.ReadFrom(r.Value)
			m.table[name], m.commits = fmt.Sprint(value.Offset, value.Metadata), m.commits+1
		}
	} else {
		key, value := new(kmsg.GroupMetadataKey), new(kmsg.GroupMetadataValue)
		err = key.ReadFrom(r.Key)
		if name = key.Group; err == nil && r.Value != nil {
			err = value.ReadFrom(r.Value)
			m.table[name] = ""
			for _, member := range value.Members {
				m.table[name] += fmt.Sprint(member.ClientID, coordinator.PartitionsIn(member.Assignment))
			}
		}
	}
	if r.Value == nil {
		delete(m.table, name)
	}
	return err
}

// shows waits until the monitor has reached the end of the topic, and checks its table.
func (c *crew) shows(m *monitor, want string) {
	c.t.Helper()
	var end int64
	c.until("the end is known", func() bool {
		q := &kmsg.ListOffsetsRequest{Version: 7, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: offsetsTopic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1}}}}}
		end = c.conn.Ask(q).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset
		return end > 0
	})
	var table map[string]string
	c.until("the monitor is at the end", func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		table = maps.Clone(m.table)
		return m.next >= end
	})
	c.is(table, want)
}

func TestMonitorSeesGroupsAndTheirCommits(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	c.makeTopic("other")
	c.as("neighbour", 1, true)
	all, neighbour := c.monitor(kgo.ConsumeTopics(offsetsTopic, crewTopic)), c.monitor(kgo.SASL(plain.Auth{User: "neighbour", Pass: "password"}.AsMechanism()))
	c.shows(all, "map[]")
	member := c.join("consumer", time.Minute)
	c.code(c.commit(member, 0, 4, "a"), nil)
	c.code(c.commit(member, 1, 0, ""), nil)
	const both = "map[crew:testmap[shop.orders:[1 0]] crew/shop.orders/0:%s crew/shop.orders/1:0]"
	c.shows(all, fmt.Sprintf(both, "4a"))
	c.shows(c.monitor(kgo.FetchMaxPartitionBytes(1)), fmt.Sprintf(both, "4a")) // a record in each response
	c.code(c.commit(member, 0, 5, ""), nil)
	c.shows(all, fmt.Sprintf(both, "5"))
	c.shows(neighbour, "map[]")
	all.mu.Lock()
	c.is([]int{all.commits, all.others}, "[3 10]")
	all.mu.Unlock()

	c.leave(member)
	c.code(c.forget(1), nil)
	c.Do("POST"+crewPath+"/seek", `{"offset":2,"partitions":[0]}`).Want(200)
	c.shows(all, "map[crew: crew/shop.orders/0:2]")
	c.ok(c.own.UpdatePermissions(t.Context(), galgo.NamedID("neighbour"), &galgo.Permissions{Streams: []galgo.StreamPermissions{{ReadTopics: true}}}))
	c.until("the new permission counts", func() bool { neighbour.mu.Lock(); defer neighbour.mu.Unlock(); return len(neighbour.table) == 2 })
	c.code(c.delete("crew"), nil)
	c.shows(all, "map[]")
	c.code(c.as("sender", 0, false).lookUp(offsetsTopic, true), kerr.TopicAuthorizationFailed)
}

func TestMonitorGoesOnAtAnotherNode(t *testing.T) {
	t.Parallel()
	nodes := kafkatest.StartCluster(t)
	was := newCrew(t, nodes[0]).coordinator()
	c := crewAt(t, nodes[(was+1)%3])
	m := c.monitor(kgo.ConsumeResetOffset(kgo.NoResetOffset().AtStart()))
	c.code(crewAt(t, nodes[was]).commit(outsider, 0, 1, ""), nil)
	c.shows(m, "map[crew: crew/shop.orders/0:1]")
	nodes[was].Stop()
	c.until("the next coordinator takes a commit", func() bool {
		now := c.coordinator()
		return now >= 0 && now != was && crewAt(t, nodes[now]).commit(outsider, 1, 2, "") == 0
	})
	c.shows(m, "map[crew: crew/shop.orders/0:1 crew/shop.orders/1:2]")
	p := askMetadata(c.conn, false, kmsg.MetadataRequestTopic{Topic: new(offsetsTopic)}).Topics[0].Partitions[0]
	c.is([]any{p.Leader == p.Replicas[0], len(p.Replicas)}, "[true 3]")
}

func TestToolsFindTheOffsetsTopic(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	isListed := func(c *crew, version int16) bool {
		return slices.ContainsFunc(c.conn.Ask(&kmsg.MetadataRequest{Version: version}).(*kmsg.MetadataResponse).Topics,
			func(t kmsg.MetadataResponseTopic) bool {
				return *t.Topic == offsetsTopic && t.IsInternal == (version > 0)
			})
	}
	configs := func(c *crew) kmsg.DescribeConfigsResponseResource {
		return c.conn.Ask(&kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: offsetsTopic, ConfigNames: []string{"cleanup.policy"}},
		}}).(*kmsg.DescribeConfigsResponse).Resources[0]
	}
	sender := c.as("sender", 0, false)
	c.is([]bool{isListed(c, 12), isListed(c, 0), isListed(sender, 12)}, "[true false false]")
	c.code(configs(sender).ErrorCode, kerr.TopicAuthorizationFailed)
	if got := configs(c); len(got.Configs) != 1 || *got.Configs[0].Value != "compact" || !got.Configs[0].ReadOnly {
		t.Errorf("its configs are %+v", got)
	}
	elect := &kmsg.ElectLeadersRequest{Version: 2, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: offsetsTopic, Partitions: []int32{0, 1}}}}
	elected := c.conn.Ask(elect).(*kmsg.ElectLeadersResponse).Topics[0].Partitions
	c.code(elected[0].ErrorCode, kerr.ElectionNotNeeded)
	c.code(elected[1].ErrorCode, kerr.UnknownTopicOrPartition)
	producers := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: offsetsTopic, Partitions: []int32{0}}}}
	c.code(c.conn.Ask(producers).(*kmsg.DescribeProducersResponse).Topics[0].Partitions[0].ErrorCode, nil)
	c.conn.Ask(&kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "librdkafka"})
	c.is(isListed(c, 12), "false")
}

func TestOffsetsTopicCannotBeCreatedOrWritten(t *testing.T) {
	t.Parallel()
	c, ctx := crewAt(t, kafkatest.Start(t)), t.Context()
	c.Topic("t", 1)
	_, err := kadm.NewClient(c.Kafka()).CreateTopic(ctx, 1, 1, nil, offsetsTopic)
	c.is(err != nil && c.lookUp(offsetsTopic, true) == 0 && len(askMetadata(c.conn, false).Topics) == 2, "true")
	c.is(c.Kafka().ProduceSync(ctx, &kgo.Record{Topic: offsetsTopic}).FirstErr(), kerr.InvalidTopicException.Error())
	_, err = c.own.CreateTopic(ctx, galgo.NamedID("kafka"), client.TopicSpec{Name: offsetsTopic, Partitions: 1})
	code, _ := galgo.CodeOf(err)
	c.is(code, galgo.CodeInvalidTopicName.String())
}
