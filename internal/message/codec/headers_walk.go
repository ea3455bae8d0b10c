package codec

import "galgo"

// CutHeader splits the first entry off a message's user headers, without allocating. It returns
// false if b does not start with a valid entry.
func CutHeader(b []byte) (h galgo.Header, rest []byte, ok bool) {
	if h.Key, rest, ok = cutField(b); ok {
		h.Value, rest, ok = cutField(rest)
	}
	return h, rest, ok
}

func cutField(b []byte) (v galgo.Value, rest []byte, ok bool) {
	const head = 5 // kind and length
	if len(b) < head || b[0] == 0 {
		return v, nil, false
	}
	n := le.Uint32(b[1:])
	if n < galgo.ValueMin || n > galgo.ValueMax || int(n) > len(b)-head {
		return v, nil, false
	}
	return galgo.Value{Kind: galgo.ValueKind(b[0]), Data: b[head : head+n]}, b[head+n:], true
}
