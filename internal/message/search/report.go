package search

import (
	"fmt"
	"slices"
	"strings"

	"galgo"
)

// Report tells what the hits of a search do not: that a condition may be mistyped, or could not be applied.
type Report struct {
	// Missing has the paths and headers that were looked for, and that no message had. Found has the others, so that
	// the reports of several pages can be merged.
	Missing []string `json:"missing,omitempty"`
	Found   []string `json:"found,omitempty"`
	// Undecided counts the messages that were left out because a condition failed on them. Reason is that of the first.
	Undecided uint64 `json:"undecided,omitempty"`
	Reason    string `json:"reason,omitempty"`
}

// sighting records whether any message has had something that a condition names.
type sighting struct {
	name          string
	sought, found bool
}

func (s *sighting) note(found bool) { s.sought, s.found = true, s.found || found }

func (f *Filter) watch(name string) *sighting {
	name = fmt.Sprintf("%.200s", strings.ToValidUTF8(name, "\uFFFD"))
	at := slices.IndexFunc(f.sightings, func(s *sighting) bool { return s.name == name })
	if at < 0 {
		at, f.sightings = len(f.sightings), append(f.sightings, &sighting{name: name})
	}
	return f.sightings[at]
}

// Report covers the messages so far. That of a nil filter is empty.
func (f *Filter) Report() (r Report) {
	if f == nil {
		return r
	}
	for _, s := range f.sightings {
		if s.found {
			r.Found = append(r.Found, s.name)
		} else if s.sought {
			r.Missing = append(r.Missing, s.name)
		}
	}
	r.Undecided, r.Reason = f.undecided, f.reason
	return r
}

// Undecided is that field of the Report, at no cost.
func (f *Filter) Undecided() uint64 {
	if f == nil {
		return 0
	}
	return f.undecided
}

// HasFailed reports whether a message is undecided.
func (f *Filter) HasFailed() bool { return f.Undecided() > 0 }

// failure is why a condition is undecided. It stays in parts, because only the first of a search is put into words.
type failure struct {
	of    fmt.Stringer // the innermost part of the condition
	words [4]string
}

const (
	malformedJSON = "reads JSON that is malformed"
	tooCostly     = "exceeds the limit of work for one message; use fewer nested lists or a shorter regular expression"
)

// fail keeps the first failure of a message.
func (m *Matcher) fail(words ...string) operand {
	if m.failure.words[0] == "" {
		copy(m.failure.words[:], words)
	}
	return undecided.operand()
}

// abort also fails all further terms for this message.
func (m *Matcher) abort(why string) operand {
	if m.stepsLeft >= 0 {
		m.failure, m.stepsLeft = failure{words: [4]string{why}}, -1
	}
	return undecided.operand()
}

func (m *Matcher) blame(part fmt.Stringer) {
	if m.failure.of == nil {
		m.failure.of = part
	}
}

func (f *Filter) countUndecided(r *galgo.Record, why *failure) {
	f.undecided++
	if f.undecided == 1 {
		f.reason = fmt.Sprintf("at offset %d of partition %d, %.200s %s", r.Offset, r.Partition, why.of, strings.Join(why.words[:], ""))
	}
}
