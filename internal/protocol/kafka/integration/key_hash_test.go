package integration

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/kafka/kafkatest"
)

// franz-go's default partitioner chooses the partitions that Kafka's Java client does.
func TestEveryProtocolPlacesKeysAsKafkaDoes(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	n.Topic("t", 6)
	producer, c, moved := n.Kafka(kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil))), n.Client(), 0
	for i := range 40 {
		key := fmt.Sprint("k", strings.Repeat("é", i%3), i)
		record, err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Key: []byte(key)}).First()
		if err != nil {
			t.Fatal(err)
		}
		want := uint32(record.Partition)
		if want != galgo.KeyPartition([]byte(key), 6) {
			moved++
		}
		if at, err := c.SendMessages(t.Context(), kafkaStream, topicT, galgo.ByKey([]byte(key)), []galgo.Message{{Payload: []byte("v")}}); err != nil || at.PartitionID != want {
			t.Errorf("the Go client sends %s to %+v, want partition %d: %v", key, at, want, err)
		}
		n.Do("POST /v1/streams/kafka/topics/t/messages", `{"messages":[{"key":"`+key+`","text":"v"}]}`).Want(200, fmt.Sprintf(`"partition":%d,`, want))
		n.Do("POST /streams/kafka/topics/t/messages", fmt.Sprintf(`{"partitioning":{"kind":"messages_key","value":%q},"messages":[{"payload":"dg=="}]}`, base64.StdEncoding.EncodeToString([]byte(key)))).
			Want(201, fmt.Sprintf(`"partition_id":%d,`, want))
	}
	if moved == 0 {
		t.Error("the default hash would have passed too")
	}
	err := c.UpdateTopic(t.Context(), kafkaStream, topicT, "t", client.TopicOption(galgo.OptionKeyHash, galgo.StringValue("crc32")))
	if code, _ := galgo.CodeOf(err); code != galgo.CodeInvalidOptionValue {
		t.Errorf("an unknown hash: %v", err)
	}
}

func TestAutomaticTopicHasKafkasHash(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	n.Dial().Ask(&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}})
	if got, err := n.Client().FindTopic(t.Context(), "t"); err != nil || got.KeyHash != galgo.KeyHashKafka {
		t.Errorf("the hash is %v: %v", got.KeyHash, err)
	}
}

func TestTopicIsFoundByItsKafkaName(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	c, long := n.Client(), strings.Repeat("x", 200)
	for _, path := range [][2]string{{"shop", "orders.eu"}, {"kafka", "plain"}, {"my shop", "Käufe"}, {long, long}} {
		stream, _ := c.CreateStream(t.Context(), path[0])
		if _, err := c.CreateTopic(t.Context(), galgo.NumericID(stream.ID), client.TopicSpec{Name: path[1], Partitions: 2}); err != nil {
			t.Fatal(err)
		}
		want, err := c.FindTopicIn(t.Context(), galgo.NamedID(path[0]), galgo.NamedID(path[1]))
		if got, also := c.FindTopic(t.Context(), want.Name); err != nil || also != nil || got != want || got.Topic != path[1] || got.Partitions != 2 {
			t.Errorf("%+v, want %+v: %v, %v", got, want, err, also)
		}
		if err := n.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: want.Name}).FirstErr(); err != nil {
			t.Errorf("%s: %v", want.Name, err)
		}
	}
	for _, name := range []string{"", "orders.eu", "_x.a.b", "_x." + strings.Repeat("0", 32)} {
		_, err := c.FindTopic(t.Context(), name)
		if code, _ := galgo.CodeOf(err); code != galgo.CodeTopicIDNotFound {
			t.Errorf("%q: %v", name, err)
		}
	}
}
