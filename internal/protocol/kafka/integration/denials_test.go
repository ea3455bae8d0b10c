package integration

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo/internal/protocol/kafka/kafkatest"
)

func TestRefusalsNameTheMissingPermission(t *testing.T) {
	t.Parallel()
	n, ctx := kafkatest.Start(t), t.Context()
	id := n.Topic("shop.a", 1)
	n.Do("POST /v1/users", `{"name":"app","password":"secret","grants":[{"stream":"shop","topic":"a","rights":["poll_messages"]}]}`).Want(201)
	c := n.Kafka(kgo.SASL(plain.Auth{User: "app", Pass: "secret"}.AsMechanism()))
	admin := kadm.NewClient(c)
	want := func(message, text string) {
		t.Helper()
		if !strings.Contains(message, text) {
			t.Errorf("the refusal is %q, want %q in it", message, text)
		}
	}
	created, _ := admin.CreateTopic(ctx, 1, -1, nil, "shop.b")
	want(created.ErrMessage, `"shop.b": the user lacks the permission manage_topics`)
	deleted, _ := admin.DeleteTopic(ctx, "shop.a")
	want(deleted.ErrMessage, `"shop.a": the user lacks the permission manage_topic (or the role admin);`)
	grown, _ := admin.CreatePartitions(ctx, 1, "shop.a")
	want(grown["shop.a"].ErrMessage, `"shop.a": the user lacks the permission manage_topic (or the role admin);`)

	describe := kmsg.NewPtrDescribeConfigsRequest()
	describe.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "shop.a"}}
	configs, err := describe.RequestWith(ctx, c)
	if err != nil || configs.Resources[0].ErrorMessage == nil {
		t.Fatalf("the configs are %+v: %v", configs, err)
	}
	want(*configs.Resources[0].ErrorMessage, `"shop.a": the user lacks the permission read_topic`)

	send := kmsg.NewPtrProduceRequest()
	send.Topics = []kmsg.ProduceRequestTopic{{Topic: "shop.a", TopicID: id, Partitions: make([]kmsg.ProduceRequestTopicPartition, 1)}}
	sent, err := send.RequestWith(ctx, c)
	if err != nil || sent.Topics[0].Partitions[0].ErrorMessage == nil {
		t.Fatalf("the response to a send is %+v: %v", sent, err)
	}
	want(*sent.Topics[0].Partitions[0].ErrorMessage, "lacks the permission send_messages")

	n.Do("POST /v1/acls", `{"acls":[{"principal":"User:app","resource":"topic","name":"shop.a","operation":"All","deny":true}]}`).Want(200)
	deleted, _ = admin.DeleteTopic(ctx, "shop.a")
	want(deleted.ErrMessage, "the ACL Deny All on topic")
	if sent, err = send.RequestWith(ctx, c); err != nil {
		t.Fatal(err)
	}
	want(*sent.Topics[0].Partitions[0].ErrorMessage, "an ACL denies")
	n.SignIn("app", "secret").Do("GET /v1/streams/shop/topics/a/messages", "").Want(403, "the ACL Deny All on topic")
}
