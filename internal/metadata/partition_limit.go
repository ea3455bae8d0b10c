package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// LimitPartitions is the name of the limit on the partitions of all topics together. It depends on the
// memory of the nodes, so the primary checks it before an operation enters the log, and Apply does not.
const LimitPartitions = "partitions"

// AdmitPartitions checks an operation that Admit has passed against that limit. It returns false if the
// operation would exceed it. Of a bundle it refuses the parts that would, and returns the new body.
func (v *View) AdmitPartitions(op schema.Operation, body []byte, limit int) (_ []byte, ok bool) {
	free := limit - v.s.catalog.partitions.len()
	if op != schema.OperationBundle {
		return body, v.addedPartitions(op, body) <= max(free, 0)
	}
	if free >= schema.BundleMax*PartitionsPerRequestMax {
		return body, true
	}
	parts, _ := decodeLoggedBundle(body)
	for i, p := range parts {
		if added := v.addedPartitions(p.Operation, p.Body); added <= max(free, 0) {
			free -= added
		} else {
			parts[i].Code, parts[i].Body = galgo.CodeTooManyPartitions, nil
		}
	}
	return parts.encode(), true
}

// addedPartitions is 0 for a body that does not decode, which a refused part of a bundle has.
func (v *View) addedPartitions(op schema.Operation, body []byte) int {
	switch op {
	case schema.OperationCreateTopicWithAssignments, schema.OperationCreateConfiguredTopic:
		if req, err := decodeNewTopic(body); err == nil {
			// Programs create their topics at each start, and expect to hear that they exist. An earlier op may
			// delete the topic, which frees the partitions that it has.
			if t, code := v.s.catalog.topic(req.Stream, galgo.NamedID(req.Name)); code == galgo.CodeOK {
				return max(0, int(req.Partitions)-int(t.Partitions))
			}
			return int(req.Partitions)
		}
	case schema.OperationCreatePartitionsWithAssignments:
		if req, err := schema.DecodePartitionsRequest(body); err == nil {
			return int(req.Count)
		}
	case schema.OperationAlterTopic:
		if req, err := decodeTopicAlteration(body); err == nil {
			return int(req.Added)
		}
	}
	return 0
}
