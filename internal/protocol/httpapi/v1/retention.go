package v1

import (
	"fmt"

	"galgo/internal/broker"
	"galgo/internal/metadata"
)

// heldTopicsShown bounds the problems about retention in the overview.
const heldTopicsShown = 10

// checkHolds reports the topics that consumers keep beyond their retention, if the caller may see
// them.
func (o *overview) checkHolds(q *broker.Query, all []broker.HeldTopic) {
	shown := 0
	for _, t := range all {
		if shown == heldTopicsShown || !q.May(metadata.RuleGetTopic, t.Entry) {
			continue
		}
		shown++
		first := t.Holders[0]
		about := aboutTopic(t.Entry)
		reason := fmt.Sprintf("%s %q keeps %d bytes of topic %q beyond its retention", first.Kind, first.Name, first.Bytes, about.Topics[0].FullName)
		o.report(severityWarning, "retention_held", about, reason, "let it catch up, or delete its offset or the group if nobody needs it; galgo offset list shows all consumers that delay retention")
	}
}
