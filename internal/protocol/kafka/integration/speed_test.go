package integration

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/internal/protocol/kafka/kafkatest"
)

// BenchmarkProduce is for profiles. The K rows of bench measure.
func BenchmarkProduce(b *testing.B) {
	c := withTopic(kafkatest.Start(b), 1).Kafka(kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	value, all := make([]byte, 1024), kgo.AbortingFirstErrPromise(c)
	b.SetBytes(int64(len(value)))
	for b.Loop() {
		c.Produce(b.Context(), kgo.SliceRecord(value), all.Promise())
	}
	if err := all.Err(); err != nil {
		b.Fatal(err)
	}
}
