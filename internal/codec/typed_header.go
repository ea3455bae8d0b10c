package codec

import (
	"unicode/utf8"

	"galgo"
)

// CutTypedHeader takes the first entry off the user headers of a message, without allocating. It is not ok
// unless key and value have known kinds and data that fit them: producers may send any bytes, and some encrypt them.
func CutTypedHeader(b []byte) (h galgo.Header, rest []byte, ok bool) {
	if h.Key, rest, ok = cutTypedField(b); ok {
		h.Value, rest, ok = cutTypedField(rest)
	}
	return h, rest, ok
}

func cutTypedField(b []byte) (v galgo.Value, rest []byte, ok bool) {
	const head = 5
	if len(b) < head {
		return v, nil, false
	}
	n := le.Uint32(b[1:])
	if n < galgo.ValueMin || n > galgo.ValueMax || int(n) > len(b)-head {
		return v, nil, false
	}
	v = galgo.Value{Kind: galgo.ValueKind(b[0]), Data: b[head : head+n]}
	return v, b[head+n:], v.Kind == galgo.KindRaw || v.Kind == galgo.KindString && utf8.Valid(v.Data) || v.Kind.Width() == int(n)
}
