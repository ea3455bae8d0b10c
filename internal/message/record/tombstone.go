package record

import (
	"errors"

	"galgo"
	"galgo/internal/message/codec"
)

// IsTombstone reports whether a message has a null value, which in a compacted topic deletes its key. It agrees with
// Record.Read, and does not allocate.
func IsTombstone(payload, headers []byte) (null bool) {
	if len(payload) > 0 {
		return false
	}
	for len(headers) > 0 {
		h, rest, ok := codec.CutHeader(headers)
		if !ok {
			return false
		}
		if string(h.Key.Data) == nameNull && is(h.Value, galgo.KindBool) {
			null = h.Value.Data[0] != 0
		}
		headers = rest
	}
	return null
}

// The errors of AppendTombstone.
var (
	ErrNoKey   = errors.New("a tombstone needs a key")
	ErrNotList = errors.New("the headers of a tombstone must be a list, because its key is stored among them")
)

// AppendTombstone appends the user headers of a tombstone, whose payload must be empty.
//
// Headers that were read from a tombstone have its mark already. They get no second one, so that a copy has the bytes
// of its original, and they need no key, because Kafka's null values do not.
func AppendTombstone(b, headers, key []byte) ([]byte, error) {
	if IsTombstone(nil, headers) {
		return AppendKeyed(b, headers, key), nil
	}
	if key == nil {
		return b, ErrNoKey
	}
	w := Writer{Bytes: append(b, headers...)}
	w.Null()
	w.Key(key)
	if !IsTombstone(nil, w.Bytes[len(b):]) {
		return b, ErrNotList
	}
	return w.Bytes, nil
}
