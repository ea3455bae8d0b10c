package node

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/backup"
	"galgo/internal/broker/topics"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/gaps"
	"galgo/internal/sys/clock"
)

// The topic shop.copy gets the configs of shop.orders, as a mirror reads them.
func TestMirroredTopicInEachProtocol(t *testing.T) {
	t.Parallel()
	cfg, ctx := runConfig(), t.Context()
	cfg.Kafka.AnonymousUser = "iggy"
	p := begin(t, cfg, empty())
	p.serves(t)
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	says := func(got any, want string) {
		t.Helper()
		if !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("got %v, want %q", got, want)
		}
	}
	e, bound := p.node.engine, p.node.Bound()
	c, err := client.Dial(ctx, bound.TCP, client.WithPassword("iggy", "iggy"))
	must(c, err)
	defer c.Close()
	k, err := kgo.NewClient(kgo.SeedBrokers(bound.Kafka))
	must(k, err)
	defer k.Close()
	ask := func(q kmsg.Request) kmsg.Response {
		a, err := k.SeedBrokers()[0].Request(ctx, q)
		must(a, err)
		return a
	}
	web := func(method, path, body string) string {
		q, _ := http.NewRequest(method, "http://"+bound.HTTP+path, strings.NewReader(body))
		q.SetBasicAuth("iggy", "iggy")
		q.Header.Set("Content-Type", "application/json")
		a, err := http.DefaultClient.Do(q)
		must(a, err)
		defer a.Body.Close()
		text, _ := io.ReadAll(a.Body)
		return a.Status + string(text)
	}
	web("POST", "/v1/streams", `{"name":"shop"}`)
	stream, topic := galgo.NamedID("shop"), galgo.NamedID("copy")
	must(c.CreateTopic(ctx, stream, client.TopicSpec{Name: "orders", Partitions: 1, Options: []galgo.Header{client.TopicOption(galgo.OptionMessageExpiry, galgo.Uint64Value(5e6))}}))

	source := metadata.SourceTopic{Name: "shop.copy", Firsts: []uint64{0}, Configs: map[string]string{"x": "y"}, Set: []string{"x"}}
	describe := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "shop.orders"}}}
	describe.UnknownTags.Set(gaps.Tag, nil)
	for _, config := range ask(describe).(*kmsg.DescribeConfigsResponse).Resources[0].Configs {
		source.Configs[config.Name] = *config.Value
	}
	must(nil, backup.Propose(ctx, clock.System{}, e, schema.OperationMirror, mirrors.Op{Change: mirrors.Create{Name: "old", Settings: `{"paused":true}`}}.Append(nil)))
	var m *mirrors.Mirror
	eventuallyNil(t, func() error {
		if m, _ = e.View().Mirrors().Named("old"); m == nil {
			return io.EOF
		}
		return nil
	})
	put, omitted, err := e.View().PlanMirroredTopic(m.ID, source, metadata.Defaults{CheckConfig: topics.CheckConfig})
	must(put, err)
	says(omitted, "[x=y: Unknown topic config name: x]")
	o := put.(mirrors.PutTopic).To
	says([]any{o.Limits(1, true).Age, o.KeyHash, o.Configs.Get(schema.ConfigKeepUnread)}, "[5000000 iggy true]")
	must(nil, backup.Propose(ctx, clock.System{}, e, schema.OperationMirror, mirrors.Op{Mirror: m.ID, Change: put}.Append(nil)))

	const advice = "galgo mirror promote old"
	says(web("GET", "/v1/streams/shop/topics/copy", ""), `"mirror":"old"`)
	refused := web("POST", "/v1/streams/shop/topics/copy/messages", `{"messages":[{"text":"x"}]}`)
	says(refused, "409")
	says(refused, advice)
	says(web("DELETE", "/streams/0/purge", ""), advice)

	d, _ := c.Topic(ctx, stream, topic)
	says(d.Mirror, "old")
	_, err = c.SendMessages(ctx, stream, topic, galgo.Balanced(), []galgo.Message{{Payload: []byte("x")}})
	says(err, "galgo mirror promote")

	says(k.ProduceSync(ctx, &kgo.Record{Topic: "shop.copy"}).FirstErr(), kerr.PolicyViolation.Message)
	id := ask(&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &source.Name}}}).(*kmsg.MetadataResponse).Topics[0].TopicID
	produced := ask(&kmsg.ProduceRequest{Acks: -1, Topics: []kmsg.ProduceRequestTopic{{Topic: "shop.copy", TopicID: id, Partitions: make([]kmsg.ProduceRequestTopicPartition, 1)}}})
	says(*produced.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorMessage, advice)
	first := []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -2}}
	listed := ask(&kmsg.ListOffsetsRequest{ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "shop.copy", Partitions: first}}})
	must(nil, kerr.ErrorForCode(listed.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].ErrorCode))
	grown := ask(&kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "shop.copy", Count: 2}}})
	says(*grown.(*kmsg.CreatePartitionsResponse).Topics[0].ErrorMessage, advice)
	deleted := ask(&kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "shop.copy", Partitions: make([]kmsg.DeleteRecordsRequestTopicPartition, 1)}}})
	says(kerr.ErrorForCode(deleted.(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0].ErrorCode), kerr.PolicyViolation.Message)
}
