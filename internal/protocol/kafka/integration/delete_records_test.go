package integration

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/storage/disk/memdisk"
)

func TestTheAuditRecordOfAPartlyRefusedDeletionSurvivesACrash(t *testing.T) {
	t.Parallel()
	d := memdisk.New(memdisk.Options{})
	n, q := kafkatest.StartOn(t, d), kmsg.NewPtrDeleteRecordsRequest()
	for _, name := range []string{"shop.own", "shop.other"} {
		n.Topic(name, 1)
		q.Topics = append(q.Topics, kmsg.DeleteRecordsRequestTopic{Topic: name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 1}}})
	}
	if err := n.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: "shop.own"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	n.Do("POST /v1/users", `{"name":"app","password":"secret","grants":[{"stream":"shop","topic":"own","rights":["manage_topic"]}]}`).Want(201)
	c := n.Kafka(kgo.SASL(plain.Auth{User: "app", Pass: "secret"}.AsMechanism()))
	r, err := q.RequestWith(t.Context(), c.SeedBrokers()[0]) // The client would leave out the topic that it may not see.
	if err != nil || r.Topics[0].Partitions[0].ErrorCode != 0 || r.Topics[1].Partitions[0].ErrorCode != kerr.TopicAuthorizationFailed.Code {
		t.Fatalf("the response is %+v: %v", r, err)
	}
	kafkatest.StartOn(t, d.Durable()).Do("GET /v1/audit?user=app", "").Want(200, "DeleteRecords", "shop.own")
}
