package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"galgo/internal/message/search"
)

// missingNoteAfter is how long a command searches before it names the paths that no message has had.
const missingNoteAfter = time.Second

const undecidedHint = `--grep also searches malformed JSON. In --filter, string(X) and float(X) convert a value, and type(X) == "string" tests it.`

// selector applies a filter for a command, and says what the hits alone would hide. The zero value selects all.
type selector struct {
	e       *env
	filter  *search.Filter
	matcher search.Matcher
	begun   time.Time
	hasHits bool
	named   []string // as missing
}

func newSelector(e *env, filter *search.Filter) selector {
	return selector{e: e, filter: filter, begun: time.Now()}
}

// judge reports whether the filter selects a message, and whether it could tell. It cannot if a condition fails, or if it
// has seen only the bytes of a key or a value that could not be decoded.
func (s *selector) judge(m *readMessage) (selected, isJudged bool) {
	if s.filter == nil {
		return true, true
	}
	undecided := s.filter.Undecided()
	if s.matcher.Selects(s.filter, m.Record, m.decoded.Searched()) {
		s.hasHits = true
		return true, true
	}
	if undecided == 0 && s.filter.HasFailed() {
		s.e.reportError(fmt.Errorf("filter: %s", s.filter.Report().Reason))
	}
	isUnread := m.decoded.Key.Err != nil || m.decoded.Value.Err != nil && s.filter.ReadsDecoded()
	return false, s.filter.Undecided() == undecided && !isUnread
}

// mayBeMistyped reports whether nothing was found, and an expression names something that no message has had. With the
// other flags, jobs wait for a rare field or header, and rely on commits meanwhile.
func (s *selector) mayBeMistyped() bool {
	return s.filter.HasExpressions() && !s.hasHits && len(s.filter.Report().Missing) > 0
}

// idle is called before a wait for more messages, which may never end.
func (s *selector) idle() {
	if time.Since(s.begun) > missingNoteAfter {
		s.noteMissing(" so far")
	}
}

func (s *selector) noteMissing(until string) {
	missing := slices.DeleteFunc(s.filter.Report().Missing, func(name string) bool { return slices.Contains(s.named, name) })
	if s.named = append(s.named, missing...); len(missing) > 0 {
		s.e.say("No message that was checked%s has %s.", until, strings.Join(missing, ", or "))
	}
}

// finish returns an error if the filter has failed on a message.
func (s *selector) finish() error {
	s.noteMissing("")
	if !s.filter.HasFailed() {
		return nil
	}
	return withHint(fmt.Errorf("messages that were left out because the filter failed on them: %d", s.filter.Undecided()), undecidedHint)
}
