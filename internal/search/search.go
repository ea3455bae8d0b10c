// Package search is the filter of messages that /v1, the console, MCP and the commands share.
package search

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/go-faster/jx"

	"galgo"
	"galgo/internal/jsonscan"
)

// TextMax is the length of the longest Query.Text, in characters.
const TextMax = 1024

// Query is the conditions of a search as people give them. A message must meet all.
type Query struct {
	Text    string   // in value, key or headers, ignoring case
	Fields  []string // PATH=VALUE, in a value that is JSON
	Headers []string // NAME=VALUE
	Key     *string  // the whole key
}

// Error is a condition that is malformed.
type Error struct {
	Condition string // "text", "field" or "header"
	Reason    string // to follow the name of the parameter or flag
}

func (e *Error) Error() string { return e.Condition + " " + e.Reason }

// Filter is a checked Query. It does not change, and holds no buffers.
type Filter struct {
	texts           [][]byte // in lower case: as given, and with its escapes read if that differs
	fields, headers []pair
	key             *string
}

type pair struct{ name, value string }

// New returns the filter of a query, or nil if that has no condition. Its error is an *Error.
func New(q Query) (*Filter, error) {
	if n := utf8.RuneCountInString(q.Text); n > TextMax {
		return nil, &Error{"text", fmt.Sprintf("has %d characters, want at most %d", n, TextMax)}
	}
	f := &Filter{key: q.Key}
	if text := []byte(q.Text); len(text) > 0 {
		f.texts = slices.CompactFunc([][]byte{appendLower(nil, text, false), appendLower(nil, text, true)}, bytes.Equal)
	}
	var err error
	if f.fields, err = pairs("field", q.Fields, "PATH=VALUE, such as customer.id=7"); err != nil {
		return nil, err
	}
	if f.headers, err = pairs("header", q.Headers, "KEY=VALUE"); err != nil {
		return nil, err
	}
	if len(f.texts)+len(f.fields)+len(f.headers) == 0 && f.key == nil {
		return nil, nil
	}
	return f, nil
}

func pairs(condition string, texts []string, form string) (all []pair, _ error) {
	for _, text := range texts {
		name, value, ok := strings.Cut(text, "=")
		if !ok || name == "" {
			return nil, &Error{condition, fmt.Sprintf("is %.200q, want %s", text, form)}
		}
		all = append(all, pair{name, value})
	}
	return all, nil
}

// ReadsValue reports whether the filter looks at values, so that a decoded form of them can matter.
func (f *Filter) ReadsValue() bool { return f != nil && len(f.texts)+len(f.fields) > 0 }

// Matcher holds the buffers for matching. Once they have grown, it does not allocate for valid input. The zero value
// is ready for use, by one goroutine.
type Matcher struct {
	parser     jx.Decoder
	text, name []byte
}

// Held returns the capacity of the buffers in bytes.
func (m *Matcher) Held() int { return cap(m.text) + cap(m.name) }

// Matches reports whether a record meets all conditions of a filter. A nil filter has none. decoded is the value as
// JSON if it has another format, such as Avro, and otherwise nil.
func (m *Matcher) Matches(f *Filter, r *galgo.Record, decoded []byte) bool {
	if f == nil {
		return true
	}
	if f.key != nil && !m.isKey(r.Key, *f.key) {
		return false
	}
	for _, want := range f.headers {
		if !m.hasHeader(r, want) {
			return false
		}
	}
	document := r.Value
	if decoded != nil {
		document = decoded
	}
	for _, want := range f.fields {
		if !jsonscan.MayBeValue(bytes.TrimSpace(document)) {
			return false
		}
		m.parser.ResetBytes(document)
		found, _ := m.findField(want.name, want.value, jsonscan.DepthMax)
		m.parser.ResetBytes(nil)
		if !found {
			return false
		}
	}
	return len(f.texts) == 0 || m.contains(f, r.Value) || m.contains(f, decoded) || m.containsBesideValue(f, r)
}

func (m *Matcher) isKey(key []byte, want string) bool { return key != nil && m.is(key, 0, want) }

// is compares a key, or a name or value of a header. Bytes that are not text also equal their hexadecimal digits.
func (m *Matcher) is(data []byte, kind galgo.ValueKind, want string) bool {
	return string(data) == want || len(want) == hex.EncodedLen(len(data)) && isRaw(data, kind) && strings.EqualFold(string(m.hex(data)), want)
}

func isRaw(data []byte, kind galgo.ValueKind) bool {
	return kind == galgo.KindRaw || !jsonscan.IsText(data)
}

func (m *Matcher) hex(data []byte) []byte {
	m.text = hex.AppendEncode(m.text[:0], data)
	return m.text
}

func (m *Matcher) nameOf(h *galgo.RecordHeader) []byte {
	m.name = append(m.name[:0], h.Name...)
	return m.name
}

func (m *Matcher) hasHeader(r *galgo.Record, want pair) bool {
	for i := range r.Headers {
		if h := &r.Headers[i]; m.is(m.nameOf(h), h.NameKind, want.name) && m.is(h.Value, h.Kind, want.value) {
			return true
		}
	}
	// Before keys and tombstones had members of their own, these were the filters that found them.
	return want.name == "galgo.key" && m.isKey(r.Key, want.value) || want == pair{"galgo.null", "true"} && r.Tombstone
}

func (m *Matcher) containsBesideValue(f *Filter, r *galgo.Record) bool {
	in := func(data []byte, kind galgo.ValueKind) bool {
		return m.contains(f, data) || isRaw(data, kind) && f.isIn(m.hex(data))
	}
	for i := range r.Headers {
		if h := &r.Headers[i]; in(m.nameOf(h), h.NameKind) || in(h.Value, h.Kind) {
			return true
		}
	}
	return in(r.Key, 0)
}

// contains looks for the text in data as it is, and in data with its JSON escapes read, since many producers write
// ü as \u00fc and / as \/.
func (m *Matcher) contains(f *Filter, data []byte) bool {
	m.text = appendLower(m.text[:0], data, false)
	if found := f.isIn(m.text); found || bytes.IndexByte(data, '\\') < 0 {
		return found
	}
	m.text = appendLower(m.text[:0], data, true)
	return f.isIn(m.text)
}

func (f *Filter) isIn(lower []byte) bool {
	for _, text := range f.texts {
		if bytes.Contains(lower, text) {
			return true
		}
	}
	return false
}
