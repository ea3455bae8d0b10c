package search

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"sync"
)

// shorthand is a condition on a field or a header that needs no quotes, such as status!=paid.
type shorthand struct {
	text string
	// readings are what the text can mean, and one must hold. Names and values may contain any sign, so a==b also
	// finds the value "=b".
	readings []reading
	negated  bool // none must hold
	name     *sighting
	value    *sighting // nil unless the value looks like a pattern or a list, which it is not taken for
}

type reading struct {
	name     []byte
	accepted orders
	value    []byte
	numeric  bool // the value is a number
	indexes  bool // a number in the path chooses an element of a list; otherwise it is a name, as in Protobuf without a schema
}

func (s *shorthand) String() string { return s.text }

var (
	shorthandParts = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(?s)^(.*?)(==|!=|<>|<=|>=|=|<|>)(.*)$`)
	})
	bracketed = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`\[(?:(\d+)|"([^"]*)"|'([^']*)')\]`)
	})
	numberedStep = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(^|\.)\d+(\.|$)`)
	})
	looksLikeMore = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(?i)^[~^!=\[(]|^/.*/$|[*|,<>]|=[^=]|&&| (and|or) `)
	})
)

// newShorthand parses a condition. of is "field" or "header".
func (f *Filter) newShorthand(of, text, form string) (*shorthand, error) {
	parts := shorthandParts().FindStringSubmatch(text)
	plainName, plainValue, isPair := strings.Cut(text, "=")
	if parts == nil || plainName == "" || parts[1] == "" && !isPair {
		return nil, &Error{of, fmt.Sprintf("is %.200q, want %s; != < <= > >= work too, and a filter has lists and regular expressions", text, form)}
	}
	name, operator, value := strings.TrimSpace(parts[1]), parts[2], unquote(strings.TrimSpace(parts[3]))
	if of == "field" {
		name = dotted(name)
	}
	if name == "" || isPair && len(parts[1])+len(operator) < len(plainName) { // The sign is in a name, as in List<int>.size=3.
		name, operator, value = plainName, "=", plainValue
	}
	if operator == "<>" {
		operator = "!="
	}
	accepted := cmp.Or(comparisons[operator], equal)
	s := &shorthand{text: text, negated: accepted == unequal, name: f.watch("the " + of + " " + name)}
	r := reading{name: []byte(name), accepted: accepted, value: []byte(value), numeric: isNumber([]byte(value))}
	if s.negated {
		r.accepted = equal
	}
	s.readings = append(s.readings, r)
	r.indexes = of == "field" && numberedStep().MatchString(name)
	if r.indexes {
		s.readings = append(s.readings, r)
	}
	if isPair && !s.negated && (plainName != name || plainValue != value) {
		s.readings = append(s.readings, reading{name: []byte(plainName), accepted: equal, value: []byte(plainValue), numeric: isNumber([]byte(plainValue))})
	}
	switch {
	case !looksLikeMore().MatchString(value):
	case accepted == equal:
		s.value = f.watch(fmt.Sprintf("exactly %.60q in the %s %.60s (patterns and lists need a filter)", value, of, name))
	case value == strings.TrimSpace(parts[3]):
		return nil, &Error{of, fmt.Sprintf("is %.200q, and takes one value: put that in quotes, or use a filter for patterns and lists", text)}
	}
	return s, nil
}

func unquote(text string) string {
	if strings.HasPrefix(text, `"`) {
		_ = json.Unmarshal([]byte(text), &text) // Anything else stays as it is.
	} else if len(text) > 1 && text[0] == '\'' && strings.IndexByte(text[1:], '\'') == len(text)-2 {
		return text[1 : len(text)-1]
	}
	return text
}

// dotted writes a path of jq or JSONPath, such as $.items[0].sku, as items.0.sku.
func dotted(path string) string {
	path = strings.NewReplacer("[]", "", "[*]", "", ".[", "[").Replace(path)
	path = bracketed().ReplaceAllString(path, ".$1$2$3")
	return strings.TrimPrefix(strings.TrimPrefix(path, "$."), ".")
}

// condition takes a function that tests all values that a message has for a name, and sets m.hasName if there are any.
func (s *shorthand) condition(find func(*Matcher, reading) verdict) condition {
	return func(m *Matcher) (v verdict) {
		m.hasName = false
		for i := 0; i < len(s.readings) && v != yes; i++ {
			v = max(v, find(m, s.readings[i]))
		}
		if s.negated {
			v = v.not()
		}
		s.name.note(m.hasName)
		if s.value != nil && m.hasName {
			s.value.note(v == yes)
		}
		if v == undecided {
			m.blame(s)
		}
		return v
	}
}

// meets tests one value. A shorthand has no types, so 7 equals both the number and the text.
func (m *Matcher) meets(o operand, r reading) verdict {
	m.hasName = true
	wanted := operand{kindText, r.value}
	if r.numeric {
		if !m.spend(int64(len(r.value))) { // It is parsed again for each element of a list.
			return undecided
		}
		wanted.kind = kindNumber
		if o.kind == kindDecimal {
			o.kind = kindNumber
		}
	}
	switch {
	case r.accepted == equal && (o.kind != kindNumber || wanted.kind != kindNumber):
		return verdictOf(string(o.data) == string(r.value))
	case wanted.kind == kindNumber && isNumber(o.data):
		o.kind = kindNumber
	}
	return m.compare(o, r.accepted, wanted)
}

// anyHeader tests every header with a name, unlike an expression.
func (m *Matcher) anyHeader(want reading) (v verdict) {
	r := m.record
	for i := range r.Headers {
		switch h := &r.Headers[i]; {
		case !m.is(m.nameOf(h), h.NameKind, want.name):
		case want.accepted == equal:
			v, m.hasName = max(v, verdictOf(m.is(h.Value, h.Kind, want.value))), true
		default:
			v = max(v, m.meets(bytesOrNull(h.Value), want))
		}
	}
	// Before keys and tombstones had members of their own, these were the filters that found them.
	if want.accepted == equal && (string(want.name) == "galgo.key" && m.isKey(want.value) ||
		string(want.name) == "galgo.null" && string(want.value) == "true" && r.Tombstone) {
		v, m.hasName = yes, true
	}
	return v
}
