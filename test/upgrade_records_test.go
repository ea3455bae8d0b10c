//go:build linux

package test

import (
	"bytes"
	"encoding/hex"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// goldenRecords is a batch of producer 7 as kafka-python writes it: two records decades apart, with a null header, an
// empty key and a null value.
const goldenRecords = "00000000000000000000004f0000000002d06ecbed000000000001000001a3185c5000000001a3185c5000000000000000000700000000000000000002" +
	"22000000026b066f6e650402610262026e011600f5bfe285e36802000100"

// The directory is of the first release with Kafka's protocol. Three topics got goldenRecords before a checkpoint. The
// first record of "saved" was deleted before it, that of "logged" after it, and "synced" got a third. The server was killed.
func TestKafkaRecordsOfEarlierReleases(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	s, c := openForKafka(t, "records")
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

// The directory is of the same release. A group has read the three records of the compacted topic of its name: "saved"
// before a snapshot, "logged" after it. The server was killed.
func TestKafkaGroupsOfEarlierReleases(t *testing.T) {
	t.Parallel()
	s, c := openForKafka(t, "groups")
	admin := kadm.NewClient(c)
	for _, name := range []string{"saved", "logged"} {
		if offsets, err := admin.FetchOffsets(t.Context(), name); err != nil || offsets["orders."+name][0].At != 3 {
			t.Errorf("group %s has committed %+v, %v; want 3", name, offsets, err)
		}
		compacts := func(c kadm.Config) bool { return c.Key == "cleanup.policy" && c.MaybeValue() == "compact" }
		if topics, err := admin.DescribeTopicConfigs(t.Context(), "orders."+name); err != nil || !slices.ContainsFunc(topics[0].Configs, compacts) {
			t.Errorf("topic %s has the configs %+v, %v", name, topics, err)
		}
	}
	fleet{s}.killAndVerify(t)
}

// openForKafka starts a server on a directory of testdata/data-kafka.
func openForKafka(t *testing.T, archive string) (*server, *kgo.Client) {
	address := freeAddress(t)
	s := newServer(t, "GALGO_SYSTEM_SHARDS=2", "GALGO_WAL_FILE_SIZE=1 MiB", "GALGO_KAFKA_ENABLED=true", "IGGY_KAFKA_ADDRESS="+address, "GALGO_KAFKA_ANONYMOUS_USER=iggy")
	s.dir = unpack(t, "testdata/data-kafka/"+archive+".tar.gz")
	s.start()
	s.dial() // a login is served when all listeners are open
	c, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.MaxVersions(kversion.V2_8_0()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return s, c
}
