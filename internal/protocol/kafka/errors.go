package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"galgo"
)

// code is Kafka's code for the broker's, about a topic or a partition. The request counts as refused with it.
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
	galgo.CodeStreamIDNotFound:       kerr.UnknownTopicOrPartition,
	galgo.CodeTopicIDNotFound:        kerr.UnknownTopicOrPartition,
	galgo.CodePartitionNotFound:      kerr.UnknownTopicOrPartition,
	galgo.CodeResourceNotFound:       kerr.UnknownTopicOrPartition,
	galgo.CodeCannotReadMessage:      kerr.KafkaStorageError,
	galgo.CodeUnauthorized:           kerr.TopicAuthorizationFailed,
	galgo.CodeUnauthenticated:        kerr.TopicAuthorizationFailed,
	galgo.CodeTransientNotAccepted:   kerr.NotLeaderForPartition,
	galgo.CodeTransientNotCommitted:  kerr.RequestTimedOut,
	galgo.CodeInvalidOffset:          kerr.OffsetOutOfRange,
	galgo.CodeTopicNameAlreadyExists: kerr.TopicAlreadyExists,
	galgo.CodeInvalidOptionValue:     kerr.InvalidConfig,
	galgo.CodeInvalidTopicSize:       kerr.InvalidConfig,
}
