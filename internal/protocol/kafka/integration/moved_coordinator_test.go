package integration

import (
	"context"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/testenv"
)

const movingSeed = "seed.invalid:1"

// movingNode is the network of a client. After move, only the seed leads to the node until the client reads the brokers.
type movingNode struct {
	address string

	mu    sync.Mutex
	moved bool
	conns []net.Conn
}

func (m *movingNode) dial(_ context.Context, network, address string) (net.Conn, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.moved && address != movingSeed {
		return nil, &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	conn, err := net.Dial(network, m.address)
	if err == nil {
		m.conns = append(m.conns, conn)
	}
	return conn, err
}

func (m *movingNode) move() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.moved = true
	for _, conn := range m.conns {
		conn.Close()
	}
}

func (m *movingNode) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.moved = m.moved && (key != kmsg.Metadata.Int16() || err != nil)
}

func TestFranzEndsATransactionAtAMovedCoordinator(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	m := &movingNode{address: c.Dial().RemoteAddr().String()}
	k := c.Kafka(kgo.SeedBrokers(movingSeed), kgo.Dialer(m.dial), kgo.WithHooks(m), kgo.TransactionalID("moving"), kgo.MetadataMaxAge(time.Hour))
	ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second) // By then the transaction has timed out.
	defer cancel()
	if err := k.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := k.ProduceSync(ctx, &kgo.Record{Topic: crewTopic}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	m.move()
	if err := k.EndTransaction(ctx, kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	if _, err := kadm.NewClient(c.Kafka()).DescribeTransactions(ctx, "moving"); err != nil {
		t.Errorf("another client: %v", err)
	}
}
