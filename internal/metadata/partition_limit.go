package metadata

import (
	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// LimitPartitions is the name of the limit on the partitions of all topics together. It depends on the
// memory of the nodes, so the primary checks it before an operation enters the log, and Apply does not.
const LimitPartitions = "partitions"

// AdmitPartitions checks an admitted operation against the limit on all partitions (LimitPartitions) and the one that follows
// from it (LimitQueuePartitions), and returns false if the operation would exceed either. For a bundle it rejects only the parts
// that would, and returns the new body.
func (v *View) AdmitPartitions(op schema.Operation, body []byte, limit int) (_ []byte, ok bool) {
	free, admittedForQueues := limit-cow.Len(v.s.catalog.partitions), 0
	admit := func(op schema.Operation, body []byte) bool {
		added, forQueues := v.addedPartitions(op, body), v.addedQueuePartitions(op, body)
		if forQueues > 0 {
			used, _ := v.QueuePartitions(schema.Actor{})
			if used+admittedForQueues+forQueues > QueuePartitionsMax(limit) {
				return false
			}
		}
		if added > max(free, 0) {
			return false
		}
		free, admittedForQueues = free-added, admittedForQueues+forQueues
		return true
	}
	if op != schema.OperationBundle {
		return body, admit(op, body)
	}
	if free >= schema.BundleMax*PartitionsPerRequestMax && v.Queues().Len() == 0 {
		return body, true
	}
	parts, _ := decodeLoggedBundle(body)
	for i, p := range parts {
		if !admit(p.Operation, p.Body) {
			parts[i].Code, parts[i].Body = galgo.CodeTooManyPartitions, nil
		}
	}
	return parts.encode(), true
}

// addedPartitions returns the number of partitions that an operation adds. It is 0 for a body that
// does not decode, such as that of a rejected part of a bundle.
func (v *View) addedPartitions(op schema.Operation, body []byte) int {
	switch op {
	case schema.OperationCreateTopicWithAssignments, schema.OperationCreateConfiguredTopic:
		if req, err := decodeNewTopic(body); err == nil {
			// Applications create their topics at each start and expect "already exists", so
			// existing partitions are not counted. If an earlier op deletes the topic, that op
			// frees as many partitions as were not counted.
			if t, code := v.s.catalog.topic(req.Stream, galgo.NamedID(req.Name)); code == galgo.CodeOK {
				return max(0, int(req.Partitions)-int(t.Partitions))
			}
			return int(req.Partitions)
		}
	case schema.OperationCreatePartitionsWithAssignments:
		if req, err := schema.DecodePartitionsRequest(body); err == nil {
			return int(req.Count)
		}
	case schema.OperationRestore:
		if o, err := DecodeRestoreOp(body); err == nil && o.Index == v.s.restore.last.Batches { // A retry adds none.
			return o.Batch.partitions()
		}
	case schema.OperationMirror:
		return v.s.newMirroredPartitions(body).Count
	case schema.OperationAlterTopic:
		if req, err := DecodeTopicAlteration(body); err == nil {
			return int(req.Added)
		}
	}
	return 0
}
