package kafka

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata/schema"
)

// checkNotProtected refuses a deletion that the metadata's log does not decide. It catches up first, because another node
// may just have acknowledged the protection. It logs why, because the response has no text.
func checkNotProtected(r *request, group uint64) galgo.Code {
	if !r.conn.View().Level().Has(schema.Protection) {
		return galgo.CodeOK
	}
	if !r.refresh() {
		return galgo.CodeTransientNotAccepted
	}
	view := r.conn.View()
	p, exists := view.PartitionOf(group)
	if !exists {
		return galgo.CodePartitionNotFound
	}
	t, _ := view.TopicOf(p)
	if !view.IsProtected(t) {
		return galgo.CodeOK
	}
	r.conn.Warn("a Kafka client cannot delete the records of a protected topic; "+broker.ProtectedAdvice, slog.String("topic", t.Name))
	return galgo.CodeTopicProtected
}

func protectedError(name string) apiError {
	return newAPIError(kerr.PolicyViolation, "topic %.249q is protected against deletion; %s", name, broker.ProtectedAdvice)
}
