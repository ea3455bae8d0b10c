package integration

import (
	"net/http"
	"testing"

	"galgo/internal/protocol/kafka/kafkatest"
)

func TestProtectionCoversTheRulesOfCompaction(t *testing.T) {
	t.Parallel()
	c := crewAt(t, kafkatest.Start(t))
	c.Topic("t", 1, "cleanup.policy=compact", "min.compaction.lag.ms=2592000000")
	c.Topic("other", 1, "cleanup.policy=compact")
	c.Do("POST /v1/topics/t/options", `{"options":{"protected":"true"}}`).Want(http.StatusNoContent)
	for _, edit := range []string{"!min.compaction.lag.ms", "min.compaction.lag.ms=1", "delete.retention.ms=0", "segment.ms=1"} {
		c.answers(editOf(ofTopic, "t", edit), "POLICY_VIOLATION")
	}
	c.succeeds(editOf(ofBroker, "", "log.cleaner.delete.retention.ms=0"))
	c.answers(describeOf(ofTopic, "t", "delete.retention.ms"), "=86400000 ")
	c.answers(describeOf(ofTopic, "other", "delete.retention.ms"), "=0 ")
}
