package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// WithoutKeepingUnread returns the body of an admitted operation for a primary whose settings say that no topic keeps unread
// messages unless it asks for that. The body carries the decision, because Apply must not depend on a node's settings.
func WithoutKeepingUnread(op schema.Operation, body []byte) []byte {
	switch op {
	case schema.OperationRaiseLevel:
		raise, _ := DecodeRaiseLevel(body) // The admission has decoded or encoded all these bodies.
		raise.DeletesUnread = true
		return raise.Encode()
	case schema.OperationCreateTopicWithAssignments:
		req, _ := decodeNewTopic(body)
		req.Options = req.Options.WithoutKeepingUnread()
		return req.encode()
	case schema.OperationBundle:
		parts, _ := decodeLoggedBundle(body)
		for i, p := range parts {
			if p.Code == galgo.CodeOK {
				parts[i].Body = WithoutKeepingUnread(p.Operation, p.Body)
			}
		}
		return parts.encode()
	}
	return body
}
