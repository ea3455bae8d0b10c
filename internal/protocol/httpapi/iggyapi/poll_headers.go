package iggyapi

import (
	"strings"
	"unicode/utf8"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/httpapi"
)

// headerForms says which encodings of user headers a client reads. A single message in another
// encoding fails its whole poll.
//
//	list    [{"key": VALUE, "value": VALUE}], where VALUE is {"kind": word, "value": base64}
//	map     {"name": VALUE}
//	base64  the stored bytes, if they are not typed entries: the sender has encrypted them
type headerForms uint8

const (
	listOrBase64 headerForms = iota
	listOnly
	mapOnly
)

func formsOf(c httpapi.Client) headerForms {
	rust := c.Context == ""
	switch {
	case rust && c.Version == "0.8.0", c.Context == "java-sdk" && c.Version == "0.6.30":
		return mapOnly
	case rust && c.Version == "0.9.0", strings.HasPrefix(c.Version, "iggy-java-sdk/"):
		return listOnly
	}
	return listOrBase64
}

// choose returns the function that writes the headers, and their length in the client's own
// encoding. If form is nil the member is omitted, which is the only encoding of "none" that all
// clients read.
func (f headerForms) choose(stored []byte) (form func(*pieces, []byte), length int) {
	typed, named := true, 0
	for b := stored; typed && len(b) > 0; {
		h, rest, ok := codec.CutHeader(b)
		if h.Key.Kind == galgo.KindString {
			named += len(b) - len(rest) - 1 // clients that use the map form have no byte for the key kind
		}
		typed, b = ok && isTyped(h.Key) && isTyped(h.Value), rest
	}
	switch {
	case !typed && f == listOrBase64:
		return (*pieces).base64, len(stored)
	case typed && f == mapOnly && named > 0:
		return (*pieces).headerMap, named
	case typed && f != mapOnly && len(stored) > 0:
		return (*pieces).headerList, len(stored)
	}
	return nil, 0
}

// isTyped reports whether the kind is known and the data fit it. The binary protocols store headers unchecked.
func isTyped(v galgo.Value) bool {
	return v.Kind == galgo.KindRaw || v.Kind == galgo.KindString && utf8.Valid(v.Data) || v.Kind.Width() == len(v.Data)
}

func (w *pieces) headerList(stored []byte) {
	for before := `[{"key":`; len(stored) > 0; before = `},{"key":` {
		var h galgo.Header
		h, stored, _ = codec.CutHeader(stored)
		w.value(before, h.Key)
		w.value(`,"value":`, h.Value)
	}
	w.text("}]")
}

func (w *pieces) headerMap(stored []byte) {
	for before := "{"; len(stored) > 0; {
		var h galgo.Header
		h, stored, _ = codec.CutHeader(stored)
		if h.Key.Kind != galgo.KindString {
			continue
		}
		w.quoter.Buf = append(w.b, before...)
		w.quoter.ByteStr(h.Key.Data)
		w.b, before = w.quoter.Buf, ","
		w.value(":", h.Value)
	}
	w.text("}")
}

func (w *pieces) value(before string, v galgo.Value) {
	w.text(before)
	w.text(`{"kind":"`)
	w.text(v.Kind.String())
	w.text(`","value":`)
	w.base64(v.Data)
	w.text("}")
}
