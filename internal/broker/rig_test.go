package broker_test

import (
	"log/slog"
	"sync"
	"testing"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/brokertest"
	"galgo/internal/broker/groups"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// rig is a broker over a node without disk, and a connection of a protocol that only these tests speak.
type rig struct {
	t       testing.TB
	options broker.Options
	node    *brokertest.Node
	broker  *broker.Broker
	conn    *broker.Conn
	link    *link
}

// link notes what the broker says to a client.
type link struct {
	mu    sync.Mutex
	ended []schema.SessionEnd
}

func (l *link) Flush()        {}
func (l *link) Writing() bool { return false }
func (l *link) Close()        {}
func (l *link) SessionEnded(why schema.SessionEnd) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = append(l.ended, why)
}

const readAheadMax = 2

func newRig(t testing.TB) *rig {
	t.Helper()
	return newRigAt(t, schema.LevelKnown)
}

func newRigAt(t testing.TB, level schema.Level) *rig {
	t.Helper()
	hasher, err := auth.NewHasher(auth.HasherOptions{Params: auth.CheapParams()})
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{t: t, node: brokertest.NewNodeAt(t, level)}
	r.options = broker.Options{Hasher: hasher, Logger: slog.New(slog.DiscardHandler), ReadAheadMax: readAheadMax, StopGrace: 100 * time.Millisecond}
	r.broker = broker.New(r.options, r.node)
	t.Cleanup(r.broker.Serve())
	r.conn, r.link = r.connect()
	return r
}

func (r *rig) connect() (*broker.Conn, *link) {
	l := new(link)
	c := r.broker.Connect(r.broker.NewID(), broker.TransportHTTP, nil, l)
	c.Begin()
	return c, l
}

// root proves that it is the root user.
func (r *rig) root() authn.Identity {
	r.t.Helper()
	who, refusal := r.conn.Auth().Authenticate(r.t.Context(), authn.Credentials{Password: &authn.Password{Name: "iggy", Password: "iggy"}})
	if refusal.Refused() {
		r.t.Fatalf("root is refused: %+v", refusal)
	}
	return who
}

// signedIn is the session of a connection of root's.
func (r *rig) signedIn(c *broker.Conn, client galgo.ClientID) *broker.Session {
	r.t.Helper()
	who := r.root()
	in, refusal := c.SignIn(r.t.Context(), client, &who, "test", "1")
	if refusal.Refused() {
		r.t.Fatalf("refused: %+v", refusal)
	}
	return in.Session
}

var stream, topic, group = galgo.NamedID("s"), galgo.NamedID("t"), galgo.NamedID("g")

// makeTopic makes a topic with a consumer group.
func (r *rig) makeTopic(partitions uint32) {
	r.node.AsRoot(r.t, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"})
	r.node.AsRoot(r.t, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: stream, Name: "t", Partitions: partitions})
	r.node.AsRoot(r.t, schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: stream, Topic: topic, Name: "g"})
}

// send sends a batch and waits until it is stored.
func (r *rig) send(s *broker.Session, p galgo.Partitioning, number uint64, payloads ...string) partition.SendReply {
	r.t.Helper()
	return r.sendBatch(s, p, number, recordsOf(r.t, payloads...))
}

func (r *rig) sendBatch(s *broker.Session, p galgo.Partitioning, number uint64, records batch.Batch) partition.SendReply {
	r.t.Helper()
	to, code := r.conn.Destination(s, stream, topic, p)
	if code != galgo.CodeOK {
		r.t.Fatal(code)
	}
	place, code := to.Choose(p)
	if code != galgo.CodeOK {
		r.t.Fatal(code)
	}
	b := broker.Batch{To: place, Records: records, Number: number, Idempotent: number > 0}
	reply, _ := broker.Await(r.t.Context(), r.conn, func(done func(partition.SendReply)) { r.conn.Send(s, b, done) }, nil)
	return reply
}

func recordsOf(t testing.TB, payloads ...string) batch.Batch {
	t.Helper()
	var messages []galgo.Message
	for _, text := range payloads {
		messages = append(messages, galgo.Message{Payload: []byte(text)})
	}
	records, err := batch.Append(nil, messages)
	if err != nil {
		t.Fatal(err)
	}
	return records
}

// first is a poll from the first message of a partition on.
func first(id, count uint32) *groups.Poll {
	return &groups.Poll{
		Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: stream, Topic: topic,
		Partition: codec.Partition(id), Strategy: galgo.FromFirst(), Count: count, Bytes: 1 << 20,
	}
}
