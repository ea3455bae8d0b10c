package cli

import (
	"regexp"
	"strings"
	"testing"

	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/testutil/testenv"
)

func TestATopicShowsOnlyWhatHasAnEffect(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	n.Topic("flat", 1, "min.cleanable.dirty.ratio=0.1", "index.interval.bytes=8192")
	n.Topic("table", 1, "cleanup.policy=compact", "retention.ms=1000")
	n.Topic("packed", 1, "compression.type=uncompressed")
	environ := []string{"GALGO_ADDRESS=" + n.Node.Node.Addr().String(), "GALGO_HOME=" + t.TempDir()}
	must(t, environ, "topic update kafka packed packed gzip")
	wantOutput(t, environ, "topic get packed", "compression.type gzip")
	for topic, hidden := range map[string]string{"packed": "compression_algorithm|uncompressed", "flat": "dirty|index", "table": `retention\.ms +1 second`} {
		shown := must(t, environ, "topic get "+topic).stdout
		if regexp.MustCompile(hidden).MatchString(shown) {
			t.Errorf("topic %s shows %s:\n%s", topic, hidden, shown)
		}
	}
}

func TestOnePollThatHoldsSegmentsIsNamed(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "topic create orders small 1 --set segment_size=1MiB")
	for range 5 {
		must(t, environ, "message send orders small -p 0 "+string(testenv.Noise(600<<10)))
	}
	must(t, environ, "message poll orders small 0 --next --auto-commit -m 1")
	r := must(t, environ, "segment delete orders small 0 5 --yes")
	if !strings.Contains(r.stderr, "Deleted 0 segments") || !strings.Contains(r.stderr, "next offset of consumer 1 is 1") {
		t.Errorf("the consumer that holds the segments is not named: %s", r.stderr)
	}
}
