//go:build linux

package test

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo"
	"galgo/client"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/testutil/testenv"
)

// zoned is a cluster of five nodes in three zones, whose topic s.t has each partition on three of them.
type zoned struct {
	*elastic
	web, kafka, external []string // addresses by node id
	admin                *client.Client
	franz                *kgo.Client
	kadmin               *kadm.Client
}

var nodeZones = []string{"a", "b", "c", "a", "b"}

const zonedPartitions = 6

func TestMoreNodesHoldMore(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := startZoned(t)
	for _, step := range []func(){c.createsTopics, c.tellsKafkaClients, c.tellsIggyClients, c.servesHTTP, c.movesByHand, c.routesOwnClient, c.changesReplicas} {
		if step(); t.Failed() {
			t.FailNow()
		}
	}
}

func startZoned(t *testing.T) *zoned {
	c := &zoned{elastic: newElastic(t, len(nodeZones))}
	for i, zone := range nodeZones {
		c.web, c.kafka, c.external = append(c.web, freeAddress(t)), append(c.kafka, freeAddress(t)), append(c.external, freeAddress(t))
		s := c.link(i)
		s.env = append(s.env, "GALGO_CLUSTER_ZONE="+zone, "GALGO_HTTP_ENABLED=true", "GALGO_HTTP_ADDRESS="+c.web[i], "GALGO_KAFKA_ENABLED=true",
			"IGGY_KAFKA_ADDRESS="+c.kafka[i], "GALGO_KAFKA_EXTERNAL_ADDRESSES="+c.external[i],
			"GALGO_CLUSTER_REBALANCE_ENABLED=false") // Only an election that the test asks for moves a primary.
		if i > 0 {
			startWith(s, "--join", c.peers[0])
			continue
		}
		s.start()
		c.admin = s.dial()
	}
	until(t, "all nodes vote", func() bool {
		time.Sleep(100 * time.Millisecond)
		list, _ := c.admin.Admin().Nodes(t.Context())
		return len(list.Nodes) == len(nodeZones) && !slices.ContainsFunc(list.Nodes, func(n client.ListedNode) bool { return n.State != "active" || !n.Voter })
	})
	c.franz = c.kafkaClient(c.kafka[0], "iggy")
	c.kadmin = kadm.NewClient(c.franz)
	return c
}

// kafkaClient logs in as a user whose password is its name.
func (c *zoned) kafkaClient(seed, user string, options ...kgo.Opt) *kgo.Client {
	k, err := kgo.NewClient(append(options, kgo.SeedBrokers(seed), kgo.SASL(plain.Auth{User: user, Pass: user}.AsMechanism()), kgo.MetadataMinAge(20*time.Millisecond))...)
	check(c.t, err)
	c.t.Cleanup(k.Close)
	return k
}

func (c *zoned) want(what string, got any, want string) {
	c.t.Helper()
	if text := fmt.Sprint(got); !strings.Contains(text, want) {
		c.t.Errorf("%s: got %s, want %s", what, text, want)
	}
}

func (c *zoned) ask(node int32, q kmsg.Request) kmsg.Response {
	c.t.Helper()
	response, err := c.franz.Broker(int(node)).RetriableRequest(c.t.Context(), q)
	check(c.t, err)
	return response
}

func (c *zoned) metadata(node int32) *kmsg.MetadataResponse {
	return c.ask(node, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("s.t")}}}).(*kmsg.MetadataResponse)
}

// first returns partition 0 once it rests, and a node that lacks it.
func (c *zoned) first() (p kmsg.MetadataResponseTopicPartition, without int32) {
	until(c.t, "partition 0 has three replicas in sync", func() bool {
		replicas, _ := c.admin.Admin().TopicReplicas(c.t.Context(), loadStream, loadTopic)
		p = c.metadata(0).Topics[0].Partitions[0]
		return len(p.Replicas) == 3 && len(p.ISR) == 3 && replicas.Partitions[0].Primary == fmt.Sprint("n", p.Leader)
	})
	for slices.Contains(p.Replicas, without) {
		without++
	}
	return p, without
}

func (c *zoned) createsTopics() {
	ctx := c.t.Context()
	made, err := c.kadmin.CreateTopic(ctx, zonedPartitions, 3, nil, "s.t")
	c.want("a factor of 3", []any{made.ReplicationFactor, err}, "[3 <nil>]")
	_, err = c.kadmin.CreateTopic(ctx, 1, 3, map[string]*string{"min.insync.replicas": new("3")}, "s.strict")
	c.want("three of three in sync", err, "INVALID_CONFIG")
	_, err = c.kadmin.CreateTopic(ctx, 1, 6, nil, "s.six")
	c.want("a factor of 6", err, "INVALID_REPLICATION_FACTOR")
	made, err = c.kadmin.CreateTopic(ctx, 1, 4, map[string]*string{"min.insync.replicas": new("3")}, "s.five")
	c.want("a factor of 4", []any{made.ReplicationFactor, err}, "[4 <nil>]")
	c.command(1, "topic update s.five --set replicas=3", 1, "min.insync.replicas")
	c.command(1, "topic delete s.five --yes", 0, "")
	settles(c.t, c.admin, 5, 5, 3*zonedPartitions)
}

func (c *zoned) tellsKafkaClients() {
	p, without := c.first()
	until(c.t, "all nodes name the same replicas and leaders", func() bool {
		all := fmt.Sprint(c.metadata(0).Topics[0].Partitions)
		return !slices.ContainsFunc([]int32{1, 2, 3, 4}, func(node int32) bool { return fmt.Sprint(c.metadata(node).Topics[0].Partitions) != all })
	})
	m := c.metadata(without)
	for _, p := range m.Topics[0].Partitions {
		var racks []string
		for _, id := range p.Replicas {
			racks = append(racks, *m.Brokers[id].Rack)
		}
		slices.Sort(racks)
		c.want("the racks of a partition", []any{racks, slices.Contains(p.Replicas, p.Leader)}, "[[a b c] true]")
	}
	outside, err := kadm.NewClient(c.kafkaClient(c.external[4], "iggy")).ListBrokers(c.t.Context())
	check(c.t, err)
	for i, address := range c.external {
		c.want("an external address", fmt.Sprint(outside[i].Host, ":", outside[i].Port), address)
	}

	send := kmsg.ProduceRequestTopic{Topic: "s.t", TopicID: m.Topics[0].TopicID, Partitions: []kmsg.ProduceRequestTopicPartition{{}}}
	sent := c.ask(without, &kmsg.ProduceRequest{Acks: -1, Topics: []kmsg.ProduceRequestTopic{send}}).(*kmsg.ProduceResponse)
	c.want("a Produce at a node without the partition", kerr.ErrorForCode(sent.Topics[0].Partitions[0].ErrorCode), "NOT_LEADER")
	producer := c.kafkaClient(c.kafka[without], "iggy", kgo.RecordPartitioner(kgo.ManualPartitioner()))
	check(c.t, producer.ProduceSync(c.t.Context(), &kgo.Record{Topic: "s.t", Value: []byte("first")}).FirstErr())
	fetch := func(node int32, rack string) string {
		q, target := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		q.Rack, q.Topics = rack, []kmsg.FetchRequestTopic{{Topic: "s.t", TopicID: send.TopicID, Partitions: []kmsg.FetchRequestTopicPartition{target}}}
		got := c.ask(node, q).(*kmsg.FetchResponse).Topics[0].Partitions[0]
		return fmt.Sprint(got.ErrorCode, got.PreferredReadReplica, len(got.RecordBatches) > 0)
	}
	backup := p.Replicas[(slices.Index(p.Replicas, p.Leader)+1)%3]
	c.want("a Fetch at a node without the partition", fetch(without, ""), "6 -1 false")
	c.want("a Fetch from the leader's rack", fetch(p.Leader, nodeZones[p.Leader]), "0 -1 true")
	c.want("a Fetch from another rack", fetch(p.Leader, nodeZones[backup]), fmt.Sprint(0, backup, false))
	consumer := c.kafkaClient(c.kafka[without], "iggy", kgo.Rack(nodeZones[backup]), kgo.ConsumeTopics("s.t"), kgo.FetchMaxWait(100*time.Millisecond))
	c.want("a consumer with a rack", string(consumer.PollFetches(c.t.Context()).Records()[0].Value), "first")

	dirs, err := c.kadmin.DescribeAllLogDirs(c.t.Context(), nil)
	replicas := 0
	dirs.Each(func(d kadm.DescribedLogDir) { d.Topics.Each(func(kadm.DescribedLogDirPartition) { replicas++ }) })
	c.want("the partitions in all log dirs", []any{replicas, err}, fmt.Sprint(3*zonedPartitions, " <nil>"))
}

// iggyCalls logs in as a stable client of protocol 0.11, and returns a function that runs commands.
func (c *zoned) iggyCalls(node int32) func(wire.Command, []byte) []byte {
	conn, err := net.Dial("tcp", c.nodes[node].address)
	check(c.t, err)
	c.t.Cleanup(func() { conn.Close() })
	call := func(command wire.Command, body []byte) []byte {
		h := wire.RequestHeader{Client: galgo.ClientID{1, byte(node)}, Operation: command.Operation()}
		if h.Operation == wire.OperationNonReplicated {
			h.Command = command
		}
		_, err := conn.Write(h.AppendFrame(nil, body))
		check(c.t, err)
		frame, err := wire.ReadFrame(conn, make([]byte, wire.HeaderSize), wire.FrameLimits{SizeMax: wire.FrameSizeMax})
		check(c.t, err)
		_, payload, err := wire.ParseReply(frame)
		check(c.t, err)
		return payload
	}
	call(wire.CommandLoginRegister, wire.RegisterRequest{
		Client:   wire.ClientVersion{Protocol: wire.VersionCurrent, SDKName: "rust-sdk", SDKVersion: "0.11.0"},
		Password: &wire.PasswordLogin{Username: "iggy", Password: "iggy"},
	}.Append(nil))
	return call
}

func (c *zoned) tellsIggyClients() {
	p, without := c.first()
	primary := leader(c.t, c.admin)
	for _, node := range []int32{without, int32(primary+1) % 5} {
		call := c.iggyCalls(node)
		list, err := wire.DecodeClusterMetadata(call(wire.CommandGetClusterMetadata, nil))
		check(c.t, err)
		c.want("the leader for Iggy's clients", slices.IndexFunc(list.Nodes, func(n wire.ClusterNode) bool { return n.Role == wire.RoleLeader }), fmt.Sprint(node))
		c.want("the leader for galgo's client", leader(c.t, c.nodes[node].dial()), fmt.Sprint(primary))
		route, err := wire.DecodeRouting(call(wire.CommandGetPollRouting, wire.PollMessagesRequest{
			Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: loadStream, Topic: loadTopic, Partition: codec.Partition(0),
			Strategy: galgo.FromFirst(), Count: 1, AutoCommit: true,
		}.Append(nil)))
		check(c.t, err)
		if !slices.ContainsFunc(p.Replicas, func(id int32) bool { return route.Node.Name == fmt.Sprint("n", id) }) {
			c.t.Errorf("node %d sends a consumer to %s, which is not among %d", node, route.Node.Name, p.Replicas)
		}
	}
}

func (c *zoned) get(node int32, path string) string {
	request, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, "http://"+c.web[node]+path, nil)
	check(c.t, err)
	request.SetBasicAuth("iggy", "iggy")
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	check(c.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	check(c.t, err)
	return string(text)
}

func (c *zoned) servesHTTP() {
	p, without := c.first()
	names, _ := json.Marshal([]string{fmt.Sprint("n", p.Replicas[0]), fmt.Sprint("n", p.Replicas[1]), fmt.Sprint("n", p.Replicas[2])})
	c.want("the topic in /v1", c.get(without, "/v1/topics/s.t"), fmt.Sprintf(`"leader":"n%d","replicas":%s,"in_sync":%[2]s`, p.Leader, names))
	c.want("its messages", c.get(without, "/v1/topics/s.t/messages"), "first")
	c.want("the cluster", c.get(without, "/v1/cluster"), `"quorum":true`)
	members, _ := json.Marshal(slices.Sorted(slices.Values(p.Replicas)))
	c.want("the topic in Iggy's API", c.get(without, "/streams/s/topics/t"), fmt.Sprintf(`"members":%s,"in_sync_members":%[1]s`, members))
	c.want("the metrics", c.get(without, "/metrics"), "galgo_stored_messages 0\n")
	c.want("the metrics of the primary", c.get(p.Leader, "/metrics"), "galgo_stored_messages 1\n")
}

func (c *zoned) reassign(admin *kadm.Client, nodes []int32) string {
	responses, err := admin.AlterPartitionAssignments(c.t.Context(), kadm.AlterPartitionAssignmentsReq{"s.t": {0: nodes}})
	check(c.t, err)
	return fmt.Sprint(responses["s.t"][0].Err, " ", responses["s.t"][0].ErrMessage)
}

// leastPreferred returns the node that is the preferred leader of the fewest partitions.
func (c *zoned) leastPreferred(nodes []int32) int32 {
	leads := map[int32]int{}
	for _, p := range c.metadata(0).Topics[0].Partitions {
		leads[p.Replicas[0]]++
	}
	return slices.MinFunc(nodes, func(a, b int32) int { return leads[a] - leads[b] })
}

func (c *zoned) movesByHand() {
	ctx := c.t.Context()
	p, without := c.first()
	_, err := c.admin.CreateUser(ctx, client.UserSpec{Name: "topics", Password: "topics", Permissions: &galgo.Permissions{Global: galgo.GlobalPermissions{ManageStreams: true}}})
	check(c.t, err)
	limited := kadm.NewClient(c.kafkaClient(c.kafka[0], "topics"))
	c.want("a move without manage_servers", c.reassign(limited, []int32{without}), "CLUSTER_AUTHORIZATION_FAILED")
	preferred := c.leastPreferred(p.Replicas[1:]) // This pins nothing, so the allocator would undo an order that is uneven.
	c.want("an assignment that is met", c.reassign(limited, []int32{preferred}), "<nil>")
	until(c.t, "it has put its node first", func() bool {
		moves, err := c.kadmin.ListPartitionReassignments(ctx, kadm.TopicsSet{"s.t": {0: {}}})
		return err == nil && moves["s.t"][0].Replicas == nil && !slices.ContainsFunc([]int32{0, 1, 2, 3, 4}, func(node int32) bool {
			return c.metadata(node).Topics[0].Partitions[0].Replicas[0] != preferred
		})
	})
	c.want("two replicas in a zone", c.reassign(c.kadmin, []int32{0, 3, 2}), `zone "a"`)
	c.want("a cancellation without a move", c.reassign(c.kadmin, nil), "NO_REASSIGNMENT_IN_PROGRESS")

	_, err = c.admin.CreateUser(ctx, client.UserSpec{Name: "servers", Password: "servers", Permissions: &galgo.Permissions{Global: galgo.GlobalPermissions{ManageServers: true, SendMessages: true}}})
	check(c.t, err)
	out, _ := run(c.t, nil, "-a", c.nodes[0].address, "-u", "servers", "-p", "servers", "partition", "move", "s.t", "0", "--unpin")
	c.want("a move without manage_topic", out, "manage_topic")

	other := (without + 3) % 6 // in the same zone
	target := slices.Insert(slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return id == other }), 0, without)
	listed := func() kadm.ListPartitionReassignmentsResponse {
		all, err := c.kadmin.ListPartitionReassignments(ctx, kadm.TopicsSet{"s.t": {0: {}}})
		check(c.t, err)
		return all["s.t"][0]
	}
	c.want("a move", c.reassign(c.kadmin, target), "<nil>")
	if l := listed(); l.Replicas != nil { // It may have ended already.
		c.want("the list of moves", []any{l.Replicas, l.AddingReplicas, l.RemovingReplicas}, fmt.Sprint(append(target, other), []int32{without}, []int32{other}))
	}
	until(c.t, "the move has ended", func() bool { return listed().Replicas == nil })
	p, _ = c.first()
	c.want("the replicas", p.Replicas, fmt.Sprint(target))

	// Another order only changes the preferred leader, which gets the partition at an election.
	at := (slices.Index(target, p.Leader) + 1) % 3
	target = slices.Concat(target[at:], target[:at])
	c.command(1, fmt.Sprintf("partition move s.t 0 n%d n%d n%d", target[0], target[1], target[2]), 0, "is moving")
	until(c.t, "the order has changed", func() bool { return listed().Replicas == nil })
	c.first()
	elected, err := c.kadmin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{"s.t": {0: {}}})
	c.want("an election", []any{elected["s.t"][0].Err, err}, "[<nil> <nil>]")
	until(c.t, "the preferred node leads", func() bool { return c.metadata(0).Topics[0].Partitions[0].Leader == target[0] })

	p.Replicas[0] = other
	c.want("a move back", c.reassign(c.kadmin, p.Replicas), "<nil>")
	cancelled := c.reassign(c.kadmin, nil)
	if !strings.HasPrefix(cancelled, "NO_REASSIGNMENT_IN_PROGRESS") {
		c.want("a cancellation", cancelled, "<nil>")
	}
	settles(c.t, c.admin, 5, 5, 3*zonedPartitions)
	c.command(2, "partition move s.t 1 n2", 0, "")
	c.command(2, "partition list s.t --output json", 0, `"pinned":true`)
	c.command(2, "partition move s.t 1 n9", 3, "no node")
	settles(c.t, c.admin, 5, 5, 3*zonedPartitions)
	records, _, err := c.admin.Admin().AuditRecords(ctx, 0)
	check(c.t, err)
	var audit []string
	for _, r := range slices.Backward(records) {
		audit = append(audit, fmt.Sprint(r.User, " ", r.Action, " ", r.Outcome))
	}
	for _, record := range []string{"topics move partition refused", "iggy move partition done", "iggy elect preferred primaries done"} {
		c.want("the audit records", audit, record)
	}
}

func (c *zoned) routesOwnClient() {
	ctx := c.t.Context()
	p, without := c.first()
	own, err := client.Dial(ctx, c.nodes[without].address, client.WithPassword("iggy", "iggy"))
	check(c.t, err)
	defer own.Close()
	metadataOp := func() uint64 {
		groups, err := own.Groups(ctx)
		check(c.t, err)
		return groups.Groups[0].CommitMin
	}
	until(c.t, "the metadata rests", func() bool { // Audit records and the ends of sessions follow their requests.
		was := metadataOp()
		time.Sleep(time.Second)
		return metadataOp() == was
	})
	before, sent := metadataOp(), uint64(0)
	send := func() {
		sent++
		at, err := own.SendMessages(ctx, loadStream, loadTopic, galgo.ToPartition(0), []galgo.Message{{Payload: fmt.Append(nil, sent)}})
		if check(c.t, err); at.BaseOffset != sent {
			c.t.Fatalf("message %d has the offset %d", sent, at.BaseOffset)
		}
	}
	received := func() string {
		_, rest, _ := strings.Cut(c.get(without, "/metrics"), "\ngalgo_received_messages_total ")
		return strings.Fields(rest)[0]
	}
	until(c.t, "a send passes by the node that the client has dialed", func() bool {
		was := received()
		send()
		return received() == was
	})
	c.want("the ops for side connections", metadataOp()-before, "0")
	for range 20 {
		send()
		d, err := own.Topic(ctx, loadStream, loadTopic)
		check(c.t, err)
		polled, err := own.Poll(ctx, client.PollRequest{Stream: loadStream, Topic: loadTopic, Strategy: galgo.FromOffset(sent), Count: 1})
		check(c.t, err)
		c.want("the client's own write", []any{d.Partitions[0].CurrentOffset, polled.Len()}, fmt.Sprint(sent, 1))
	}
	c.want("a reader", len(recordsOf(c.t, own, "s.t")), fmt.Sprint(sent+1))

	// A primary that hangs closes no connection.
	process := c.nodes[p.Leader].cmd.Process
	check(c.t, process.Signal(syscall.SIGSTOP))
	send()
	check(c.t, process.Signal(syscall.SIGCONT))
	send()
}

func (c *zoned) changesReplicas() {
	replicas := func() int {
		r, err := c.admin.Admin().TopicReplicas(c.t.Context(), loadStream, loadTopic)
		check(c.t, err)
		return r.Replicas
	}
	settles(c.t, c.admin, 5, 5, 3*zonedPartitions)
	c.nodes[4].kill()
	c.want("more replicas, one on a node that is down", c.reassign(c.kadmin, []int32{0, 1, 2, 3, 4}), "INVALID_REPLICA_ASSIGNMENT")
	c.want("the replicas after that", replicas(), "3")
	c.nodes[4].start()
	settles(c.t, c.admin, 5, 5, 3*zonedPartitions)
	until(c.t, "Kafka's tool adds replicas", func() bool { return c.reassign(c.kadmin, []int32{0, 1, 2, 3, 4}) == "<nil> " })
	until(c.t, "the topic has five replicas", func() bool { return replicas() == 5 })
	c.command(3, "topic update s.t --set replicas=5", 0, "")
	settles(c.t, c.admin, 5, 5, 5*zonedPartitions)
	c.want("three of five replicas", c.reassign(c.kadmin, []int32{0, 1, 2}), "--set replicas=N")
	c.want("four of five replicas", c.reassign(c.kadmin, []int32{0, 1, 2, 3}), "<nil>")
	c.command(3, "node remove n4", 1, "s/t would have fewer replicas")
}
