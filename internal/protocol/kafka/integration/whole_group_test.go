package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/internal/protocol/kafka/kafkatest"
)

func TestAGroupOfTwoTopicsIsOneGroup(t *testing.T) {
	t.Parallel()
	const whole = "/v1/consumer-groups/workers"
	n := kafkatest.Start(t)
	n.Topic("a", 1)
	n.Topic("b", 1)
	if err := n.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: "a"}, &kgo.Record{Topic: "b"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	member := n.Kafka(kgo.ClientID("billing-1"), kgo.ConsumerGroup("workers"), kgo.ConsumeTopics("a", "b"), kgo.DisableAutoCommit())
	for read := 0; read < 2; {
		read += member.PollFetches(t.Context()).NumRecords()
	}
	if err := member.CommitUncommittedOffsets(t.Context()); err != nil {
		t.Fatal(err)
	}
	n.Do("GET "+whole, "").Want(200, `"protocol":"kafka","state":"stable","member_count":1,"lag":0`, `"client_id":"billing-1","address":"127.0.0.1:`,
		`"assignments":[{"topic":"a","partitions":[0]},{"topic":"b","partitions":[0]}]`)
	conns, _, err := n.Client().Admin().Connections(t.Context(), false)
	var listed []string
	for _, c := range conns {
		listed = append(listed, fmt.Sprint(c.Protocol, " ", c.Name, " ", c.User, " ", c.Groups))
	}
	if all := strings.Join(listed, "; "); !strings.Contains(all, "kafka billing-1 iggy [workers]") {
		t.Errorf("the connections are %s: %v", all, err)
	}
	n.Do("POST "+whole+"/seek", `{"to":"start"}`).Want(409)
	member.Close()
	n.Do("POST "+whole+"/seek", `{"to":"start"}`).Want(200)
	n.Do("GET /v1/consumer-groups", "").Want(200, `"state":"empty","member_count":0,"lag":2,`)
}
