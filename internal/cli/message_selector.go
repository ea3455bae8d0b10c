package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"galgo"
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
	// hasExpressions is false for the older flags, with which jobs wait for a rare field or header, and rely on commits meanwhile.
	hasExpressions bool
	named          []string // as missing
}

func newSelector(e *env, filter *search.Filter) selector {
	return selector{e: e, filter: filter, begun: time.Now()}
}

func (s *selector) selects(r *galgo.Record, decoded search.Decoded) bool {
	failedBefore, undecidedBefore := s.hasFailed(), s.filter.Undecided()
	hit := s.matcher.Selects(s.filter, r, decoded)
	if s.hasHits = s.hasHits || hit; s.hasFailed() && !failedBefore || undecidedBefore == 0 && s.filter.Undecided() > 0 {
		s.e.reportError(fmt.Errorf("filter: %s", s.filter.Report().Reason))
	}
	return hit
}

func (s *selector) hasFailed() bool { return s.filter.HasFailed() }

// mayBeMistyped reports whether nothing was found, and the filter names something that no message has had.
func (s *selector) mayBeMistyped() bool {
	return s.hasExpressions && !s.hasHits && len(s.filter.Report().Missing) > 0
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
	if s.noteMissing(""); s.filter.Undecided() == 0 {
		return nil
	}
	err := withHint(fmt.Errorf("messages that were left out because the filter failed on them: %d", s.filter.Undecided()), undecidedHint)
	if s.hasFailed() {
		return err
	}
	s.e.reportError(err)
	return nil
}
