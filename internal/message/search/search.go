// Package search is the filter of messages that /v1, the console, MCP and the commands share.
package search

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/go-faster/jx"

	"galgo"
	"galgo/internal/message/jsonscan"
)

// TextMax is the length of the longest of Query.Texts, in characters.
const TextMax = 1024

// Query is the conditions of a search as people give them. A message must have one of the texts and one of the keys,
// and meet all other conditions.
type Query struct {
	Texts       []string  // in value, key or headers, ignoring case
	Keys        []string  // the whole key
	Fields      []string  // PATH=VALUE or another comparison, in a value that is JSON
	Headers     []string  // NAME=VALUE or another comparison
	Expressions []string  // in the syntax of Expr; see docs/guides/filters.md
	Now         time.Time // for the times in expressions, which also take its zone
}

// Error is a condition that is malformed.
type Error struct {
	Condition string // "text", "field", "header" or "filter"
	Reason    string // to follow the name of the parameter or flag
}

func (e *Error) Error() string { return e.Condition + " " + e.Reason }

// Filter is a checked Query, and the Report of one search with it. It holds no buffers, and is for one goroutine.
type Filter struct {
	conditions     []condition
	texts          [][]byte // in lower case: as given, and with their escapes read if that differs
	readsDecoded   bool
	hasExpressions bool

	sightings []*sighting
	undecided uint64
	reason    string
}

// New returns the filter of a query, or nil if that has no condition. Its error is an *Error.
func New(q Query) (*Filter, error) {
	f := &Filter{readsDecoded: len(q.Fields) > 0, hasExpressions: len(q.Expressions) > 0}
	f.addKeys(q.Keys)
	for _, text := range q.Headers {
		s, err := f.newShorthand("header", text, "KEY=VALUE")
		if err != nil {
			return nil, err
		}
		f.conditions = append(f.conditions, s.condition((*Matcher).anyHeader))
	}
	for _, text := range q.Fields {
		s, err := f.newShorthand("field", text, "PATH=VALUE, such as customer.id=7")
		if err != nil {
			return nil, err
		}
		f.conditions = append(f.conditions, s.condition((*Matcher).anyField))
	}
	c := compiler{filter: f, now: q.Now}
	for _, text := range q.Expressions {
		compiled, err := c.compile(text)
		if err != nil {
			return nil, &Error{"filter", err.Error()}
		}
		f.conditions = append(f.conditions, compiled)
	}
	if err := f.addTexts(q.Texts); err != nil || len(f.conditions) == 0 {
		return nil, err
	}
	return f, nil
}

func (f *Filter) addKeys(texts []string) {
	var keys [][]byte
	for _, text := range texts {
		keys = append(keys, []byte(text))
	}
	if len(keys) > 0 {
		f.conditions = append(f.conditions, func(m *Matcher) verdict { return verdictOf(slices.ContainsFunc(keys, m.isKey)) })
	}
}

func (f *Filter) addTexts(texts []string) error {
	for _, text := range texts {
		if n := utf8.RuneCountInString(text); n > TextMax {
			return &Error{"text", fmt.Sprintf("has %d characters, want at most %d", n, TextMax)}
		}
		f.texts = append(f.texts, appendLower(nil, []byte(text), false), appendLower(nil, []byte(text), true))
	}
	if len(texts) == 0 || slices.Contains(texts, "") { // Every message has the empty text.
		return nil
	}
	f.texts, f.readsDecoded = slices.CompactFunc(f.texts, bytes.Equal), true
	f.conditions = append(f.conditions, func(m *Matcher) verdict {
		return verdictOf(m.contains(f, m.record.Value) || m.contains(f, m.decoded.Value) || m.contains(f, m.decoded.Key) || m.containsBesideValue(f, m.record))
	})
	return nil
}

// ReadsDecoded reports whether the decoded form of a value can matter to the filter. That of a key always can.
func (f *Filter) ReadsDecoded() bool { return f != nil && f.readsDecoded }

// HasExpressions reports whether matching a message can take far longer than reading it.
func (f *Filter) HasExpressions() bool { return f != nil && f.hasExpressions }

// Decoded has a key and a value as JSON if they have another format, such as Avro. Otherwise they are nil.
type Decoded struct {
	Key, Value []byte
	// These have the offsets of the strings and named branches that stand for numbers, such as decimals, in ascending order.
	KeyNumbers, ValueNumbers []int
}

// isNumber takes a part of the key or the value, or of any other text.
func (d *Decoded) isNumber(part []byte) bool {
	return beginsAt(part, d.Value, d.ValueNumbers) || beginsAt(part, d.Key, d.KeyNumbers)
}

func beginsAt(part, whole []byte, offsets []int) bool {
	at := cap(whole) - cap(part)
	_, isListed := slices.BinarySearch(offsets, at)
	return isListed && &whole[at] == &part[0]
}

// Matcher holds the buffers for matching. Once they have grown, it does not allocate for valid input. The zero value
// is ready for use, by one goroutine.
type Matcher struct {
	walker     jx.Decoder // follows the path of a shorthand
	parser     jx.Decoder // holds no state between the steps of a condition
	text, name []byte
	results    []byte // a stack of the operands that are not in the message
	evaluation
}

// evaluation is the state of a Matcher during one message.
type evaluation struct {
	record       *galgo.Record
	decoded      Decoded
	current      operand // the element of a list that # stands for
	hasName      bool    // see shorthand.condition
	inBrokenList bool    // a walk has ended in a list, whose other elements might have matched
	failure      failure
	stepsLeft    int64
	resultsMax   int
}

// Held returns the capacity of the buffers in bytes.
func (m *Matcher) Held() int { return cap(m.text) + cap(m.name) + cap(m.results) }

// Selects reports whether a record meets the conditions of a filter, and adds to its Report. A nil filter has none.
func (m *Matcher) Selects(f *Filter, r *galgo.Record, decoded Decoded) bool {
	if f == nil {
		return true
	}
	size := len(r.Key) + len(r.Value) + len(decoded.Key) + len(decoded.Value)
	for i := range r.Headers {
		size += len(r.Headers[i].Value)
	}
	m.record, m.decoded = r, decoded
	m.stepsLeft, m.resultsMax = stepsBase+stepsPerByte*int64(size), resultsBase+resultsPerByte*size
	v := yes
	for i := 0; i < len(f.conditions) && v != no; i++ {
		m.results = m.results[:0]
		v = min(v, f.conditions[i](m))
	}
	if v == undecided {
		f.countUndecided(r, &m.failure)
	}
	m.evaluation = evaluation{} // An idle matcher must not keep the buffer of a read alive.
	m.walker.ResetBytes(nil)
	m.parser.ResetBytes(nil)
	return v == yes
}

// isKey also takes a decoded key as it is printed, and one that is a string without its quotes.
func (m *Matcher) isKey(want []byte) bool {
	if m.record.Key != nil && m.is(m.record.Key, 0, want) || m.decoded.Key != nil && bytes.Equal(m.decoded.Key, want) {
		return true
	}
	if bytes.HasPrefix(m.decoded.Key, []byte("{")) && json.Valid(want) { // People type it with spaces.
		m.text = jsonscan.AppendCompact(m.text[:0], want)
		return bytes.Equal(m.text, m.decoded.Key)
	}
	if !bytes.HasPrefix(m.decoded.Key, []byte(`"`)) {
		return false
	}
	var err error
	m.parser.ResetBytes(m.decoded.Key)
	m.text, err = m.parser.StrAppend(m.text[:0])
	return err == nil && bytes.Equal(m.text, want)
}

// is compares a key, or a name or value of a header. Bytes that are not text also equal their hexadecimal digits.
func (m *Matcher) is(data []byte, kind galgo.ValueKind, want []byte) bool {
	return bytes.Equal(data, want) || len(want) == hex.EncodedLen(len(data)) && isRaw(data, kind) && bytes.EqualFold(m.hex(data), want)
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
