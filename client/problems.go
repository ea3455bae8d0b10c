package client

import (
	"context"

	"galgo/internal/protocol/iggy/wire"
)

// Problem is something that needs an operator's attention.
type Problem struct {
	Severity string `json:"severity"` // error or warning
	Code     string `json:"code"`     // for programs, such as partitions_unavailable; later releases add codes
	// Unhealthy is false for a forewarning, such as that of a certificate that expires soon.
	Unhealthy bool           `json:"unhealthy"`
	Reason    string         `json:"reason"`
	Next      string         `json:"next"`             // what to do
	Node      string         `json:"node,omitempty"`   // empty unless it is about one node
	Topics    []ProblemTopic `json:"topics,omitempty"` // up to five, of those that the caller may see
}

// ProblemTopic is a topic that a problem affects.
type ProblemTopic struct {
	Stream   string `json:"stream"`
	Name     string `json:"name"`
	FullName string `json:"full_name"`
}

// Problems lists what is wrong with the cluster or the single node, the most urgent first. It needs the permission
// read_servers, and no quorum. A server of an earlier release refuses it with galgo.CodeInvalidCommand.
func (a Admin) Problems(ctx context.Context) ([]Problem, error) {
	return explained[[]Problem](ctx, a.c, "list the problems", wire.CommandListProblems, struct{}{}, retryAlways)
}
