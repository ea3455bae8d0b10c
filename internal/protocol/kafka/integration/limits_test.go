package integration

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
)

func TestPartitionsOfAllTopicsAreLimited(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t, func(c *config.Config) { c.Metadata.PartitionsMax = 10 })
	admin, own, stream := kadm.NewClient(n.Kafka()), n.Client(), galgo.NamedID("kafka")
	n.Topic("first", 8)
	n.Do("GET /v1/overview", "").Want(200, "partitions")
	made, err := admin.CreateTopic(t.Context(), 3, 1, nil, "second")
	if !errors.Is(err, kerr.PolicyViolation) || !strings.Contains(made.ErrMessage, "metadata.partitions_max") {
		t.Errorf("%v: %s", err, made.ErrMessage)
	}
	n.Topic("second", 2)
	if grown, _ := admin.CreatePartitions(t.Context(), 1, "first"); !errors.Is(grown.Error(), kerr.PolicyViolation) {
		t.Errorf("one partition more: %v", grown.Error())
	}
	n.Do("POST /v1/streams/kafka/topics", `{"name":"first","partition_count":8}`).Want(409)
	n.Do("POST /v1/streams/kafka/topics", `{"name":"third","partition_count":1}`).Want(400, "metadata.partitions_max")
	n.Do("GET /metrics", "").Want(200, `galgo_limit_used{limit="partitions"} 10`, `galgo_limit_refusals_total{limit="partitions"} 3`, `galgo_limit_max{limit="topics_per_stream"} 131072`)

	// The client bundles these. Only the parts that add partitions are refused.
	var all sync.WaitGroup
	for i := range 64 {
		all.Go(func() {
			_, err := own.CreateTopic(t.Context(), stream, client.TopicSpec{Name: fmt.Sprint("t", i), Partitions: 1})
			if code, _ := galgo.CodeOf(err); code != galgo.CodeTooManyPartitions {
				t.Errorf("topic %d: %v", i, err)
			}
			if _, err := own.CreateStream(t.Context(), fmt.Sprint("s", i)); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if _, err := admin.DeleteTopic(t.Context(), "first"); err != nil {
		t.Fatal(err)
	}
	n.Topic("third", 8)
}
