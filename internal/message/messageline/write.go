package messageline

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"strconv"
	"unicode/utf8"

	"github.com/go-faster/jx"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/message/jsonscan"
	"galgo/internal/message/record"
	"galgo/internal/sys/buffer"
)

// Values, keys and headers beyond these sizes are written in base64, because their text can be two to six times as long.
const (
	valueTextMax  = 16 << 20
	headerTextMax = 4 << 20
)

// Encoding says which members may hold a value.
type Encoding string

// The encodings. Any other is Auto.
const (
	Auto   Encoding = "auto"   // the first of json, text and base64 that keeps every byte
	Text   Encoding = "text"   // never json, so the value survives tools that reformat the line
	Base64 Encoding = "base64" // only base64
)

// Style says how values are written. The zero value writes them whole, in the encoding Auto.
type Style struct {
	Encoding Encoding
	Truncate bool
	Preview  uint64 // the bytes that Truncate keeps
}

// Writer appends lines to Buf, without line feeds. Once its buffers have grown, it does not allocate.
type Writer struct {
	jx.Writer
	parser       jx.Decoder
	scratch      []byte
	stored, sent dateCache
	sawInvalid   bool // a value looked like JSON but was not
	hasJSON      bool // the last line has the member json
}

// Reset empties Buf, and keeps the buffers.
func (w *Writer) Reset() {
	w.parser.ResetBytes(nil)
	w.Buf, w.sawInvalid = w.Buf[:0], false
}

// Held returns the capacity of the buffers in bytes.
func (w *Writer) Held() int { return cap(w.Buf) + cap(w.scratch) }

// Record writes a record. The line has an id and a time of sending only if the producer gave them.
func (w *Writer) Record(r *galgo.Record, s Style) {
	w.position(r)
	if !r.Time.IsZero() {
		w.sentAt(r)
	}
	if r.ID != (galgo.MessageID{}) {
		w.id(r.ID)
	}
	w.content(r, s)
}

// Complete writes a record with the members that /v1 always has. storedID is the id of the stored message. The member
// placeholders lists those whose values do not come from the producer.
func (w *Writer) Complete(r *galgo.Record, storedID galgo.MessageID, s Style) {
	w.position(r)
	w.sentAt(r)
	w.id(storedID)
	switch noID, noTime := r.ID == (galgo.MessageID{}), r.Time.IsZero(); {
	case noID && noTime:
		w.RawStr(`,"placeholders":["sent_at","id"]`)
	case noID:
		w.RawStr(`,"placeholders":["id"]`)
	case noTime:
		w.RawStr(`,"placeholders":["sent_at"]`)
	}
	w.content(r, s)
}

// Number writes a number after other text.
func (w *Writer) Number(before string, n uint64) {
	w.Buf = strconv.AppendUint(append(w.Buf, before...), n, 10)
}

// EndArray closes an array that has a comma after each element.
func (w *Writer) EndArray() { w.Buf = append(bytes.TrimSuffix(w.Buf, []byte(",")), ']') }

func (w *Writer) position(r *galgo.Record) {
	w.ObjStart()
	if r.Topic != "" {
		w.RawStr(`"topic":`)
		w.Str(r.Topic)
		w.Comma()
	}
	w.Number(`"partition":`, uint64(r.Partition))
	w.Number(`,"offset":`, r.Offset)
	w.RawStr(`,"time":"`)
	w.Buf = append(append(w.Buf, w.stored.of(r.StoredAt)...), '"')
}

func (w *Writer) sentAt(r *galgo.Record) {
	w.RawStr(`,"sent_at":"`)
	w.Buf = append(append(w.Buf, w.sent.of(r.Time)...), '"')
	if needsMicros(r.Time) {
		w.RawStr(`,"sent_at_us":"`)
		w.Buf = append(appendMicros(w.Buf, r.Time), '"')
	}
}

func (w *Writer) id(id galgo.MessageID) {
	w.RawStr(`,"id":"`)
	w.Buf = append(codec.Uint128Of(id).Append(w.Buf), '"')
}

func (w *Writer) content(r *galgo.Record, s Style) {
	w.Number(`,"size":`, uint64(len(r.Value)))
	switch {
	case len(r.Key) > 0 && len(r.Key) <= headerTextMax && jsonscan.IsText(r.Key):
		w.RawStr(`,"key":`)
		w.ByteStr(r.Key)
	case r.Key != nil:
		w.base64(`,"key_base64":`, r.Key)
	case r.Tombstone: // A reader refuses a tombstone whose key may have been forgotten.
		w.RawStr(`,"key":null`)
	}
	if r.Tombstone {
		w.RawStr(`,"tombstone":true`)
	}
	if len(r.Headers) > 0 {
		w.headers(r.Headers)
	}
	w.value(r.Value, s)
	w.ObjEnd()
}

func (w *Writer) base64(before string, data []byte) {
	w.RawStr(before)
	if len(data) == 0 { // jx writes null for nil
		w.RawStr(`""`)
		return
	}
	w.reserve(base64.StdEncoding.EncodedLen(len(data)))
	w.Base64(data)
}

// reservedFrom is the size from which a buffer that grows step by step would take much more memory than its content.
const reservedFrom = 1 << 20

// reserve makes room for a large value, and for what usually follows it.
func (w *Writer) reserve(size int) {
	const following = 64 << 10
	if size >= reservedFrom && size+following > cap(w.Buf)-len(w.Buf) {
		w.Buf = buffer.Grow(w.Buf, size+following)
	}
}

// quotedSize returns about the length of a text as a JSON string.
func quotedSize(text []byte) int {
	size := len(text)
	for _, escaped := range []byte("\"\\\n\r\t") {
		size += bytes.Count(text, []byte{escaped})
	}
	return size
}

func (w *Writer) headers(all []galgo.RecordHeader) {
	if !haveText(all) {
		// Headers that were decoded always encode. Others that do not are written as well as text allows.
		if _, stored, err := record.Encode(w.scratch[:0], &galgo.Record{Headers: all}); err == nil {
			w.scratch = stored
			w.base64(`,"headers_base64":`, stored)
			return
		}
	}
	w.RawStr(`,"headers":[`)
	for i := range all {
		h := &all[i]
		w.scratch = append(w.scratch[:0], h.Name...)
		nameKind, kind := kindOf(w.scratch, h.NameKind), kindOf(h.Value, h.Kind)
		w.field(`{"key":`, w.scratch, nameKind)
		if nameKind != galgo.KindString {
			w.RawStr(`,"key_type":`)
			w.Str(nameKind.String())
		}
		if isVerbatim(h) {
			w.RawStr(`,"verbatim":true`)
		}
		w.RawStr(`,"type":`)
		w.Str(kind.String())
		if h.Value == nil {
			w.RawStr(`,"value":null`)
		} else {
			w.field(`,"value":`, h.Value, kind)
		}
		w.RawStr("},")
	}
	w.EndArray()
}

func (w *Writer) field(before string, text []byte, kind galgo.ValueKind) {
	w.RawStr(before)
	if kind == galgo.KindRaw {
		w.Buf = append(hex.AppendEncode(append(w.Buf, '"'), text), '"')
	} else {
		w.ByteStr(text)
	}
}

func (w *Writer) value(whole []byte, s Style) {
	shown := whole
	w.hasJSON = false
	if s.Truncate {
		shown = whole[:min(uint64(len(whole)), s.Preview)]
	}
	text, cut := shown, len(shown) < len(whole)
	if cut {
		w.RawStr(`,"truncated":true`)
		for len(text) > max(0, len(shown)-utf8.UTFMax+1) && !utf8.RuneStart(whole[len(text)]) {
			text = text[:len(text)-1]
		}
	}
	if s.Encoding == Base64 || s.Encoding == Text && len(text) > valueTextMax || !utf8.Valid(text) {
		w.base64(`,"base64":`, shown)
		return
	}
	if value := bytes.Trim(whole, jsonscan.Space); !cut && s.Encoding != Text && w.embeds(value) {
		w.hasJSON = true
		w.RawStr(`,"json":`)
		w.reserve(len(value))
		if len(value) == len(whole) && bytes.IndexByte(value, '\n') < 0 && bytes.IndexByte(value, '\r') < 0 {
			w.Raw(value)
			return
		}
		w.Buf = jsonscan.AppendCompact(w.Buf, value) // The line cannot hold its white space, so text has the exact bytes.
	} else if !jsonscan.IsText(text) {
		w.base64(`,"base64":`, shown)
		return
	}
	w.RawStr(`,"text":`)
	if len(text) >= reservedFrom {
		w.reserve(quotedSize(text))
	}
	w.ByteStr(text)
}

// embeds reports whether a value is JSON that no usual parser refuses. null is excluded, because many clients cannot
// tell it from an absent member.
func (w *Writer) embeds(p []byte) bool {
	if !jsonscan.MayBeValue(p) {
		return false
	}
	if w.sawInvalid { // jx is faster on valid text, but wraps an error once for each level of nesting.
		return json.Valid(p) && jsonscan.IsPortable(p)
	}
	w.sawInvalid = !jsonscan.IsValue(&w.parser, p)
	return !w.sawInvalid && jsonscan.IsPortable(p)
}
