package integration

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
)

var kafkaStream, topicT = galgo.NamedID("kafka"), galgo.NamedID("t")

func pollAll(t *testing.T, c *client.Client, count int) (all []galgo.Message) {
	t.Helper()
	for len(all) < count {
		b, err := c.Poll(t.Context(), client.PollRequest{
			Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: kafkaStream, Topic: topicT,
			Strategy: galgo.FromOffset(uint64(len(all))), Count: uint32(count - len(all)),
		})
		if err != nil || b.Len() == 0 {
			t.Fatalf("after %d messages: %v", len(all), err)
		}
		for m := range b.Messages() {
			all = append(all, m)
		}
	}
	return all
}

func TestKeysAndHeadersOfAMegabyte(t *testing.T) {
	t.Parallel()
	large := bytes.Repeat([]byte("at Main.main()\n\xff"), 990_000/16)
	sent := []kgo.Record{
		{Key: large},
		{Value: []byte("v"), Headers: []kgo.RecordHeader{{Key: "trace", Value: large}}},
		{Value: []byte("v"), Headers: make([]kgo.RecordHeader, 5000)},
	}
	n := withTopic(kafkatest.Start(t), 1)
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.ZstdCompression()} {
		c := n.Kafka(kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(codec))
		for _, r := range sent {
			if err := c.ProduceSync(t.Context(), &r).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}

	// The other protocols read these messages, and can send them again.
	polled := pollAll(t, n.Client(), 2*len(sent))
	if !bytes.Equal(client.Key(polled[len(sent)]), large) {
		t.Error("the Go client reads another key")
	}
	if _, err := n.Client().SendMessages(t.Context(), kafkaStream, topicT, galgo.ToPartition(0), polled[len(sent):]); err != nil {
		t.Fatal(err)
	}
	n.Do("GET /streams/kafka/topics/t/messages?count=3", "").Want(200, `"offset":2`)
	message := n.Do("GET "+recordsPath+"/partitions/0/messages/0", "").Want(200, `"key_base64":`).Body
	n.Do("POST "+recordsPath+"/messages", `{"messages":[`+message+`]}`).Want(200)

	for i, got := range readRecords(t, n, 3*len(sent)+1) {
		want := sent[i%len(sent)]
		if !reflect.DeepEqual([][]byte{got.Key, got.Value}, [][]byte{want.Key, want.Value}) || len(got.Headers)+len(want.Headers) > 0 && !reflect.DeepEqual(got.Headers, want.Headers) {
			t.Errorf("record %d comes back changed", i)
		}
	}
}

func wantInvalidRecord(t *testing.T, got kmsg.ProduceResponseTopicPartition, index int32, text string) {
	t.Helper()
	if all := got.ErrorRecords; got.ErrorCode != kerr.InvalidRecord.Code || len(all) != 1 || all[0].RelativeOffset != index || !strings.Contains(*all[0].ErrorMessage, text) {
		t.Errorf("%+v, want error 87 for record %d with %q", got, index, text)
	}
}

func TestRecordThatIsTooLargeAloneIsNamed(t *testing.T) {
	c := withTopic(kafkatest.Start(t, func(c *config.Config) { c.MessageBus.MaxMessageSize = 1 << 20 }), 1).Dial()
	large, half := kmsg.Record{Key: make([]byte, 1_000_000)}, kmsg.Record{Key: make([]byte, 500_000)}
	wantInvalidRecord(t, producedIn(c.Ask(produceOf(0, batchOf(kmsg.Record{}, large, kmsg.Record{})))), 1, "message_bus.max_message_size")
	if got := producedIn(c.Ask(produceOf(0, batchOf(half, half)))); got.ErrorCode != kerr.MessageTooLarge.Code || len(got.ErrorRecords) > 0 {
		t.Errorf("a batch that splitting would help: %+v", got)
	}
}

func TestCompactedTopicRefusesRecordsWithoutAKey(t *testing.T) {
	n := withTopic(kafkatest.Start(t), 1, "cleanup.policy=delete,compact")
	c, keyed := n.Dial(), kmsg.Record{Key: []byte{}}
	wantInvalidRecord(t, producedIn(c.Ask(produceOf(0, batchOf(keyed, kmsg.Record{}, keyed)))), 1, "no key")
	compressing := n.Kafka(kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	if err := compressing.ProduceSync(t.Context(), kgo.SliceRecord(make([]byte, 1000))).FirstErr(); !errors.Is(err, kerr.InvalidRecord) {
		t.Errorf("in a compressed batch: %v", err)
	}
	if offset := mustProduce(t, c, 0, batchOf(keyed)); offset != 0 {
		t.Errorf("%d records of refused batches are stored", offset)
	}
	n.Do("POST "+recordsPath+"/payloads", "1").Want(200, `"offset":1`) // Other protocols need no key.
}

func TestTombstonesOfEveryProtocol(t *testing.T) {
	n := withTopic(kafkatest.Start(t), 1, "cleanup.policy=compact")
	key := []byte("ada")
	mustProduce(t, n.Dial(), 0, batchOf(kmsg.Record{Key: key}))
	m, err := client.Tombstone(key)
	if err == nil {
		_, err = n.Client().SendMessages(t.Context(), kafkaStream, topicT, galgo.ByKey(key), []galgo.Message{m})
	}
	if err != nil {
		t.Fatal(err)
	}
	n.Do("POST "+recordsPath+"/messages", `{"messages":[{"key":"ada","tombstone":true}]}`).Want(200)
	n.Do("POST "+recordsPath+"/messages", n.Do("GET "+recordsPath+"/messages?limit=1", "").Want(200, `"key":"ada","tombstone":true`).Body).Want(200)
	n.Do("POST /streams/kafka/topics/t/messages", `{"messages":[{"payload":"","user_headers":
		{"galgo.null":{"kind":"bool","value":"AQ=="},"galgo.key":{"kind":"string","value":"YWRh"}}}]}`).Want(201)
	const tombstones = 5
	n.Do("POST "+recordsPath+"/messages", `{"messages":[{"key":"ada","text":"","tombstone":false}]}`).Want(200)

	polled := pollAll(t, n.Client(), tombstones+1)
	for i, r := range readRecords(t, n, tombstones+1) {
		want, m := i < tombstones, polled[i]
		if !bytes.Equal(r.Key, key) || (r.Value == nil) != want || len(r.Headers) > 0 {
			t.Errorf("Kafka reads %+v", r)
		}
		if !bytes.Equal(client.Key(m), key) || client.IsTombstone(m) != want {
			t.Errorf("the Go client reads %+v", m)
		}
	}
	if got := strings.Count(n.Do("GET "+recordsPath+"/messages", "").Body, `"tombstone":true`); got != tombstones {
		t.Errorf("/v1 shows %d tombstones, want %d", got, tombstones)
	}
}
