package classic

import (
	"unicode/utf8"

	"galgo"
)

// User headers are entries back to back. Up to G6 the keys are text and have no kind; in
// stored messages they have one, as since G7:
//
//	stored  [u8 key kind][u32 length, key][u8 value kind][u32 length, value]
//	G6, G5               [u32 length, key][u8 value kind][u32 length, value]

// hasKeyKinds reports whether the client encodes user headers in the stored format.
func (g Generation) hasKeyKinds() bool { return g >= G7 }

// cutData cuts [u32 length][data] off b. ok is false unless the data have 1..255 bytes.
func cutData(b []byte) (data, rest []byte, ok bool) {
	if len(b) < 4 {
		return nil, nil, false
	}
	n := le.Uint32(b)
	if n < galgo.ValueMin || n > galgo.ValueMax || int(n) > len(b)-4 {
		return nil, nil, false
	}
	return b[4 : 4+n], b[4+n:], true
}

// cutEntry cuts an entry without a key kind off b.
func cutEntry(b []byte) (key, rest []byte, ok bool) {
	key, rest, ok = cutData(b)
	if !ok || len(rest) == 0 {
		return nil, nil, false
	}
	_, rest, ok = cutData(rest[1:])
	return key, rest, ok
}

// countEntries is the number of entries without key kinds that make up b.
func countEntries(b []byte) (n int, ok bool) {
	for ok = true; ok && len(b) > 0; n++ {
		_, b, ok = cutEntry(b)
	}
	return n, ok
}

// appendKeyKinds appends the entries, adding a kind to each key. countEntries has validated them.
func appendKeyKinds(b, entries []byte) []byte {
	for len(entries) > 0 {
		_, rest, _ := cutEntry(entries)
		b = append(b, byte(galgo.KindString))
		b = append(b, entries[:len(entries)-len(rest)]...)
		entries = rest
	}
	return b
}

// appendTextKeys appends the stored entries that have text keys, without the key kinds. The headers
// of newer producers are stored unvalidated, so a malformed entry ends the list.
func appendTextKeys(b, stored []byte) []byte {
	for len(stored) > 0 {
		entry := stored[1:]
		key, rest, ok := cutEntry(entry)
		if !ok {
			break
		}
		if galgo.ValueKind(stored[0]) == galgo.KindString && utf8.Valid(key) {
			b = append(b, entry[:len(entry)-len(rest)]...)
		}
		stored = rest
	}
	return b
}
