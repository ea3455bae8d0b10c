package integration

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/client/compress"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
)

func withSchemaRegistry(c *config.Config) { c.Schemas.Address = "127.0.0.1:0" }

// registerOrder returns a value that fits a new schema, and one that only has its id.
func registerOrder(t *testing.T, n *kafkatest.Node, subject, name string) (good, bad []byte) {
	t.Helper()
	text := `{"type":"record","name":"` + name + `","fields":[{"name":"note","type":"string"},{"name":"paid","type":"boolean"}]}`
	registry := n.With(n.Token)
	registry.URL = "http://" + n.Node.Node.Bound().Schemas
	var v struct{ ID uint32 }
	registry.Do("POST /subjects/"+subject+"/versions", fmt.Sprintf(`{"schema":%q}`, text)).Want(200).Into(&v)
	start := string(binary.AppendVarint(binary.BigEndian.AppendUint32([]byte{0}, v.ID), 4000)) + strings.Repeat("x", 4000) // It compresses.
	return []byte(start + "\x01"), []byte(start + "\x07")
}

func TestSchemaValidationNamesTheRecord(t *testing.T) {
	t.Parallel()
	for _, setting := range []string{"confluent.value.schema.validation=true", "redpanda.value.schema.id.validation=true", "value.schema.validation=full"} {
		n := withTopic(kafkatest.Start(t, withSchemaRegistry), 1, setting)
		good, bad := registerOrder(t, n, "t-value", "Order")
		c, named := n.Dial(), func(id []byte) []kmsg.Header { return []kmsg.Header{{Key: "__value_schema_id", Value: id}} }
		valid := batchOf(kmsg.Record{Value: good}, kmsg.Record{Key: []byte("gone")}, kmsg.Record{Value: good[5:], Headers: named(good[:5])})
		mustProduce(t, c, 0, valid)
		wrong := map[string]kmsg.Record{"schema id": {Value: []byte{}}, "schema 9": {Value: good, Headers: named([]byte{0, 0, 0, 0, 9})}}
		if strings.HasSuffix(setting, "full") {
			wrong["paid"] = kmsg.Record{Value: bad}
		}
		for text, r := range wrong {
			wantInvalidRecord(t, producedIn(c.Ask(produceOf(0, batchOf(kmsg.Record{Value: good}, r, kmsg.Record{Value: good})))), 1, text)
		}
		if got := mustProduce(t, c, 0, valid); got != 3 {
			t.Errorf("%s: the next batch has the offset %d, want 3", setting, got)
		}
		var shown []string
		describe := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t"}}}
		for _, config := range c.Ask(describe).(*kmsg.DescribeConfigsResponse).Resources[0].Configs {
			if strings.Contains(config.Name, "validation") {
				shown = append(shown, config.Name+"="+*config.Value)
			}
		}
		if len(shown) != 1 || shown[0] != setting {
			t.Errorf("%s reads back as %q", setting, shown)
		}
	}
}

func TestSchemaValidationLetsProducersGoOn(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t, withSchemaRegistry), 1, "value.schema.validation=full")
	good, bad := registerOrder(t, n, "t-value", "Order")
	send := func(p *kgo.Client, value []byte) (*kgo.Record, error) {
		return p.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: value}).First()
	}
	if _, err := send(n.Kafka(kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck())), bad); err != nil {
		t.Fatal(err)
	}
	for i, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		p := n.Kafka(kgo.ProducerBatchCompression(codec))
		for round := range 2 {
			if _, err := send(p, bad); !errors.Is(err, kerr.InvalidRecord) {
				t.Errorf("codec %d: got %v, want INVALID_RECORD", i, err)
			}
			if r, err := send(p, good); err != nil || r.Offset != int64(2*i+round) {
				t.Fatalf("codec %d: the next record gets the offset %d: %v", i, r.Offset, err)
			}
		}
	}
	p := n.Kafka(kgo.TransactionalID("x"))
	for i, value := range [][]byte{bad, good} {
		begun := p.BeginTransaction()
		_, err := send(p, value)
		if ended := p.EndTransaction(t.Context(), err == nil); begun != nil || ended != nil || !errors.Is(err, []error{kerr.InvalidRecord, nil}[i]) {
			t.Errorf("transaction %d: %v, %v, %v", i, begun, err, ended)
		}
	}
}

func TestSchemaValidationAcknowledgesAStoredRetry(t *testing.T) {
	t.Parallel()
	nodes := kafkatest.StartCluster(t, withSchemaRegistry, func(c *config.Config) {
		c.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", 32)}
	})
	withTopic(nodes[0], 1)
	send := func(n *kafkatest.Node, sequence int32, value []byte) (got kmsg.ProduceResponseTopicPartition) {
		c := n.Dial()
		holdsWithin(30*time.Second, func() bool { // The caller reports any other response.
			got = producedIn(c.Ask(produceOf(0, producedBy(7, 0, sequence, []kmsg.Record{{Value: value}}))))
			return !kerr.IsRetriable(kerr.ErrorForCode(got.ErrorCode))
		})
		return got
	}
	send(nodes[0], 0, []byte("text"))
	good, _ := registerOrder(t, nodes[0], "t-value", "Order")
	for i, n := range nodes {
		if err := n.Client().UpdateTopic(t.Context(), kafkaStream, topicT, "t", client.TopicOption(galgo.OptionValueSchemaValidation, galgo.StringValue("id"))); err != nil {
			t.Fatal(err)
		}
		n.Dial().Ask(&kmsg.DescribeConfigsRequest{}) // It waits for fresh metadata.
		if got := send(n, 0, []byte("text")); got.ErrorCode != 0 || got.BaseOffset != 0 {
			t.Errorf("node %d answers the retry with %+v", i, got)
		}
		wantInvalidRecord(t, send(n, int32(i+1), []byte("text")), 0, "schema id")
		if got := send(n, int32(i+1), good); got.BaseOffset != int64(i+1) {
			t.Errorf("node %d answers the next batch with %+v", i, got)
		}
	}
}

func TestSchemaValidationFollowsTheStrategy(t *testing.T) {
	t.Parallel()
	for setting, want := range map[string]string{
		"redpanda.value.subject.name.strategy=RecordNameStrategy":                                              "shop.B",
		"confluent.value.subject.name.strategy=io.confluent.kafka.serializers.subject.TopicRecordNameStrategy": "t-shop.C",
	} {
		n := withTopic(kafkatest.Start(t, withSchemaRegistry), 1, "value.schema.validation=id", setting)
		for subject, name := range map[string]string{"t-value": "shop.A", "shop.B": "shop.B", "t-shop.C": "shop.C"} {
			good, _ := registerOrder(t, n, subject, name)
			if got := producedIn(n.Dial().Ask(produceOf(0, batchOf(kmsg.Record{Value: good})))); (got.ErrorCode == 0) != (subject == want) {
				t.Errorf("%s: a schema of %s gets the code %d", setting, subject, got.ErrorCode)
			}
		}
	}
}

func TestSchemaValidationHoldsInOtherProtocols(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t, withSchemaRegistry), 2, "value.schema.validation=full")
	good, bad := registerOrder(t, n, "t-value", "Order")
	ctx, c := t.Context(), n.Client()
	want := func(err error, record string) {
		t.Helper()
		if code, _ := galgo.CodeOf(err); code != galgo.CodeSchemaMismatch || !strings.Contains(err.Error(), record) || !strings.Contains(err.Error(), "paid") {
			t.Errorf("got %v, want a mismatch that names %s and its field", err, record)
		}
	}
	_, err := c.SendMessages(ctx, kafkaStream, topicT, galgo.Balanced(), []galgo.Message{{Payload: good}, {Payload: bad}})
	want(err, "record 1 of the batch")

	n.Topic("in", 1)
	w := client.NewWriter(c, client.WriterConfig{Topic: "t", Compression: compress.Zstd})
	want(w.Write(ctx, galgo.Record{Value: good}, galgo.Record{Value: bad}), "records[1]")
	ignore := func(client.Stored, error) {}
	want(errors.Join(w.Send(ctx, galgo.Record{Topic: "in"}, ignore), w.Send(ctx, galgo.Record{Value: bad}, ignore), w.Close(ctx)), "record 2 of those sent")
	want(c.Transform(ctx, client.TransformConfig{Topic: "in", To: "t", Group: "g"}, func(context.Context, *galgo.Record) ([]galgo.Record, error) {
		return []galgo.Record{{Value: bad}}, nil
	}), "record 0")

	text := base64.StdEncoding.EncodeToString
	n.Do("POST /streams/kafka/topics/t/messages", fmt.Sprintf(`{"messages":[{"payload":%q},{"payload":%q}]}`, text(good), text(bad))).Want(400, "message 2 ", "paid")
	const v1, both = "POST /v1/streams/kafka/topics/t/messages", `{"messages":[{"partition":0,"base64":%q},{"partition":1,"base64":%q}]}`
	n.Do(v1, fmt.Sprintf(both, text(good), text(bad))).Want(400, "message 2 of the request", "paid")
	n.Do(v1, fmt.Sprintf(both, text(good), text(good))).Want(200, `"partition":0,"offset":0`, `"partition":1,"offset":0`)
}
