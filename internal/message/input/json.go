package input

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"io"
)

// JSON is a Reader of JSON values: one on each line, indented ones, or the elements of an array that is the whole
// input. A value on one line keeps its bytes, and one on several lines loses its white space.
type JSON struct {
	// Lines says that the input is called JSON Lines, where an array is a value like any other.
	Lines bool

	text
	state   jsonState
	compact bytes.Buffer
}

// ErrNotJSON is in the error for a line that does not even begin like JSON.
var ErrNotJSON = errors.New("not JSON")

type jsonState uint8

const (
	atStart jsonState = iota
	inSequence
	beforeElement // after the bracket that opens the array
	afterElement
	afterArray
)

// NewJSON returns a Reader of the JSON values of from.
func NewJSON(from io.Reader, o Options) *JSON { return &JSON{text: newText(from, o)} }

// Next returns the next value.
func (j *JSON) Next() ([]byte, error) {
	if err := j.seekValue(); err != nil {
		return nil, err
	}
	j.record = j.line
	n, complete := j.scan()
	if n > j.RecordMax {
		return nil, j.tooLong(j.line, "the JSON value")
	}
	if !complete && j.end != io.EOF {
		return nil, j.failure()
	}
	if !json.Valid(j.unread[:n]) {
		return nil, j.explain(n, complete)
	}
	if err := j.checkText(n); err != nil {
		return nil, err
	}
	if j.state == inSequence && j.unread[0] != '{' && j.unread[0] != '[' && !j.endsLine(n) {
		return nil, j.explain(n, true) // A line such as 1 2 or "a","b" is no sequence of values.
	}
	value := j.take(n)
	if j.line == j.record {
		return value, nil
	}
	j.compact.Reset()
	err := json.Compact(&j.compact, value)
	return j.compact.Bytes(), err
}

// seekValue takes what stands before the next value.
func (j *JSON) seekValue() error {
	j.start()
	for j.skipSpace() {
		switch c := j.unread[0]; {
		case j.state == atStart && c == '[' && j.Lines:
			if n, complete := j.scan(); complete && lineEnds(j.unread[:n]) > 0 {
				return j.errorf(j.line, "an array over several lines is not JSON Lines: give --format json to send each element")
			}
			j.state = inSequence
			return nil
		case j.state == atStart && c == '[' && !j.isLineOfSeveral():
			j.state = beforeElement
			j.notef("the input is a JSON array, and each element is a message")
		case j.state == atStart, j.state == inSequence:
			j.state = inSequence
			return nil
		case j.state == afterArray:
			return j.errorf(j.line, "more follows the JSON array: jq -c '.[]' gives the elements of several arrays")
		case c == ']':
			j.state = afterArray
		case j.state == beforeElement:
			j.state = afterElement
			return nil
		case c == ',':
			j.state = beforeElement
		default:
			return j.errorf(j.line, "want a comma or ] after an element of the JSON array")
		}
		j.take(1)
	}
	if j.end == io.EOF && (j.state == beforeElement || j.state == afterElement) {
		return j.errorf(j.line, "%w within the JSON array", ErrTruncated)
	}
	return j.eof()
}

// skipSpace reports whether anything follows. It also skips the byte order marks of files that were concatenated.
func (j *JSON) skipSpace() bool {
	for j.has(0) {
		switch {
		case j.hasPrefix(0, "\r\n"):
			j.take(2)
		case isSpace(j.unread[0]):
			j.take(1)
		case j.hasPrefix(0, byteOrderMark):
			j.take(len(byteOrderMark))
		default:
			return true
		}
	}
	return false
}

func isSpace(c byte) bool { return c == ' ' || c == '\t' || c == '\r' || c == '\n' }

// endsLine reports whether only spaces stand between index i and the end of its line.
func (j *JSON) endsLine(i int) bool {
	for i <= j.RecordMax && j.has(i) && (j.unread[i] == ' ' || j.unread[i] == '\t') {
		i++
	}
	return !j.has(i) || isSpace(j.unread[i])
}

// isLineOfSeveral reports whether the array that begins the input is the first of JSON lines.
func (j *JSON) isLineOfSeveral() bool {
	n, complete := j.scan()
	if !complete || n > j.RecordMax || lineEnds(j.unread[:n]) > 0 {
		return false
	}
	for n <= j.RecordMax && j.has(n) && isSpace(j.unread[n]) {
		n++
	}
	return j.has(n)
}

// scan returns the length of the value that begins unread. It only follows brackets and strings, and leaves the rest
// to json.Valid. It stops where a value is broken for certain, so that a line that was cut off does not hold up a pipe.
func (j *JSON) scan() (n int, complete bool) {
	depth, last := 0, byte(',') // last is the last byte that is no white space
	for ; n <= j.RecordMax && j.has(n); n++ {
		c := j.unread[n]
		switch {
		case depth == 0 && n > 0 && (isSpace(c) || c == ',' || c == ']'):
			return n, true
		case isSpace(c):
			continue
		case c == '"':
			if n = j.endOfString(n); !j.has(n) {
				return len(j.unread), false
			}
			if depth == 0 || j.unread[n] != '"' {
				return n + 1, true
			}
		case c == '{', c == '[':
			if last != ',' && last != ':' && last != '[' {
				return n + 1, true
			}
			depth++
		case c == '}', c == ']':
			if depth--; depth <= 0 {
				return n + 1, true
			}
		}
		last = c
	}
	return n, false
}

// endOfString returns the index of the closing quote, or of the control character that breaks the string.
func (j *JSON) endOfString(i int) int {
	for i++; i <= j.RecordMax && j.has(i) && j.unread[i] != '"' && j.unread[i] >= ' '; i++ {
		if j.unread[i] == '\\' {
			i++
		}
	}
	return i
}

// explain returns the error for the first n bytes of unread, which are no JSON value.
func (j *JSON) explain(n int, complete bool) error {
	first := j.unread[0]
	if first != '{' && first != '[' {
		line := j.unread[:min(len(j.unread), 256)]
		if end := bytes.IndexAny(line, "\r\n"); end >= 0 {
			line = line[:end]
		}
		if cause, at := whyNotText(line); cause != "" && at < n {
			return j.errorf(j.line, "%s", cause)
		}
		if first == ',' {
			return j.errorf(j.line, "a comma stands between JSON values: remove the commas, or put [ and ] around all values")
		}
		return j.errorf(j.line, "%.40q is %w", line, ErrNotJSON)
	}
	// Only jsontext tells the end of the input from other faults.
	_, fault := jsontext.NewDecoder(bytes.NewReader(j.unread[:n]), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)).ReadValue()
	if !complete && errors.Is(fault, io.ErrUnexpectedEOF) {
		return j.errorf(j.line, "%w within this JSON value", ErrTruncated)
	}
	syntax, _ := errors.AsType[*json.SyntaxError](json.Unmarshal(j.unread[:n], new(json.RawMessage)))
	at := max(int(syntax.Offset)-1, 0)
	if err := j.checkText(n); err != nil {
		return err
	}
	if line := j.lineAt(at); line != j.line {
		return j.errorf(j.line, "the JSON value that begins here is invalid: %v, on line %d", syntax, line)
	}
	return j.errorf(j.line, "invalid JSON: %v", syntax)
}
