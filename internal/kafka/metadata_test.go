package kafka_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"galgo/internal/kafka/kafkatest"
)

func TestMetadataNamesEveryNode(t *testing.T) {
	m, err := kadm.NewClient(kafkatest.StartCluster(t)[1].Kafka()).Metadata(t.Context())
	if err != nil || len(m.Brokers) != 3 {
		t.Fatalf("%+v, %v", m, err)
	}
}
