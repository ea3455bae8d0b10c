package integration

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/testutil/testenv"
)

const eventCount, eventSize = 200, 500

var anyConsumer = galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}

func event(i int) []byte { return fmt.Appendf(nil, "%0*d", eventSize, i) }

// sendEvents sends one batch to the topic "t" through Kafka's protocol, or through galgo's if codec is nil.
func sendEvents(t *testing.T, n *kafkatest.Node, codec *kgo.CompressionCodec) {
	t.Helper()
	var records []*kgo.Record
	var messages []galgo.Message
	for i := range eventCount {
		records, messages = append(records, &kgo.Record{Value: event(i)}), append(messages, galgo.Message{Payload: event(i)})
	}
	var err error
	if codec != nil {
		err = n.Kafka(kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(*codec)).ProduceSync(t.Context(), records...).FirstErr()
	} else {
		_, err = n.Client().SendMessages(t.Context(), galgo.NamedID("kafka"), galgo.NamedID("t"), galgo.ToPartition(0), messages)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// wantEvents reads the events through all protocols, and checks whether they are stored compressed.
func wantEvents(t *testing.T, n *kafkatest.Node, compressed bool) {
	t.Helper()
	for i, r := range readRecords(t, n, eventCount) {
		if r.Offset != int64(i) || !bytes.Equal(r.Value, event(i)) {
			t.Fatalf("record %d has the offset %d and the value %.20q…", i, r.Offset, r.Value)
		}
	}
	n.Do("GET "+recordsPath+"/partitions/0/messages/77", "").Want(200, string(event(77)))
	c, stream, topic := n.Client(), galgo.NamedID("kafka"), galgo.NamedID("t")
	for from := 0; from < eventCount; from += 25 {
		polled, err := c.Poll(t.Context(), client.PollRequest{
			Stream: stream, Topic: topic, Consumer: anyConsumer, Strategy: galgo.FromOffset(uint64(from)), Count: 25,
		})
		if err != nil || polled.Len() != 25 || !bytes.Equal(slices.Collect(polled.Messages())[24].Payload, event(from+24)) {
			t.Fatalf("the poll from offset %d has other messages, or fails: %v", from, err)
		}
	}
	if details, err := c.Topic(t.Context(), stream, topic); err != nil || compressed != (details.Size < eventCount*eventSize/2) {
		t.Errorf("%d bytes are stored in %d; %v", eventCount*eventSize, details.Size, err)
	}
}

func TestWhichBatchesAreStoredCompressed(t *testing.T) {
	testenv.Long(t)
	none, lz4 := new(kgo.NoCompression()), new(kgo.Lz4Compression())
	for name, c := range map[string]struct {
		producer   *kgo.CompressionCodec
		configs    []string
		gzip       bool // the option compression_algorithm
		compressed bool
	}{
		"by the producer":              {producer: lz4, compressed: true},
		"by the node":                  {producer: none, compressed: true},
		"by nobody":                    {producer: none, configs: []string{"compression.type=uncompressed"}},
		"against the producer":         {producer: lz4, configs: []string{"compression.type=uncompressed"}},
		"with another codec":           {producer: lz4, configs: []string{"compression.type=zstd"}, compressed: true},
		"by the config":                {producer: none, configs: []string{"compression.type=snappy"}, compressed: true},
		"by the option":                {producer: none, gzip: true, compressed: true},
		"for galgo, by the config":     {configs: []string{"compression.type=zstd"}, compressed: true},
		"for galgo, by the option":     {gzip: true, compressed: true},
		"for galgo, by the later name": {gzip: true, configs: []string{"compression.type=uncompressed"}, compressed: true},
		"for galgo, by the node":       {compressed: true},
		"for galgo, by nobody":         {configs: []string{"compression.type=uncompressed"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := withTopic(kafkatest.Start(t), 1, c.configs...)
			if c.gzip {
				gzip := client.TopicOption(galgo.OptionCompressionAlgorithm, galgo.StringValue("gzip"))
				if err := n.Client().UpdateTopic(t.Context(), galgo.NamedID("kafka"), galgo.NamedID("t"), "t", gzip); err != nil {
					t.Fatal(err)
				}
			}
			sendEvents(t, n, c.producer)
			wantEvents(t, n, c.compressed)
		})
	}
}

// KafkaJS reads no snappy.
func TestWhatTheNodeHasCompressedLeavesAsItWasSent(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t), 1)
	sendEvents(t, n, new(kgo.NoCompression()))
	for _, r := range readRecords(t, n, eventCount) {
		if r.Attrs.CompressionType() != 0 {
			t.Fatalf("record %d comes with the codec %d", r.Offset, r.Attrs.CompressionType())
		}
	}
	r, err := n.Client().TopicRetention(t.Context(), galgo.NamedID("kafka"), galgo.NamedID("t"))
	if err != nil || r.SentBytes < eventCount*eventSize || r.SentBytes > eventCount*(eventSize+20) {
		t.Errorf("%d bytes of values count as %+v, %v", eventCount*eventSize, r, err)
	}
	crewAt(t, n).succeeds(editOf(ofTopic, "t", "cleanup.policy=compact"))
	r, err = n.Client().TopicRetention(t.Context(), galgo.NamedID("kafka"), galgo.NamedID("t"))
	if err != nil || r.SentBytes != 0 {
		t.Errorf("a compacted topic says %+v, %v", r, err)
	}
}

// The stored size of the message is tiny, and so is the first reservation of the fetch. The budget cannot spare the rest.
func TestFetchOfAnUnexpectedlyLargeMessageReadsAgain(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t, withBudget(64<<20)), 1, "compression.type=zstd")
	if _, err := n.Client().SendMessages(t.Context(), galgo.NamedID("kafka"), galgo.NamedID("t"), galgo.ToPartition(0), []galgo.Message{{Payload: make([]byte, 12<<20)}}); err != nil {
		t.Fatal(err)
	}
	if got := readRecords(t, n, 1); len(got[0].Value) != 12<<20 {
		t.Errorf("the record has %d bytes", len(got[0].Value))
	}
}

// Large batches are written from where they were read, and the others are copied between them.
func TestUncompressedBatchesComeBackAsTheyCame(t *testing.T) {
	t.Parallel()
	for name, tail := range map[string]config.ByteSize{"from memory": 4 << 20, "from files": 64 << 10} {
		c := withTopic(kafkatest.Start(t, func(cfg *config.Config) { cfg.Partition.TailBytes = tail }), 3).Dial()
		var sent [3][]byte
		for i, count := range []int{600, 2, 20, 3, 700, 4, 2, 600, 5, 30} {
			all := make([]kmsg.Record, count)
			for j := range all {
				all[j] = kmsg.Record{Key: []byte("k"), Value: event(1000*i + j)}
			}
			b := batchOf(all...)
			binary.BigEndian.PutUint64(b, uint64(mustProduce(t, c, int32(i%3), b)))
			binary.BigEndian.PutUint32(b[12:], math.MaxUint32) // the leader epoch
			sent[i%3] = append(sent[i%3], b...)
		}
		for _, version := range []int16{4, 11, 12} {
			q := fetchOf(0, 1, 0)
			q.Version = version
			for i, p := range c.Ask(q).(*kmsg.FetchResponse).Topics[0].Partitions {
				if !bytes.Equal(p.RecordBatches, sent[i]) {
					t.Errorf("%s, version %d: partition %d has %d other bytes than the %d that were sent; error %d", name, version, i, len(p.RecordBatches), len(sent[i]), p.ErrorCode)
				}
			}
		}
	}
}

func TestAStandbyTakesNoMoreDiskThanItsSource(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t), 1)
	sendEvents(t, n, new(kgo.NoCompression()))
	wantEvents(t, keyedAt(t, n).standby().Node, true)
}
