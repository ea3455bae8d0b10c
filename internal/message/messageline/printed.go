package messageline

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"galgo"
	"galgo/internal/api/when"
	"galgo/internal/message/codec"
	"galgo/internal/message/record"
)

// This file writes the older form of a line. message poll, tail and topic export keep it, because scripts read their output.

// PrintedHeader is a header in the older form.
type PrintedHeader struct {
	Key      string
	KeyType  string // empty if it is string
	Kind     string
	Value    *string
	Verbatim bool
}

// undecodableName is the key of the only header in the older form if the user headers are not a list.
const undecodableName = "(undecodable)"

// Printed writes the older form of a record, and of the message from which it was decoded.
func (w *Writer) Printed(r *galgo.Record, m *galgo.Message) { w.printed(r, m, false) }

// Exported is Printed for an export. It loses nothing, and is no longer than LengthMax.
func (w *Writer) Exported(r *galgo.Record, m *galgo.Message) { w.printed(r, m, true) }

func (w *Writer) printed(r *galgo.Record, m *galgo.Message, isExport bool) {
	headers, origin := PrintedHeaders(r, m), r.Time
	isStored := isExport && (!haveText(r.Headers) || len(r.Key) > headerTextMax || slices.ContainsFunc(headers, mayBeMisread))
	if isStored {
		origin = record.TimeOf(m.Timestamp) // Any other time of the record is in the stored headers.
	}
	w.Number(`{"partition_id":`, uint64(r.Partition))
	w.Number(`,"offset":`, r.Offset)
	w.printedTime(`,"timestamp":"`, &w.stored, r.StoredAt)
	if !isExport || !needsMicros(origin) {
		w.printedTime(`,"origin_timestamp":"`, &w.sent, origin)
	}
	w.RawStr(`,"id":"`)
	w.Buf = AppendPrintedID(w.Buf, m.ID)
	w.Number(`","length":`, uint64(len(r.Value)))
	w.printedBytes(`,"payload":`, r.Value, isExport && len(r.Value) > valueTextMax)
	if !isStored {
		w.printedHeaders(headers)
		w.printedKey(r)
	}
	if needsMicros(origin) {
		w.RawStr(`,"origin_timestamp_us":"`)
		w.Buf = append(appendMicros(w.Buf, origin), '"')
	}
	if isStored {
		w.base64(`,"headers_base64":`, m.UserHeaders)
	}
	w.RawStr("}")
}

// mayBeMisread reports whether the text of a header may not give its bytes back, as that of a key that is no string.
func mayBeMisread(h PrintedHeader) bool { return h.Key == undecodableName || h.KeyType != "" }

// AppendPrintedID appends an id in hexadecimal, as the number that the protocol defines.
func AppendPrintedID(b []byte, id galgo.MessageID) []byte {
	slices.Reverse(id[:])
	return hex.AppendEncode(b, id[:])
}

func (w *Writer) printedTime(before string, cache *dateCache, t time.Time) {
	w.RawStr(before)
	if t.IsZero() {
		w.RawStr(when.Unset)
	} else {
		w.Raw(cache.of(t))
	}
	w.RawStr(`"`)
}

// printedBytes writes an object with text if the bytes are UTF-8, and with base64 if not.
func (w *Writer) printedBytes(before string, data []byte, inBase64 bool) {
	w.RawStr(before)
	switch {
	case len(data) == 0:
		w.RawStr("{")
	case inBase64 || !utf8.Valid(data):
		w.base64(`{"base64":`, data)
	default:
		w.RawStr(`{"text":`)
		w.ByteStr(data)
	}
	w.RawStr("}")
}

func (w *Writer) printedKey(r *galgo.Record) {
	switch {
	case r.Key != nil:
		w.printedBytes(`,"key":`, r.Key, false)
	case r.Tombstone: // A reader refuses a tombstone whose key may have been forgotten.
		w.RawStr(`,"key":null`)
	}
	if r.Tombstone {
		w.RawStr(`,"tombstone":true`)
	}
}

func (w *Writer) printedHeaders(all []PrintedHeader) {
	if len(all) == 0 {
		return
	}
	text := func(before, s string) {
		w.RawStr(before)
		w.Str(strings.ToValidUTF8(s, "\uFFFD"))
	}
	w.RawStr(`,"headers":[`)
	for _, h := range all {
		text(`{"key":`, h.Key)
		if h.KeyType != "" {
			text(`,"key_type":`, h.KeyType)
		}
		text(`,"kind":`, h.Kind)
		if h.Value == nil {
			w.RawStr(`,"value":null`)
		} else {
			text(`,"value":`, *h.Value)
		}
		if h.Verbatim {
			w.RawStr(`,"verbatim":true`)
		}
		w.RawStr("},")
	}
	w.EndArray()
}

// EscapeSeparators escapes U+2028 and U+2029 in what was written, because some languages split lines at them.
func (w *Writer) EscapeSeparators() {
	if bytes.Contains(w.Buf, []byte("\xe2\x80")) {
		escaped := bytes.ReplaceAll(w.Buf, []byte("\u2028"), []byte(`\u2028`))
		w.Buf = append(w.Buf[:0], bytes.ReplaceAll(escaped, []byte("\u2029"), []byte(`\u2029`))...)
	}
}

// PrintedHeaders returns the headers of a record, which was decoded from the message, as the older form shows them.
func PrintedHeaders(r *galgo.Record, m *galgo.Message) []PrintedHeader {
	if !record.HaveText(r.Headers) {
		others, _ := record.CutKey(m.UserHeaders)
		return storedHeaders(others)
	}
	all := make([]PrintedHeader, len(r.Headers))
	for i := range r.Headers {
		all[i] = printedHeaderOf(&r.Headers[i])
	}
	return all
}

func printedHeaderOf(h *galgo.RecordHeader) PrintedHeader {
	text := func(b []byte, kind galgo.ValueKind) string {
		if kindOf(b, kind) == galgo.KindRaw {
			return hex.EncodeToString(b)
		}
		return string(b)
	}
	p := PrintedHeader{Key: text([]byte(h.Name), h.NameKind), Kind: kindOf(h.Value, h.Kind).String(), Verbatim: isVerbatim(h)}
	if kind := kindOf([]byte(h.Name), h.NameKind); kind != galgo.KindString {
		p.KeyType = kind.String()
	}
	if h.Value != nil {
		p.Value = new(text(h.Value, h.Kind))
	}
	return p
}

// storedHeaders prints user headers entry by entry, for those that only Iggy's protocol can send.
func storedHeaders(stored []byte) (all []PrintedHeader) {
	if !record.IsList(stored) {
		return []PrintedHeader{{Key: undecodableName, Kind: galgo.KindRaw.String(), Value: new(hex.EncodeToString(stored))}}
	}
	for h, rest, ok := codec.CutHeader(stored); ok; h, rest, ok = codec.CutHeader(rest) {
		all = append(all, PrintedHeader{Key: h.Key.String(), Kind: h.Value.Kind.String(), Value: new(h.Value.String())})
	}
	return all
}
