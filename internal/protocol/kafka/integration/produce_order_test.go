package integration

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
)

// The requests are those of Java's producer. If its third batch were stored before its second, it would retry the second
// until that expires.
func TestProducerKeepsItsOrderAfterARefusedFirstBatch(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t, withSchemaRegistry, func(c *config.Config) { c.MessageBus.MaxMessageSize = 1 << 20 })
	withTopic(n, 4, "cleanup.policy=compact", "value.schema.validation=full", "max.message.bytes=10000")
	valid, invalid := registerOrder(t, n, "t-value", "Order")
	key := []byte("k")
	good := kmsg.Record{Key: key, Value: valid}
	for partition, tt := range []struct {
		name    string
		bad     kmsg.Record
		refusal error
	}{
		{"no key", kmsg.Record{Value: valid}, kerr.InvalidRecord},
		{"schema mismatch", kmsg.Record{Key: key, Value: invalid}, kerr.InvalidRecord},
		{"large batch", kmsg.Record{Key: key, Value: make([]byte, 20_000)}, kerr.MessageTooLarge},
		{"large request", kmsg.Record{Key: key, Value: make([]byte, 2<<20)}, kerr.MessageTooLarge},
	} {
		c := n.Dial()
		for _, step := range []struct {
			name     string
			epoch    int16
			sequence int32
			record   kmsg.Record
			err      error
			offset   int64
		}{
			{"the first batch", 0, 0, tt.bad, tt.refusal, -1},
			{"the second batch", 0, 1, good, kerr.RequestTimedOut, -1},
			{"the third batch, in a new epoch", 1, 1, good, kerr.RequestTimedOut, -1},
			{"the renumbered second batch", 1, 0, good, nil, 0},
			{"the retry of the third batch", 1, 1, good, nil, 1},
		} {
			got := producedIn(c.Ask(produceOf(int32(partition), producedBy(7, step.epoch, step.sequence, []kmsg.Record{step.record}))))
			if err := kerr.ErrorForCode(got.ErrorCode); err != step.err || got.BaseOffset != step.offset {
				t.Errorf("%s: %s gets offset %d and %v, want %d and %v", tt.name, step.name, got.BaseOffset, err, step.offset, step.err)
				break
			}
		}
	}
}
