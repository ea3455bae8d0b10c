package kafka

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

func deleteRecords(r *request, q *kmsg.DeleteRecordsRequest) kmsg.Response {
	response, permitted := kmsg.NewPtrDeleteRecordsResponse(), false
	for _, t := range q.Topics {
		topic := kmsg.DeleteRecordsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			first, code := r.deleteBelow(partitionName{topic: t.Topic, index: p.Partition}, p.Offset)
			permitted = permitted || code != kerr.TopicAuthorizationFailed.Code
			topic.Partitions = append(topic.Partitions, kmsg.DeleteRecordsResponseTopicPartition{Partition: p.Partition, LowWatermark: first, ErrorCode: code})
		}
		response.Topics = append(response.Topics, topic)
	}
	if permitted { // Refusals are collected, so that they cost few ops.
		r.server.broker.AuditLog().Sync()
	}
	return response
}

func (r *request) deleteBelow(n partitionName, below int64) (first int64, errorCode int16) {
	l, errorCode := r.openLog(n, metadata.RuleDeleteTopic)
	audit := func(code galgo.Code) {
		r.audit(code, n.topic, slog.Int("partition", int(n.index)), slog.Int64("offset", below))
	}
	if errorCode == kerr.TopicAuthorizationFailed.Code {
		audit(galgo.CodeUnauthorized)
	}
	if errorCode != 0 {
		return -1, errorCode
	}
	if code := checkNotMirrored(r, l.Group()); code != galgo.CodeOK {
		audit(code)
		return -1, r.code(code)
	}
	if code := checkNotProtected(r, l.Group()); code != galgo.CodeOK {
		audit(code)
		return -1, r.code(code)
	}
	if l.topic.Options.Configs.KeepsAll() {
		audit(galgo.CodeInvalidCommand)
		return -1, kerr.PolicyViolation.Code
	}
	// As a uint64, -1 means all records, and other negative offsets lie beyond the end.
	code := r.conn.Fetcher().DeleteRecords(r.ctx, &l.Log, uint64(below))
	audit(code)
	if code == galgo.CodeFeatureUnavailable { // the response has no error message, so the log explains it
		r.conn.Warn("DeleteRecords is refused while nodes run an earlier release: upgrade them", slog.Any("nodes", r.conn.Cluster().Lacking(schema.Coordination.Level)))
		r.outcome = code
		return -1, kerr.PolicyViolation.Code
	}
	if code != galgo.CodeOK {
		return -1, r.code(code)
	}
	span, errorCode := r.span(&l)
	if errorCode == kerr.NotLeaderForPartition.Code { // That would say that nothing is deleted.
		return -1, kerr.RequestTimedOut.Code
	}
	return int64(span.First), errorCode
}
