package cli

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/testutil/testenv"
)

func TestATombstoneCoversWhatOtherNodesHaveAcknowledged(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	nodes, ctx := kafkatest.StartCluster(t), t.Context()
	r := toolsRig{Node: nodes[0], t: t}
	for _, factor := range []int16{3, 1} {
		name := fmt.Sprint("s.t", factor)
		noError(t, r.Client().Admin().CreateKafkaTopic(ctx, client.KafkaTopicSpec{Name: name, Partitions: 3, ReplicationFactor: factor, Configs: map[string]string{"cleanup.policy": "compact"}}))
		options := []kgo.Opt{kgo.DefaultProduceTopic(name), kgo.RecordPartitioner(kgo.ManualPartitioner())}
		w := client.NewWriter(nodes[1].Client(), client.WriterConfig{Topic: name})
		defer w.Close(ctx)
		sendAndDelete := func(producer *kgo.Client, key string) {
			for partition := range int32(3) {
				r.send(producer, partition, key)
			}
			noError(t, w.Write(ctx, galgo.NewTombstone([]byte(key))))
		}
		plain, transactional := r.Kafka(options...), r.Kafka(append(options, kgo.TransactionalID(name))...)
		const keys = 20
		for i := range keys - 1 {
			sendAndDelete(plain, fmt.Sprint(i))
		}
		noError(t, transactional.BeginTransaction())
		sendAndDelete(transactional, "uncommitted")
		noError(t, transactional.EndTransaction(ctx, kgo.TryCommit))
		for partition := range int32(3) {
			r.send(plain, partition, "end")
		}
		reader, err := client.NewReader(r.Client(), client.ReaderConfig{Topics: []string{name}})
		noError(t, err)
		defer reader.Close(ctx)
		tombstones := 0
		for ends := 0; ends < 3; {
			record, err := reader.Next(ctx)
			if noError(t, err); record.Tombstone {
				tombstones++
			} else if string(record.Key) == "end" {
				ends++
			}
		}
		if tombstones != 3*keys {
			t.Errorf("factor %d: %d tombstones, want %d", factor, tombstones, 3*keys)
		}
	}
}
