package kafka

import (
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
)

func deleteRecords(r *request, q *kmsg.DeleteRecordsRequest) kmsg.Response {
	type deletion struct {
		topic  string
		below  int64
		result *kmsg.DeleteRecordsResponseTopicPartition
	}
	response := kmsg.NewPtrDeleteRecordsResponse()
	var all []deletion
	for _, t := range q.Topics {
		results := make([]kmsg.DeleteRecordsResponseTopicPartition, len(t.Partitions))
		for i, p := range t.Partitions {
			results[i].Partition, all = p.Partition, append(all, deletion{t.Topic, p.Offset, &results[i]})
		}
		response.Topics = append(response.Topics, kmsg.DeleteRecordsResponseTopic{Topic: t.Topic, Partitions: results})
	}
	permitted := together(r, all, func(r *request, d deletion) bool {
		d.result.LowWatermark, d.result.ErrorCode = r.deleteBelow(partitionName{topic: d.topic, index: d.result.Partition}, d.below)
		if d.result.ErrorCode == 0 {
			r.conn.Begin() // Each partition gets its own timeout.
		}
		return d.result.ErrorCode != kerr.TopicAuthorizationFailed.Code
	})
	if slices.Contains(permitted, true) { // Refusals are collected, so that they cost few ops.
		r.server.broker.AuditLog().Sync()
	}
	return response
}

func (r *request) deleteBelow(n partitionName, below int64) (first int64, errorCode int16) {
	e, errorCode := r.topic(n.topic, n.id)
	if errorCode == kerr.TopicAuthorizationFailed.Code {
		r.audit(galgo.CodeUnauthorized, n.topic, slog.Int("partition", int(n.index)), slog.Int64("offset", below))
	}
	if errorCode != 0 {
		return -1, errorCode
	}
	first, err := r.editor().Trim(e, n.index, below, r.refresh)
	switch code, _ := galgo.CodeOf(err); code {
	case galgo.CodeTopicMirrored, galgo.CodeTopicProtected, galgo.CodeFeatureUnavailable, galgo.CodeInvalidCommand: // The response has no message.
		r.conn.Warn("a Kafka client cannot delete records", slog.String("reason", detailOf(err)))
		return first, r.refusal(err).code
	default:
		return first, r.code(code)
	}
}
