package messageline

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/go-faster/jx"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/message/jsonscan"
)

var errHeaderForm = errors.New(`want a list such as [{"key": "n", "type": "uint32", "value": "7"}]`)

func (r *Reader) raw() ([]byte, error) {
	raw, err := r.d.Raw()
	return bytes.TrimLeft(raw, jsonscan.Space), err
}

// appended returns what a buffer has from start on. It is never nil, which would stand for null.
func appended(b []byte, start int) []byte {
	if len(b) == start {
		return []byte{}
	}
	return b[start:len(b):len(b)]
}

// text appends a string to a buffer, and returns it.
func (r *Reader) text(to *[]byte) (_ []byte, err error) {
	if kind := r.d.Next(); kind != jx.String {
		return nil, fmt.Errorf("is a JSON %v, want a string", kind)
	}
	start, before := len(*to), *r.d
	if *to, err = r.d.StrAppend(*to); err != nil {
		return nil, err
	}
	if bytes.Contains((*to)[start:], []byte("\ufffd")) { // The parser substitutes U+FFFD for an unpaired surrogate.
		*r.d = before
		if written, _ := r.raw(); jsonscan.HasHalfPair(written) {
			return nil, jsonscan.ErrHalfPair
		}
	}
	return appended(*to, start), nil
}

// scalar reads a string, or a number or bool as it is written.
func (r *Reader) scalar(to *[]byte) ([]byte, error) {
	if kind := r.d.Next(); kind == jx.Number || kind == jx.Bool {
		return r.raw()
	}
	return r.text(to)
}

func (r *Reader) base64(to *[]byte) ([]byte, error) {
	if r.d.Next() == jx.String {
		if b, err := r.d.Base64Append(*to); err == nil {
			start := len(*to)
			*to = b
			return appended(b, start), nil
		}
	}
	return nil, errors.New("want a string of standard base64, with its padding")
}

func (r *Reader) number() (uint64, bool) {
	text, _ := r.raw()
	n, ok := codec.ParseUint128(text)
	return n.Low, ok && n.High == 0
}

func (r *Reader) bool() (bool, error) {
	b, err := r.d.Bool()
	if err != nil {
		return false, errors.New("want true or false")
	}
	return b, nil
}

// key refuses an empty string, because forms and assistants send it for no key, and all would go to one partition.
func (r *Reader) key() ([]byte, error) {
	if r.d.Next() == jx.Object {
		return r.printedBytes()
	}
	key, err := r.scalar(&r.Buf)
	if err == nil && len(key) == 0 {
		err = errors.New(`has 0 bytes; leave it out, or give an empty key as "key_base64": ""`)
	}
	return key, err
}

// printedBytes reads what Writer.printedBytes writes.
func (r *Reader) printedBytes() ([]byte, error) {
	const want = `want an object with either "text" or "base64"`
	kind := r.d.Next()
	each, err := r.d.ObjIter()
	if err != nil {
		return nil, fmt.Errorf("is a JSON %v, %s", kind, want)
	}
	all := []byte{}
	for each.Next() {
		var part []byte
		switch name := lower(make([]byte, 0, 32), each.Key()); {
		case string(name) != "text" && string(name) != "base64":
			err = fmt.Errorf("has the member %.60q, %s", each.Key(), want)
		case r.d.Next() == jx.Null:
			err = r.d.Skip()
		case string(name) == "text":
			part, err = r.text(&r.Buf)
		default:
			part, err = r.base64(&r.Buf)
		}
		switch {
		case err != nil:
			return nil, err
		case len(part) > 0 && len(all) > 0:
			return nil, errors.New(want)
		case len(part) > 0:
			all = part
		}
	}
	return all, nil
}

func (r *Reader) headerList(m *members) error {
	each, err := r.d.ArrIter()
	if err != nil {
		return errHeaderForm
	}
	for n := 0; each.Next(); n++ {
		h, printed, err := r.header()
		if err != nil {
			return err
		}
		if n == 0 {
			m.lists++
		}
		if n == 0 && printed && string(h.Name) == undecodableName && h.Kind == galgo.KindRaw && r.atListEnd() {
			r.headers.Bytes, err = parseField(r.headers.Bytes, h.Kind, h.Value)
		} else {
			err = h.Store(&r.headers)
		}
		if err != nil {
			return fmt.Errorf("header %.40q: %w", string(h.Name), err)
		}
	}
	return nil
}

// atListEnd reports whether the element that was just read is the last of its array.
func (r *Reader) atListEnd() bool {
	ahead := *r.d
	more, _ := ahead.Elem()
	return !more
}

// header reads one header, which is valid until the next. printed reports that it has the older form.
func (r *Reader) header() (h Header, printed bool, err error) {
	each, err := r.d.ObjIter()
	if err != nil {
		return h, false, errHeaderForm
	}
	r.scratch = r.scratch[:0]
	h = Header{NameKind: galgo.KindString, Kind: galgo.KindString}
	hasValue := false
	for each.Next() {
		switch name := lower(make([]byte, 0, 32), each.Key()); string(name) {
		case "key":
			h.Name, err = r.scalar(&r.scratch)
		case "value":
			hasValue = true
			if r.d.Next() == jx.Null {
				h.Value, err = nil, r.d.Skip()
			} else {
				h.Value, err = r.scalar(&r.scratch)
			}
		case "key_type":
			h.NameKind, err = r.kind()
		case "type", "kind":
			h.Kind, err = r.kind()
			printed = string(name) == "kind"
		case "verbatim":
			h.Verbatim, err = r.bool()
		default:
			err = errors.New("a header has no such member")
		}
		if err != nil {
			return h, printed, fmt.Errorf("%.60q: %w", each.Key(), err)
		}
	}
	if h.Name == nil || !hasValue {
		return h, printed, errors.New(`a header needs "key" and "value"; the value may be null`)
	}
	return h, printed, nil
}

func (r *Reader) kind() (galgo.ValueKind, error) {
	name, err := r.scalar(&r.scratch)
	if err != nil {
		return 0, err
	}
	return ParseKind(name)
}
