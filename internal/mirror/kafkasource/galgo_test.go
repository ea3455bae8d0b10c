package kafkasource_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/api/adminapi"
	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/mirror/kafkasource"
	"galgo/internal/mirror/source"
	"galgo/internal/protocol/kafka/kafkatest"
)

func TestGalgoWithoutALoginAsksForOne(t *testing.T) {
	n := kafkatest.Start(t, func(c *config.Config) { c.Kafka.AnonymousUser = "" })
	c, err := kafkasource.Open(source.Config{Brokers: []string{n.Addr}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Describe(t.Context(), nil); !strings.Contains(fmt.Sprint(err), "--source-user") {
		t.Error(err)
	}
}

func TestGalgoAsTheSource(t *testing.T) {
	n, ctx := kafkatest.Start(t), t.Context()
	of := []source.Partition{{Topic: "orders", TopicID: n.Topic("orders", 1, "retention.ms=86400000")}}
	if err := n.Kafka().ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("v")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := kadm.NewClient(n.Kafka()).CommitAllOffsets(ctx, "g", kadm.OffsetsList{{Topic: "orders", At: 1, Metadata: "text"}}.Offsets()); err != nil {
		t.Fatal(err)
	}

	c, err := kafkasource.Open(source.Config{Brokers: []string{n.Addr}, Security: adminapi.MirrorSecurity{Mechanism: "PLAIN"}, Credentials: adminapi.MirrorCredentials{Username: auth.WellKnown, Password: auth.WellKnown}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if d, err := c.Describe(ctx, []string{"deleted"}); err != nil || !d.IsGalgo || len(d.Topics) != 1 || d.Topics[0].ID != of[0].TopicID {
		t.Error(d, err)
	}
	if got, err := c.Configs(ctx, []string{"orders"}); err != nil || !slices.Contains(got[0].Set, "retention.ms") {
		t.Error(got, err)
	}
	if got, err := c.Offsets(ctx, of, source.HighWatermark); err != nil || got[0].Value != 1 {
		t.Error(got, err)
	}
	if got, err := c.Sizes(ctx, of); err != nil || got[0] == 0 {
		t.Error(got, err)
	}
	if got, err := c.Groups(ctx, source.GroupQuery{Known: []string{"deleted"}, Final: of}); fmt.Sprint(got) != "[{g [{orders 0 1 text}] false [] <nil>}]" {
		t.Error(got, err)
	}
	if got, err := c.ACLs(ctx); err != nil {
		t.Error(got, err)
	}
	start := []source.Position{{Partition: of[0], LeaderEpoch: -1, Epoch: source.NoEpoch}}
	if got, err := c.Fetch(ctx, source.FetchRequest{Positions: start, Bytes: 1, PartitionBytes: 1}); err != nil || len(got[0].Records) == 0 || got[0].Stable != 1 || got[0].Epoch != 0 {
		t.Error(got, err)
	}
}

func TestGalgoTellsAPoint(t *testing.T) {
	n, ctx := kafkatest.Start(t), t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	of := []source.Partition{{Topic: "orders", TopicID: n.Topic("orders", 1, "compression.type=gzip")}}
	c, err := kafkasource.Open(source.Config{Brokers: []string{n.Addr}})
	must(err)
	defer c.Close()
	plain, payer := n.Kafka(), n.Kafka(kgo.TransactionalID("payer"))
	must(payer.BeginTransaction())
	for _, by := range []*kgo.Client{plain, payer, plain, payer} {
		must(by.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("v")}).FirstErr())
	}
	must(kadm.NewClient(plain).CommitAllOffsets(ctx, "g", kadm.OffsetsList{{Topic: "orders", At: 1, Metadata: "text"}}.Offsets()))
	groups, before, err := c.GroupsAtOp(ctx, nil)
	if must(err); len(groups) != 1 || fmt.Sprint(groups[0].Commits) != "[{orders 0 1 text}]" {
		t.Error(groups)
	}
	want := func(op uint64, want string) {
		t.Helper()
		e, err := c.Ends(ctx, of, op)
		if must(err); fmt.Sprint(e[0].Known, e[0].Stable, e[0].Next, e[0].Hidden) != want || e[0].Value != 4 {
			t.Errorf("op %d: %+v, want %s", op, e, want)
		}
	}
	want(before, "true 1 3 [{1 2}]")
	must(payer.EndTransaction(ctx, kgo.TryCommit))
	_, after, err := c.GroupsAtOp(ctx, nil)
	must(err)
	want(before, "true 1 3 [{1 2}]")
	want(after, "true 4 4 []")
	want(after+1000, "false 0 0 []")
	_, err = kadm.NewClient(plain).ListCommittedOffsets(ctx, "orders") // It waits for the end of the transaction.
	must(err)
	got, err := c.Fetch(ctx, source.FetchRequest{Positions: []source.Position{{Partition: of[0], LeaderEpoch: -1, Epoch: source.NoEpoch}}, Bytes: 1 << 20, PartitionBytes: 1 << 20})
	must(err)
	var first kmsg.RecordBatch
	if must(first.ReadFrom(got[0].Records)); first.NumRecords != 1 {
		t.Errorf("%d batches are joined", first.NumRecords)
	}
}
