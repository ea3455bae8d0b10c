//go:build linux

package test

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/cluster/peer"
	"galgo/internal/config"
	"galgo/internal/message/codec"
	"galgo/internal/node"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/storage/disk/memdisk"
)

// growing is a cluster in virtual time whose nodes list only themselves, and join the first.
type growing struct {
	*virtual
	own *client.Client
}

// withGrowing runs a test with n0 as a cluster of one. The other nodes have not been started.
func withGrowing(t *testing.T, size int, test func(*testing.T, growing)) {
	synctest.Test(t, func(t *testing.T) {
		g := growing{virtual: newVirtual(t, 1, size)}
		for i, n := range g.nodes {
			c := &n.cfg.Cluster
			c.ReplicaID, c.Auth = 0, config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", peer.SecretMin)}
			c.Rebalance.Settled, n.cfg.Kafka.AnonymousUser = time.Second, "iggy"
			if i > 0 {
				c.Join = []string{"n0:9090"}
			}
			g.place(i, n.name)
		}
		defer func() {
			for _, n := range g.nodes {
				if n.running != nil {
					g.end(n)
				}
			}
			time.Sleep(time.Minute) // A survey of the nodes ends with a pause, and virtual time stops with the test.
		}()
		g.start(0)
		g.serves(0)
		g.own = g.dial(0)
		defer g.own.Close()
		test(t, g)
	})
}

// place puts a node that is down on a machine.
func (g growing) place(i int, machine string) {
	n := g.nodes[i]
	n.name, n.host, n.cfg.TCP.Address, n.cfg.Kafka.Address = machine, g.net.Host(machine), machine+":8090", machine+":9092"
	n.cfg.Cluster.Nodes = []config.Node{{Name: fmt.Sprint("n", i), IP: machine, Ports: config.Ports{TCP: 8090, TCPReplica: 9090, Kafka: 9092}}}
}

// add starts nodes, and waits until the cluster has settled.
func (g growing) add(nodes ...int) {
	for _, i := range nodes {
		g.start(i)
		g.serves(i)
	}
	until(g.t, "the nodes are active", func() bool {
		list, err := g.own.Admin().Nodes(g.t.Context())
		voters := 0
		for _, n := range list.Nodes {
			if n.State != "active" || !n.Up {
				return false
			}
			if n.Voter {
				voters++
			}
		}
		return err == nil && (len(list.Nodes) < 3 || voters >= 3)
	})
}

func (g growing) must(_ any, err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

func (g growing) connect(address string) net.Conn {
	g.t.Helper()
	conn, err := g.net.Host("client").Dial(g.t.Context(), "tcp", address)
	g.must(nil, err)
	return conn
}

// askKafka sends requests of flexible versions over a new connection. It returns the last response, or nil if the node hangs up.
func (g growing) askKafka(i int, requests ...kmsg.Request) kmsg.Response {
	g.t.Helper()
	conn := g.connect(g.nodes[i].cfg.Kafka.Address)
	defer conn.Close()
	var frame []byte
	for _, q := range requests {
		g.must(conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1)))
		size := kbin.Reader{Src: make([]byte, 4)}
		if _, err := io.ReadFull(conn, size.Src); err != nil {
			return nil
		}
		frame = make([]byte, size.Int32())
		g.must(io.ReadFull(conn, frame))
	}
	response := requests[len(requests)-1].ResponseKind()
	g.must(nil, response.ReadFrom(frame[5:])) // after the correlation id and the tags
	return response
}

func (g growing) initTransactions(i int) {
	q := &kmsg.InitProducerIDRequest{Version: 2, TransactionalID: new("id"), TransactionTimeoutMillis: 60_000}
	until(g.t, "there is a transactional id", func() bool {
		response, ok := g.askKafka(i, q).(*kmsg.InitProducerIDResponse)
		return ok && response.ErrorCode == 0
	})
}

// slowStart calls a function before a node opens its first listener for clients.
type slowStart struct {
	node.Network
	before func()
}

func (s slowStart) Listen(network, address string) (net.Listener, error) {
	if strings.HasSuffix(address, ":8090") {
		s.before()
	}
	return s.Network.Listen(network, address)
}

// The periodic jobs of a node run, and other nodes ask it for reports, long before it has caught up and serves.
func TestNodeWorksBeforeItListens(t *testing.T) {
	withGrowing(t, 2, func(t *testing.T, g growing) {
		createTopic(t, g.own, 1)
		g.initTransactions(0)
		g.nodes[1].network = slowStart{g.nodes[1].host, func() {
			time.Sleep(61 * time.Second) // longer than the interval of any job
			if _, nodes, err := g.own.Admin().Connections(t.Context(), true); err != nil || len(nodes) != 2 || !nodes[1].Answered {
				t.Errorf("the nodes report %+v, %v", nodes, err)
			}
		}}
		g.add(1)
	})
}

func TestFirstMetadataOfATopicHasTheLeadersThatStay(t *testing.T) {
	withGrowing(t, 3, func(t *testing.T, g growing) {
		g.add(1, 2)
		create := &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: 6, ReplicationFactor: -1}}}
		first := g.askKafka(0, create, &kmsg.MetadataRequest{Version: 12}).(*kmsg.MetadataResponse).Topics[0]
		var later client.TopicReplicas
		until(t, "all partitions have a primary", func() bool {
			later, _ = g.own.Admin().TopicReplicas(t.Context(), galgo.NamedID("kafka"), topicT)
			return len(later.Partitions) == 6 && !slices.ContainsFunc(later.Partitions, func(p client.PartitionReplicas) bool { return p.Primary == "" })
		})
		for i, p := range later.Partitions {
			if told := fmt.Sprint("n", first.Partitions[i].Leader); told != p.Primary {
				t.Errorf("partition %d: the client was told %s, and the primary is %s", i, told, p.Primary)
			}
		}
	})
}

func TestLibrdkafkaKeepsABrokerThatIsDown(t *testing.T) {
	withGrowing(t, 3, func(t *testing.T, g growing) {
		g.add(1, 2)
		createTopic(t, g.own, 3)
		g.down(0, (*memdisk.Disk).Kill)
		named := []kmsg.MetadataRequestTopic{{Topic: new("s.t")}}
		ask := func(name, version string, topics []kmsg.MetadataRequestTopic) *kmsg.MetadataResponse {
			hello := &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: name, ClientSoftwareVersion: version}
			m, _ := g.askKafka(1, hello, &kmsg.MetadataRequest{Version: 12, Topics: topics}).(*kmsg.MetadataResponse)
			return m
		}
		until(t, "a cluster without transactions omits the node", func() bool {
			m := ask("librdkafka", "2.16.2", named)
			return m != nil && len(m.Brokers) == 2
		})
		g.initTransactions(1)
		for _, c := range []struct {
			name, version string
			topics        []kmsg.MetadataRequestTopic
			brokers       int
		}{
			{"librdkafka", "2.16.2", named, 3}, {"confluent-kafka-dotnet", "2.12.0", named, 3}, {"binding", "1-librdkafka-2.12.0", named, 3},
			{"librdkafka", "2.16.2", named[:0], 2}, {"librdkafka", "2.16.2", nil, 2}, {"apache-kafka-java", "4.1.1", named, 2},
		} {
			m := ask(c.name, c.version, c.topics)
			leads := len(m.Topics) > 0 && slices.ContainsFunc(m.Topics[0].Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader == 0 })
			if len(m.Brokers) != c.brokers || m.ControllerID == 0 || leads {
				t.Errorf("%+v: got %+v", c, m)
			}
		}
		monitor := g.askKafka(1, &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "librdkafka"}, &kmsg.ListGroupsRequest{Version: 4}, &kmsg.MetadataRequest{Version: 12, Topics: named})
		if brokers := monitor.(*kmsg.MetadataResponse).Brokers; len(brokers) != 2 {
			t.Errorf("a client that lists groups gets %+v", brokers)
		}
	})
}

// loginAs opens a session of protocol 0.12 at n0.
func (g growing) loginAs(id byte, sdk string) *sharedConn {
	v := version012
	v.SDKName = sdk
	return g.loginWith(id, v)
}

func (g growing) loginWith(id byte, v wire.ClientVersion) *sharedConn {
	c := &sharedConn{&sharedSession{id: galgo.ClientID{id}, secret: [wire.SecretSize]byte{id}}, g.t, g.connect("n0:8090")}
	h := wire.RequestHeader{Client: c.id, Operation: wire.OperationRegister}
	login := wire.RegisterRequest{Client: v, Secret: c.secret, Password: &wire.PasswordLogin{Username: "iggy", Password: "iggy"}}
	reply, err := wire.DecodeRegisterReply(c.want(galgo.CodeOK, h.AppendFrame(nil, login.Append(nil))))
	g.must(nil, err)
	c.session = reply.Session
	return c
}

// listedLeader reads the list of nodes, and returns the name of its leader.
func (c *sharedConn) listedLeader() (leader string) {
	r := codec.NewReader("nodes", c.ok(wire.CommandGetClusterMetadata, nil))
	r.String32("cluster")
	for range r.Uint32("count") {
		_, name, _, _, role, _ := r.Uint8("id"), r.String32("name"), r.String32("address"), r.Uint64("ports"), r.Uint8("role"), r.Uint8("status")
		if wire.NodeRole(role) == wire.RoleLeader {
			leader += name
		}
	}
	return leader
}

func TestRustSDKReadsTheNodesBeforeItIsRoutedToANewOne(t *testing.T) {
	withGrowing(t, 2, func(t *testing.T, g growing) {
		createTopic(t, g.own, 1)
		early, otherSDK := g.loginAs(1, "rust-sdk"), g.loginAs(2, "other")
		early.listedLeader()
		g.add(1)
		early.route() // A route to a known node is not refused.
		g.must(nil, g.own.Admin().MovePartition(t.Context(), client.PartitionMove{Stream: streamS, Topic: topicT, Nodes: []string{"n1"}}))
		late := g.loginAs(3, "rust-sdk")
		until(t, "the partition has moved", func() bool { return otherSDK.route().Primary == 1 && late.route().Primary == 1 })

		const concurrentLookups = 2
		for range concurrentLookups {
			early.want(galgo.CodePartitionNotFound, early.frame(wire.CommandGetPartitionRoute, 0, wire.RouteRequest{Stream: streamS, Topic: topicT}.Append(nil)))
		}
		for range concurrentLookups {
			if leader := early.listedLeader(); leader != "n1" {
				t.Errorf("the leader is %q, so the SDK would take the refusal as final", leader)
			}
		}
		if route, leader := early.route(), late.listedLeader(); route.Primary != 1 || leader != "n0" {
			t.Errorf("the route is %+v, and another client is told the leader %q", route, leader)
		}
		until(t, "the list has the true leader again", func() bool { return early.listedLeader() == "n0" })
	})
}

func TestMembersOfARemovedNodeReleaseTheirPartitions(t *testing.T) {
	withGrowing(t, 4, func(t *testing.T, g growing) {
		g.add(1, 2, 3)
		createTopic(t, g.own, 2)
		ctx, group, stays, leaves := t.Context(), galgo.NamedID("g"), g.dial(1), g.dialFrom("lost", 0)
		defer stays.Close()
		defer leaves.Close()
		g.must(stays.CreateConsumerGroup(ctx, streamS, topicT, "g"))
		g.must(nil, stays.JoinConsumerGroup(ctx, streamS, topicT, group))
		g.must(nil, leaves.JoinConsumerGroup(ctx, streamS, topicT, group))
		for _, n := range g.nodes[1:] { // Iggy's SDKs do not return as the same member.
			g.net.Cut("lost", n.name)
			defer g.net.Heal("lost", n.name)
		}
		g.must(nil, stays.Admin().RemoveNode(ctx, client.NodeRemoval{Name: "n0"}))
		until(t, "the node is removed", func() bool {
			list, err := stays.ClusterMetadata(ctx)
			return err == nil && len(list.Nodes) == 3
		})
		removed := time.Now()
		until(t, "one member has all partitions", func() bool {
			d, err := stays.ConsumerGroup(ctx, streamS, topicT, group)
			return err == nil && len(d.Members) == 1 && len(d.Members[0].Partitions) == 2
		})
		if took := time.Since(removed); took > time.Second {
			t.Errorf("that took %v", took)
		}
	})
}

func TestAllNodesMoveAtOnce(t *testing.T) {
	withGrowing(t, 3, func(t *testing.T, g growing) {
		g.add(1, 2)
		createTopic(t, g.own, 1)
		g.own.Close()
		for round, join := range [][]string{{"nobody:9090", "m0-0:9090", "m0-1:9090", "m0-2:9090"}, {"m1-2:9090"}} {
			for i, n := range g.nodes {
				g.leave(i)
				g.place(i, fmt.Sprintf("m%d-%d", round, i))
				n.cfg.Cluster.Join = join
			}
			for i := range g.nodes {
				g.start(i)
				g.serves(i)
			}
			for i := range g.nodes {
				until(t, "a node reaches all others, and has their new addresses", func() bool {
					m, ok := g.askKafka(i, &kmsg.MetadataRequest{Version: 12}).(*kmsg.MetadataResponse)
					return ok && slices.EqualFunc(m.Brokers, g.nodes, func(b kmsg.MetadataResponseBroker, n *virtualNode) bool { return b.Host == n.name })
				})
			}
		}
	})
}
