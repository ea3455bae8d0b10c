package payload

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"galgo/internal/message/jsonscan"
)

// Limits of the patterns of one JSON Schema.
const (
	patternSizeMax  = 16 << 10 // bytes of one
	instructionsMax = 200_000  // of all
)

var errLargePatterns = fmt.Errorf("the patterns are larger than the limit of %d bytes each and %d instructions in all", patternSizeMax, instructionsMax)

// Pattern is a regular expression of a JSON Schema, which is matched in linear time. Some of ECMAScript's cannot be.
// A schema may have those, since clients validate for themselves, but galgo refuses what depends on their result.
type Pattern struct {
	text          string
	must, mustNot []*regexp.Regexp
	size          int // instructions
	err           error
}

func (p *Pattern) String() string { return p.text }

// Err is not nil if the result of MatchString means nothing.
func (p *Pattern) Err() error { return p.err }

// Steps returns the cost of MatchString at worst, in steps of about a microsecond.
func (p *Pattern) Steps(text string) int {
	return 1 + int(min(int64(len(text)+1)*int64(p.size)/128, jsonStepsMax))
}

// MatchString reports whether the pattern matches a part of a text.
func (p *Pattern) MatchString(text string) bool {
	return !slices.ContainsFunc(p.must, func(r *regexp.Regexp) bool { return !r.MatchString(text) }) &&
		!slices.ContainsFunc(p.mustNot, func(r *regexp.Regexp) bool { return r.MatchString(text) })
}

// patternSet compiles the patterns of one schema, each once.
type patternSet struct {
	known map[string]*Pattern
	size  int // instructions
}

func (s *patternSet) compile(text string) (jsonschema.Regexp, error) {
	if p := s.known[text]; p != nil {
		return p, nil
	}
	if len(text) > patternSizeMax || s.size > instructionsMax {
		return nil, errLargePatterns
	}
	p := &Pattern{text: text}
	must, mustNot := splitLookaheads(patternTokens(text))
	var err error
	if p.must, err = s.compileParts(p, must); err == nil {
		p.mustNot, err = s.compileParts(p, mustNot)
	}
	lacking := []syntax.ErrorCode{syntax.ErrInvalidPerlOp, syntax.ErrInvalidNamedCapture, syntax.ErrInvalidEscape, syntax.ErrInvalidRepeatSize,
		syntax.ErrInvalidRepeatOp, syntax.ErrInvalidCharRange}
	if cause, ok := errors.AsType[*syntax.Error](err); ok && slices.Contains(lacking, cause.Code) {
		p.err = fmt.Errorf("galgo cannot match the pattern %.80q of the schema, because of %.20q; write it in the syntax of RE2", text, cause.Expr)
	} else if err != nil {
		return nil, err
	}
	if s.known == nil {
		s.known = map[string]*Pattern{}
	}
	s.known[text] = p
	return p, nil
}

func (s *patternSet) compileParts(p *Pattern, parts []string) (all []*regexp.Regexp, _ error) {
	for _, part := range parts {
		tree, err := syntax.Parse(part, syntax.Perl)
		if err != nil {
			return nil, err
		}
		size, ranges := instructions(tree)
		if p.size, s.size = p.size+size, s.size+size+ranges/16; s.size > instructionsMax {
			return nil, errLargePatterns
		}
		compiled, err := regexp.Compile(part)
		if err != nil {
			return nil, err
		}
		all = append(all, compiled)
	}
	return all, nil
}

// instructions estimates the program of an expression, and counts the ranges in its classes.
func instructions(r *syntax.Regexp) (size, ranges int) {
	if r.Op == syntax.OpLiteral {
		return len(r.Rune), 0
	}
	size, ranges = 1, len(r.Rune)/2
	for _, sub := range r.Sub {
		s, n := instructions(sub)
		size, ranges = size+s, ranges+n
	}
	if r.Op == syntax.OpRepeat {
		size *= max(1, r.Min, r.Max)
	}
	return size, ranges
}

// patternTokens splits a pattern into escapes, classes and single bytes, and spells them as RE2 does.
func patternTokens(text string) (tokens []string) {
	const spaces = `\s\v\x{feff}\p{Z}` // RE2's are only those of ASCII.
	class := -1                        // the first token of the open class
	for text != "" {
		token, size := text[:1], 1
		switch r, escaped := jsonscan.UnescapeRune([]byte(text[:min(len(text), len(`\ud800\udc00`))])); {
		case escaped > 0:
			token, size = fmt.Sprintf(`\x{%x}`, r), escaped
		case strings.HasPrefix(text, `\u{`):
			token, size = `\x`, 2
		case strings.HasPrefix(text, `\s`):
			token, size = wordIf(class < 0, "[")+spaces+wordIf(class < 0, "]"), 2
		case class < 0 && strings.HasPrefix(text, `\S`):
			token, size = "[^"+spaces+"]", 2
		case strings.HasPrefix(text, `\c`) && len(text) > 2:
			token, size = fmt.Sprintf(`\x{%x}`, text[2]%32), 3
		case token == `\` && len(text) > 1:
			token, size = text[:2], 2
		case class < 0 && strings.HasPrefix(text, "[^]"):
			token, size = `[\s\S]`, 3
		case class < 0 && token == "[":
			class = len(tokens)
		case class >= 0 && token == "]":
			tokens, token, class = tokens[:class], strings.Join(tokens[class:], "")+"]", -1
		}
		tokens, text = append(tokens, token), text[size:]
	}
	return tokens
}

// splitLookaheads turns ^(?=a)(?!b)c, the usual place of lookaheads, into expressions that RE2 has.
func splitLookaheads(tokens []string) (must, mustNot []string) {
	whole := []string{strings.Join(tokens, "")}
	if !strings.HasPrefix(whole[0], "^(?") {
		return whole, nil
	}
	start, depth := 1, 0
	for i, token := range tokens {
		switch token {
		case "|":
			if depth == 0 {
				return whole, nil
			}
		case "(":
			depth++
		case ")":
			if depth--; depth != 0 || i < start+3 {
				continue
			}
			switch strings.Join(tokens[start:start+3], "") {
			case "(?=":
				must, start = append(must, "^(?:"+strings.Join(tokens[start+3:i+1], "")), i+1
			case "(?!":
				mustNot, start = append(mustNot, "^(?:"+strings.Join(tokens[start+3:i+1], "")), i+1
			}
		}
	}
	return append(must, "^"+strings.Join(tokens[start:], "")), mustNot
}
