// Package problem decides what is wrong with a cluster. Its list is the source for galgo cluster status, the overview of
// /v1, the console, the metric galgo_problems and the alerts on it.
//
// Each node examines itself, and sends a [Report] to the node that is asked. That one adds the problems of the whole
// [Cluster]. A new problem needs a [Kind], a call of [List.Add], and its code in docs/reference/problems.md.
package problem

import (
	"cmp"
	"fmt"
	"slices"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
)

// Problem is one thing that needs an operator's attention. Nodes and protocols exchange it as JSON.
type Problem struct {
	Class
	Reason string `json:"reason"`
	Next   string `json:"next"`
	Subject

	// Examples has the consensus groups of some affected partitions. Reason does not name their topics, because only the
	// broker knows which of them the caller may see. It moves those to Reason and Subject.
	Examples []uint64 `json:"examples,omitempty"`
	// Private means that Reason is only for users who may read the topic of the first example.
	Private bool `json:"private,omitempty"`
	// Mirror tells the problems of two mirrors apart when the reports of the nodes are merged.
	Mirror string `json:"mirror,omitempty"`
	// Token is not named by Reason either, because the broker adds the name only for those who may see it.
	Token Token `json:"token,omitzero"`
}

// Token identifies an access token by its user and the op that has made it.
type Token struct {
	User uint32 `json:"user"`
	Op   uint64 `json:"op"`
}

// Class is what programs act on.
type Class struct {
	// Unhealthy makes galgo cluster status fail. Scripts wait for that command between restarts, so a mere forewarning
	// must not set it.
	Unhealthy bool   `json:"unhealthy"`
	Severity  string `json:"severity"`
	Code      string `json:"code"`
}

// The values of Class.Severity.
const (
	Error   = "error"
	Warning = "warning"
)

// Subject names what a problem or a log entry is about, so that a page can link to it.
type Subject struct {
	Node      string                  `json:"node,omitempty"`
	Topics    []adminapi.ProblemTopic `json:"topics,omitempty"`
	Partition *uint32                 `json:"partition,omitempty"`
	Group     string                  `json:"group,omitempty"` // a consumer group, or a queue
}

// List is a list of problems.
type List []Problem

// Add appends a problem of a node, or of the whole cluster if node is empty. The result is valid until the next call.
func (l *List) Add(k Kind, node, format string, args ...any) *Problem {
	*l = append(*l, Problem{Class: k.Class, Reason: fmt.Sprintf(format, args...), Next: k.Next, Subject: Subject{Node: node}})
	return &(*l)[len(*l)-1]
}

// Has reports whether the list has a problem of a kind.
func (l List) Has(k Kind) bool { return slices.ContainsFunc(l, k.Matches) }

// Sort puts errors first, and then follows the order of Kinds.
func (l List) Sort() {
	rank := func(p Problem) uint { // A kind that is not listed comes last.
		return uint(slices.IndexFunc(Kinds, func(k Kind) bool { return k.Matches(p) }))
	}
	slices.SortStableFunc(l, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.Severity, b.Severity), cmp.Compare(rank(a), rank(b)))
	})
}

// NamedMax limits the topics or clients that a problem names.
const NamedMax = 5

// examplesMax limits Problem.Examples. It is more than a caller is shown, because the caller may see only some topics.
const examplesMax = 50

// Partitions counts the partitions that share a problem, and keeps one example of each of the first topics.
type Partitions struct {
	count    int
	examples []uint64
	topics   [][2]uint32
}

// Add counts the partition of a consensus group.
func (s *Partitions) Add(v *metadata.View, group uint64) {
	s.count++
	if len(s.examples) == examplesMax {
		return
	}
	if p, ok := v.PartitionOf(group); ok && !slices.Contains(s.topics, [2]uint32{p.Stream, p.Topic}) {
		s.examples, s.topics = append(s.examples, group), append(s.topics, [2]uint32{p.Stream, p.Topic})
	}
}

// Report adds one problem for all the partitions, if there are any. Their number follows the text.
func (s *Partitions) Report(l *List, k Kind, node, format string, args ...any) {
	if s.count > 0 {
		l.Add(k, node, "%s: %d", fmt.Sprintf(format, args...), s.count).Examples = s.examples
	}
}
