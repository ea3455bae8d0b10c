// Package kafkatest sends Kafka requests to the nodes of package apitest.
package kafkatest

import (
	"encoding/binary"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
	"galgo/internal/storage/disk"
	"galgo/internal/testutil/inprocess"
)

// Node is a running node. Clients without SASL act as root.
type Node struct {
	*apitest.Node
	Addr string // of Kafka's protocol

	t testing.TB
}

func asRoot(c *config.Config) { c.Kafka.AnonymousUser = auth.WellKnown }

// Wrap gives access to the Kafka listener of a running node.
func Wrap(t testing.TB, n *apitest.Node) *Node { return &Node{n, n.Node.Bound().Kafka, t} }

// Start runs a single node until the test ends.
func Start(t testing.TB, change ...func(*config.Config)) *Node {
	t.Helper()
	return StartOn(t, nil, change...)
}

// StartOn is Start with a disk of the caller; see apitest.StartOn.
func StartOn(t testing.TB, d disk.Disk, change ...func(*config.Config)) *Node {
	t.Helper()
	return Wrap(t, apitest.StartOn(t, d, slices.Insert(change, 0, asRoot)...))
}

// StartCluster runs three nodes until the test ends. The index of each is its id.
func StartCluster(t testing.TB, change ...func(*config.Config)) (nodes []*Node) {
	t.Helper()
	members := inprocess.Members(t, "node-0", "node-1", "node-2")
	for _, n := range apitest.StartMembers(t, members, slices.Insert(change, 0, asRoot)...) {
		nodes = append(nodes, Wrap(t, n))
	}
	return nodes
}

// Kafka returns a client that bootstraps from this node.
func (n *Node) Kafka(options ...kgo.Opt) *kgo.Client {
	n.t.Helper()
	c, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(n.Addr), kgo.MetadataMinAge(50 * time.Millisecond)}, options...)...)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(c.Close)
	return c
}

// Topic makes a topic with configs such as "retention.ms=1000", and returns its id.
func (n *Node) Topic(name string, partitions int32, configs ...string) [16]byte {
	n.t.Helper()
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: -1}
	for _, c := range configs {
		key, value, _ := strings.Cut(c, "=")
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	made := n.Dial().Ask(&kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{topic}}).(*kmsg.CreateTopicsResponse).Topics[0]
	if made.ErrorCode != 0 {
		n.t.Fatal(*made.ErrorMessage)
	}
	return made.TopicID
}

// Conn sends requests as they are, in the version that they have.
type Conn struct {
	net.Conn
	t    testing.TB
	sent int32
}

// responseTimeout is just below the minute after which the server itself ends a fetch or closes a connection. With a
// longer one, tests would not notice that only this has happened.
const responseTimeout = 55 * time.Second

// Dial opens a connection. A response must be read within responseTimeout of the last request.
func (n *Node) Dial() *Conn {
	n.t.Helper()
	return Dial(n.t, n.Addr)
}

// Dial is Node.Dial for any server of Kafka's protocol.
func Dial(t testing.TB, addr string) *Conn {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	c.SetDeadline(time.Now().Add(responseTimeout))
	t.Cleanup(func() { c.Close() })
	return &Conn{Conn: c, t: t}
}

// Send sends a request, and returns a function that reads its response. The response is nil if the
// node has closed the connection.
func (c *Conn) Send(q kmsg.Request) (receive func() kmsg.Response) {
	c.sent++
	id, answer := c.sent, q.ResponseKind()
	c.SetDeadline(time.Now().Add(responseTimeout))
	c.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, q, id)) // an error shows when reading
	return func() kmsg.Response {
		c.t.Helper()
		var head struct{ Size, ID int32 }
		if err := binary.Read(c, binary.BigEndian, &head); os.IsTimeout(err) {
			c.t.Fatal(err)
		} else if err != nil {
			return nil
		}
		body := make([]byte, head.Size-4)
		if _, err := io.ReadFull(c, body); err != nil || head.ID != id {
			c.t.Fatalf("answer %d to request %d: %v", head.ID, id, err)
		}
		if answer.IsFlexible() && answer.Key() != kmsg.ApiVersions.Int16() {
			body = body[1:]
		}
		if err := answer.ReadFrom(body); err != nil {
			c.t.Fatal(err)
		}
		return answer
	}
}

// Ask sends a request and reads its response.
func (c *Conn) Ask(q kmsg.Request) kmsg.Response {
	c.t.Helper()
	return c.Send(q)()
}
