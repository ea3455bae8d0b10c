package record

import (
	"bytes"
	"encoding/hex"
	"unicode/utf8"

	"galgo"
	"galgo/internal/message/codec"
)

// Record is the Kafka view of a message's user headers. Its byte slices are valid until the next
// Read.
type Record struct {
	Key     []byte // nil: none
	Headers []Header
	Null    bool
	Timed   bool
	Time    int64 // ms, if Timed

	scratch []byte
}

// Header is an untyped header, as in Kafka. A nil value is null.
type Header struct{ Name, Value []byte }

var rawName = []byte(nameRaw)

// Read decodes user headers and never fails. A reserved header that Writer could not have produced
// counts as an ordinary header. If the bytes are not a list of headers, they become the value of a
// single header.
func (r *Record) Read(headers []byte) {
	r.reset()
	for rest := headers; len(rest) > 0; {
		h, next, ok := codec.CutHeader(rest)
		if !ok {
			r.reset()
			r.Headers = append(r.Headers, Header{rawName, headers})
			return
		}
		if rest, ok = r.takeReserved(h, next); !ok {
			r.Headers, rest = append(r.Headers, Header{r.name(h.Key), r.text(h.Value)}), next
		}
	}
}

func (r *Record) reset() { *r = Record{Headers: r.Headers[:0], scratch: r.scratch[:0]} }

func (r *Record) takeReserved(h galgo.Header, rest []byte) (_ []byte, ok bool) {
	switch name, v := h.Key.Data, h.Value; {
	case string(name) == nameKey:
		key, rest, ok := r.field(v, rest)
		if ok {
			r.Key = key
		}
		return rest, ok
	case string(name) == nameNull && is(v, galgo.KindBool):
		r.Null = v.Data[0] != 0
	case string(name) == nameTime && is(v, galgo.KindInt64):
		r.Timed, r.Time = true, int64(le.Uint64(v.Data))
	case bytes.HasPrefix(name, []byte(nameName)):
		return r.takeEscaped(v, rest)
	default:
		return nil, false
	}
	return rest, true
}

func (r *Record) takeEscaped(first galgo.Value, rest []byte) (_ []byte, ok bool) {
	var h Header
	h.Name, rest, ok = r.field(first, rest)
	if !ok || h.Name == nil {
		return nil, false
	}
	if first, rest, ok = cutNamed(rest, nameData); !ok {
		return nil, false
	}
	h.Value, rest, ok = r.field(first, rest)
	if ok {
		r.Headers = append(r.Headers, h)
	}
	return rest, ok
}

// field decodes the output of Writer.field. first is the value of its first entry.
func (r *Record) field(first galgo.Value, rest []byte) (data, _ []byte, ok bool) {
	if !is(first, galgo.KindInt32) {
		return first.Data, rest, first.Kind == galgo.KindString || first.Kind == galgo.KindRaw
	}
	length, start := int(int32(le.Uint32(first.Data))), len(r.scratch)
	switch length {
	case -1:
		return nil, rest, true
	case 0:
		return []byte{}, rest, true
	}
	for len(r.scratch)-start < length {
		var part galgo.Value
		if part, rest, ok = cutNamed(rest, namePart); !ok {
			return nil, nil, false
		}
		r.scratch = append(r.scratch, part.Data...)
	}
	return r.scratch[start:], rest, len(r.scratch)-start == length
}

func cutNamed(b []byte, prefix string) (_ galgo.Value, rest []byte, ok bool) {
	h, rest, ok := codec.CutHeader(b)
	return h.Value, rest, ok && bytes.HasPrefix(h.Key.Data, []byte(prefix))
}

func is(v galgo.Value, kind galgo.ValueKind) bool {
	return v.Kind == kind && len(v.Data) == kind.Width()
}

// name returns a header's key as text, in hexadecimal if it is not UTF-8, because some clients fail
// on that.
func (r *Record) name(v galgo.Value) []byte {
	if text := r.text(v); utf8.Valid(text) {
		return text
	}
	start := len(r.scratch)
	r.scratch = hex.AppendEncode(r.scratch, v.Data)
	return r.scratch[start:]
}

// text formats a number or bool, so that Kafka's tools can display it. Other values are returned
// unchanged.
func (r *Record) text(v galgo.Value) []byte {
	if v.Kind.Width() != len(v.Data) {
		return v.Data
	}
	start := len(r.scratch)
	r.scratch = codec.AppendValueText(r.scratch, v)
	return r.scratch[start:]
}

// CutKey removes the record key from the end of user headers. key is nil if the headers hold no record key.
func CutKey(headers []byte) (others, key []byte) {
	var r Record
	for rest := headers; ; {
		h, next, ok := codec.CutHeader(rest)
		if !ok {
			return headers, nil
		}
		if string(h.Key.Data) == nameKey {
			if key, behind, ok := r.field(h.Value, next); ok && key != nil && len(behind) == 0 {
				return headers[:len(headers)-len(rest)], key
			}
		}
		rest = next
	}
}
