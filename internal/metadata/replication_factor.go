package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// AdmitReplication returns false if an admitted operation creates a topic that asks for more copies than the cluster has
// nodes. Every node stores every partition, so any lower factor is met. For a bundle it rejects only those parts, and
// returns the new body. The state does not know the nodes, so the primary checks this, and Apply does not.
func AdmitReplication(op schema.Operation, body []byte, nodes int) (_ []byte, ok bool) {
	if op != schema.OperationBundle {
		return body, replicationFactor(op, body) <= nodes
	}
	parts, _ := decodeLoggedBundle(body) // Admit has encoded it.
	for i, p := range parts {
		if replicationFactor(p.Operation, p.Body) > nodes {
			parts[i].Code, parts[i].Body = galgo.CodeInvalidReplicationFactor, nil
		}
	}
	return parts.encode(), true
}

// replicationFactor is 0 for an operation that asks for none, such as a rejected part of a bundle.
func replicationFactor(op schema.Operation, body []byte) int {
	if op != schema.OperationCreateTopicWithAssignments {
		return 0
	}
	req, _ := decodeNewTopic(body)
	return int(req.Options.ReplicationFactor)
}
