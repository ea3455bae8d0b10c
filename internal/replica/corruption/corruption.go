// Package corruption records the corruption that a shard has found and repaired, for logs, metrics and the status
// that operators read.
package corruption

import (
	"slices"
	"strings"

	"galgo/internal/vsr"
)

// Kind says where corruption was found. The values appear in logs and as labels of metrics.
type Kind string

// The kinds of corruption.
const (
	InSegment    Kind = "segment"
	InIndex      Kind = "index"
	InLog        Kind = "log"
	InCheckpoint Kind = "checkpoint" // a checkpoint table or a metadata snapshot
	InSuperblock Kind = "superblock" // also FORMAT and LIFE
	InState      Kind = "state"      // the state in memory, for example if it differs from that of other replicas
)

// Kinds lists all kinds, in the order in which Findings.Repaired counts them.
var Kinds = [...]Kind{InSegment, InIndex, InLog, InCheckpoint, InSuperblock, InState}

// Finding describes one corrupt file or state. Kind, Group and File identify it.
type Finding struct {
	Kind   Kind
	Group  vsr.GroupID // 0 for the metadata and for files that groups share
	File   string      // empty if the corruption is not in a file
	Detail string      // what is wrong, or how it was repaired
}

// Same reports whether two findings are about the same file or state.
func (f Finding) Same(o Finding) bool {
	return f.Kind == o.Kind && f.Group == o.Group && f.File == o.File
}

func (f Finding) log(note func(string, ...any), msg string) {
	note(msg, "kind", string(f.Kind), "group", f.Group, "file", f.File, "detail", f.Detail)
}

// Maximum lengths of the lists in Findings.
const (
	unrepairedMax = 1024
	recentMax     = 16
)

// Findings summarizes the corruption that a shard has found since startup.
type Findings struct {
	Unrepaired []Finding          // oldest first
	Recent     []Finding          // the latest repairs, oldest first
	Repaired   [len(Kinds)]uint64 // number of repairs, in the order of Kinds
}

// Tracker records the findings of one shard and logs them. Only the shard's event loop may use it.
type Tracker struct {
	note     func(msg string, args ...any)
	findings Findings
}

// NewTracker returns a tracker that logs through note.
func NewTracker(note func(msg string, args ...any)) *Tracker { return &Tracker{note: note} }

// Found records corruption that awaits repair. It logs the finding unless it is unchanged.
func (t *Tracker) Found(f Finding) {
	s := &t.findings
	switch i := slices.IndexFunc(s.Unrepaired, f.Same); {
	case i >= 0 && s.Unrepaired[i] == f:
		return
	case i >= 0:
		s.Unrepaired[i] = f
	case len(s.Unrepaired) < unrepairedMax:
		s.Unrepaired = append(s.Unrepaired, f)
	}
	f.log(t.note, "corruption found")
}

// Repaired records and logs a repair. Found need not have been called for it.
func (t *Tracker) Repaired(f Finding) {
	t.Count(f)
	f.log(t.note, "corruption repaired")
}

// Count is Repaired for a repair that was logged already: it updates the findings, but logs
// nothing.
func (t *Tracker) Count(f Finding) {
	t.Forget(f.Same)
	s := &t.findings
	s.Recent = append(s.Recent[max(0, len(s.Recent)+1-recentMax):], f)
	s.Repaired[slices.Index(Kinds[:], f.Kind)]++
}

// Forget drops the unrepaired findings that match, for example because their file was deleted.
func (t *Tracker) Forget(match func(Finding) bool) {
	t.findings.Unrepaired = slices.DeleteFunc(t.findings.Unrepaired, match)
}

// Snapshot returns a copy of the findings that another goroutine may keep.
func (t *Tracker) Snapshot() Findings {
	s := &t.findings
	return Findings{slices.Clone(s.Unrepaired), slices.Clone(s.Recent), s.Repaired}
}

// WithoutAdvice returns the text of an error up to its first semicolon. That drops the next step for the operator,
// which does not apply when the node repairs the file by itself.
func WithoutAdvice(err error) string {
	what, _, _ := strings.Cut(err.Error(), "; ")
	return what
}
