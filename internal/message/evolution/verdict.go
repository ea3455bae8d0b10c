package evolution

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
)

// verdict is what speaks against one pair of types. It is put into words late, because unions discard most.
type verdict struct{ findings []finding }

// finding is a broken rule, or else the verdict of a part.
type finding struct {
	step         string // of the path: a name, something in brackets, or empty
	rule, format string
	args         []any
	part         *verdict
}

func (v *verdict) addf(step, rule, format string, args ...any) {
	if len(v.findings) < ConflictsMax {
		v.findings = append(v.findings, finding{step: step, rule: rule, format: format, args: args})
	}
}

// include adds the verdict of a part, which is nil if that is compatible.
func (v *verdict) include(step string, part *verdict) {
	if part != nil && len(v.findings) < ConflictsMax {
		v.findings = append(v.findings, finding{step: step, part: part})
	}
}

func (v *verdict) appendConflicts(to []Conflict, path []string, seen map[*verdict]bool) []Conflict {
	seen[v] = true
	for _, f := range v.findings {
		switch path := append(path, f.step); {
		case len(to) == ConflictsMax:
			return to
		case f.part == nil:
			to = append(to, Conflict{pathText(path), f.rule, fmt.Sprintf(f.format, f.args...)})
		case !seen[f.part]:
			to = f.part.appendConflicts(to, path, seen)
		}
	}
	return to
}

// pathText quotes names that would disturb a terminal, and keeps the end of a long path.
func pathText(steps []string) (text string) {
	const sizeMax = 500
	for i := len(steps) - 1; i >= 0; i-- {
		switch step := fmt.Sprintf("%.*s", sizeMax, steps[i]); {
		case step == "":
		case len(text) > sizeMax:
			return ".." + text
		case strings.ContainsFunc(step, func(r rune) bool { return !unicode.IsPrint(r) }):
			text = "." + strconv.Quote(step) + text
		case step[0] == '[':
			text = step + text
		default:
			text = "." + step + text
		}
	}
	return strings.TrimPrefix(text, ".")
}
