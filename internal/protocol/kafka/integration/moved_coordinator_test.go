package integration

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/testutil/inprocess"
	"galgo/internal/testutil/testenv"
)

// startAtNewPorts runs a cluster of one node from a directory.
func startAtNewPorts(t *testing.T, dir string) *kafkatest.Node {
	return kafkatest.Start(t, func(c *config.Config) {
		c.System.Path, c.Cluster.Enabled, c.Cluster.ReplicaID = dir, true, 0
		c.Cluster.Auth.Enabled, c.Cluster.Auth.SharedSecret = true, strings.Repeat("s", 32)
		c.Cluster.Nodes = inprocess.Members(t, "moving")
	})
}

func TestFranzEndsATransactionAtAMovedCoordinator(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const seed = "seed.invalid:1" // It follows the node, as a name in DNS does.
	var current atomic.Pointer[kafkatest.Node]
	var inVain atomic.Int32
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	dial := func(_ context.Context, network, address string) (net.Conn, error) {
		if address == seed {
			address = current.Load().Addr
		} else if address != current.Load().Addr && inVain.Add(1) == 30 { // franz-go would go on for ever.
			giveUp()
		}
		return net.Dial(network, address)
	}
	dir := t.TempDir()
	before := startAtNewPorts(t, dir)
	current.Store(before)
	before.Topic("orders", 1)
	k := before.Kafka(kgo.SeedBrokers(seed), kgo.Dialer(dial), kgo.TransactionalID("moving"), kgo.MetadataMaxAge(time.Hour))
	if err := k.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := k.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	before.Stop()
	current.Store(startAtNewPorts(t, dir))
	if err := k.EndTransaction(ctx, kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	if _, err := kadm.NewClient(current.Load().Kafka()).DescribeTransactions(ctx, "moving"); err != nil {
		t.Errorf("another client: %v", err)
	}
}
