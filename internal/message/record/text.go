package record

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"galgo"
)

// IsReserved reports whether a header's name begins like those that hold the other parts of a record.
func IsReserved(name string) bool { return strings.HasPrefix(name, reserved) }

// HaveText reports whether each name and value of decoded headers has a kind of the protocol and a usual text of that
// kind. Only clients of Iggy's protocol can store others.
func HaveText(all []galgo.RecordHeader) bool {
	for i := range all {
		h := &all[i]
		if h.Kind != 0 && !hasText(h.Value, h.Kind) || h.NameKind != 0 && !hasText(append(make([]byte, 0, galgo.ValueMax), h.Name...), h.NameKind) {
			return false
		}
	}
	return !hasOpaqueHeaders(&galgo.Record{Headers: all})
}

func hasText(text []byte, kind galgo.ValueKind) bool {
	if kind == galgo.KindString {
		return utf8.Valid(text)
	}
	return kind == galgo.KindRaw || kind.Known() && !bytes.HasPrefix(text, []byte(hexMark))
}
