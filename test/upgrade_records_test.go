//go:build linux

package test

import (
	"bytes"
	"encoding/hex"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"galgo/internal/freeport"
)

// goldenRecords is a batch of producer 7 as kafka-python writes it: two records decades apart, with a null header, an
// empty key and a null value.
const goldenRecords = "00000000000000000000004f0000000002d06ecbed000000000001000001a3185c5000000001a3185c5000000000000000000700000000000000000002" +
	"22000000026b066f6e650402610262026e011600f5bfe285e36802000100"

// The directory is of the first release with Kafka's protocol. Three topics got goldenRecords before a checkpoint. The
// first record of "saved" was deleted before it, that of "logged" after it, and "synced" got a third. The server was killed.
func TestKafkaRecordsOfEarlierReleases(t *testing.T) {
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	ports, err := freeport.Take(1)
	check(err)
	address := freeport.Loopback(ports[0])
	s := newServer(t, "GALGO_SYSTEM_SHARDS=2", "GALGO_WAL_FILE_SIZE=1 MiB", "GALGO_KAFKA_ENABLED=true", "IGGY_KAFKA_ADDRESS="+address, "GALGO_KAFKA_ANONYMOUS_USER=iggy")
	s.dir = unpack(t, "testdata/data-kafka/records.tar.gz")
	s.start()
	s.dial() // a login is served when all listeners are open
	c, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.MaxVersions(kversion.V2_8_0()))
	check(err)
	defer c.Close()

	starts, err := kadm.NewClient(c).ListStartOffsets(t.Context(), "orders.saved", "orders.logged")
	if check(err); starts["orders.saved"][0].Offset != 1 || starts["orders.logged"][0].Offset != 1 {
		t.Errorf("the topics begin at %+v, want 1", starts)
	}
	sent, _ := hex.DecodeString(goldenRecords)
	produced, err := (&kmsg.ProduceRequest{Acks: -1, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "orders.synced", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: sent}}},
	}}).RequestWith(t.Context(), c)
	if check(err); produced.Topics[0].Partitions[0].BaseOffset != 0 {
		t.Errorf("the batch is not recognised: %+v", produced)
	}
	fetched, err := (&kmsg.FetchRequest{MaxBytes: 1 << 20, Topics: []kmsg.FetchRequestTopic{
		{Topic: "orders.synced", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1 << 20}}},
	}}).RequestWith(t.Context(), c)
	check(err)
	const header = 61
	if p := fetched.Topics[0].Partitions[0]; p.HighWatermark != 3 || !bytes.Contains(p.RecordBatches, sent[header:]) {
		t.Errorf("fetched %x of %d records", p.RecordBatches, p.HighWatermark)
	}
	fleet{s}.killAndVerify(t)
}
