package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"galgo"
)

// code converts a broker code about a topic or partition to Kafka's, and records it as the
// request's outcome for metrics.
func (r *request) code(code galgo.Code) int16 {
	if code == galgo.CodeOK {
		return 0
	}
	r.outcome = code
	if e, ok := kafkaErrors[code]; ok {
		return e.Code
	}
	return kerr.UnknownServerError.Code
}

var kafkaErrors = map[galgo.Code]*kerr.Error{
	galgo.CodeStreamIDNotFound:         kerr.UnknownTopicOrPartition,
	galgo.CodeTopicIDNotFound:          kerr.UnknownTopicOrPartition,
	galgo.CodePartitionNotFound:        kerr.UnknownTopicOrPartition,
	galgo.CodeResourceNotFound:         kerr.UnknownTopicOrPartition,
	galgo.CodeCannotReadMessage:        kerr.KafkaStorageError,
	galgo.CodeUnauthorized:             kerr.TopicAuthorizationFailed,
	galgo.CodeUnauthenticated:          kerr.TopicAuthorizationFailed,
	galgo.CodeTransientNotAccepted:     kerr.NotLeaderForPartition,
	galgo.CodeTransientNotCommitted:    kerr.RequestTimedOut,
	galgo.CodeSchemaMismatch:           kerr.InvalidRecord,
	galgo.CodeKeyMisplaced:             kerr.InvalidRecord,
	galgo.CodeJobsUnfinished:           kerr.PolicyViolation,
	galgo.CodeTopicMirrored:            kerr.PolicyViolation,
	galgo.CodeTopicProtected:           kerr.PolicyViolation,
	galgo.CodeInvalidOffset:            kerr.OffsetOutOfRange,
	galgo.CodeTopicNameAlreadyExists:   kerr.TopicAlreadyExists,
	galgo.CodeInvalidOptionValue:       kerr.InvalidConfig,
	galgo.CodeInvalidReplicationFactor: kerr.InvalidReplicationFactor,
	galgo.CodeInvalidTopicSize:         kerr.InvalidConfig,
}
