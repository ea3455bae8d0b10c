package v1

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"sync"
	"unicode/utf8"

	"github.com/go-faster/jx"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/fetch"
	"galgo/internal/codec"
	"galgo/internal/record"
)

const (
	pooledMax = 4 << 20
	// depthMax limits the nesting of a payload that is embedded as JSON. A deeper one could make a
	// parser reject the whole response.
	depthMax = 48
)

// style is how payloads are shown.
type style struct {
	encoding string // auto or empty, text, base64
	preview  uint64
}

// encoder builds a response with messages.
type encoder struct {
	jx.Writer
	parser       jx.Decoder
	scratch      []byte
	stored, sent timeText
	count, bytes int  // of the messages encoded so far
	sawInvalid   bool // a payload looked like JSON but was invalid
}

// timeText caches the last formatted time, which the messages of a batch share.
type timeText struct {
	µs   uint64
	text []byte
}

func (t *timeText) of(µs uint64) []byte {
	if t.µs != µs || t.text == nil {
		t.µs, t.text = µs, timestamp(µs).append(t.text[:0])
	}
	return t.text
}

var encoders = sync.Pool{New: func() any { return new(encoder) }}

func newEncoder() *encoder { return encoders.Get().(*encoder) }

// done counts the messages as served, and ends the use of the encoder.
func (e *encoder) done(b *broker.Broker) {
	b.Counters().Served(e.count, e.bytes)
	if cap(e.Buf)+cap(e.scratch) <= pooledMax {
		e.parser.ResetBytes(nil)
		e.Buf, e.count, e.bytes, e.sawInvalid = e.Buf[:0], 0, 0, false
		encoders.Put(e)
	}
}

func (e *encoder) number(before string, n uint64) {
	e.Buf = strconv.AppendUint(append(e.Buf, before...), n, 10)
}

// message writes a Message, on one line.
func (e *encoder) message(partition uint32, m *galgo.Message, s style) {
	e.count, e.bytes = e.count+1, e.bytes+len(m.Payload)
	e.number(`{"partition":`, uint64(partition))
	e.number(`,"offset":`, m.Offset)
	e.RawStr(`,"time":"`)
	e.Raw(e.stored.of(m.ServerTimestamp))
	e.RawStr(`","sent_at":"`)
	e.Raw(e.sent.of(m.Timestamp))
	e.RawStr(`","id":"`)
	e.Buf = codec.Uint128Of(m.ID).Append(e.Buf)
	e.number(`","size":`, uint64(len(m.Payload)))
	headers, key := record.CutKey(m.UserHeaders)
	e.key(key)
	if record.IsTombstone(m.Payload, m.UserHeaders) {
		e.RawStr(`,"tombstone":true`)
	}
	if start := len(e.Buf); len(headers) > 0 && !e.headers(headers) {
		e.Buf = append(e.Buf[:start], `,"headers_base64":`...)
		e.Base64(headers)
	}
	e.payload(m.Payload, s)
	e.ObjEnd()
}

func (e *encoder) key(key []byte) {
	switch {
	case key == nil:
	case len(key) > 0 && utf8.Valid(key) && !slices.ContainsFunc(key, isBinary):
		e.RawStr(`,"key":`)
		e.ByteStr(key)
	default:
		e.RawStr(`,"key_base64":`)
		e.Base64(key)
	}
}

func (e *encoder) headers(rest []byte) (ok bool) {
	e.RawStr(`,"headers":[`)
	for len(rest) > 0 {
		var h galgo.Header
		if h, rest, ok = codec.CutHeader(rest); !ok || !codec.HasText(h.Key) || !codec.HasText(h.Value) {
			return false
		}
		e.RawStr(`{"key":`)
		e.ByteStr(e.text(h.Key))
		if h.Key.Kind != galgo.KindString {
			e.RawStr(`,"key_type":`)
			e.Str(h.Key.Kind.String())
		}
		e.RawStr(`,"type":`)
		e.Str(h.Value.Kind.String())
		e.RawStr(`,"value":`)
		e.ByteStr(e.text(h.Value))
		e.RawStr("},")
	}
	e.endArray()
	return true
}

// endArray closes an array that has a comma after each element.
func (e *encoder) endArray() { e.Buf = append(bytes.TrimSuffix(e.Buf, []byte(",")), ']') }

// text formats a value. The result is valid until the next use of the scratch buffer.
func (e *encoder) text(v galgo.Value) []byte {
	e.scratch = codec.AppendValueText(e.scratch[:0], v)
	return e.scratch
}

func (e *encoder) payload(whole []byte, s style) {
	shown := whole[:min(uint64(len(whole)), s.preview)]
	text, cut := shown, len(shown) < len(whole)
	if cut {
		e.RawStr(`,"truncated":true`)
		for len(text) > max(0, len(shown)-utf8.UTFMax+1) && !utf8.RuneStart(whole[len(text)]) {
			text = text[:len(text)-1]
		}
	}
	readable := s.encoding != "base64" && utf8.Valid(text)
	switch {
	case readable && !cut && s.encoding != "text" && e.embeds(whole):
		e.RawStr(`,"json":`)
		e.Raw(whole)
	case readable && !slices.ContainsFunc(text, isBinary):
		e.RawStr(`,"text":`)
		e.ByteStr(text)
	case len(shown) == 0:
		e.RawStr(`,"base64":""`)
	default:
		e.RawStr(`,"base64":`)
		e.Base64(shown)
	}
}

// isBinary reports whether a byte would need a six-byte escape in a JSON string.
func isBinary(c byte) bool { return c < ' ' && c != '\t' && c != '\n' && c != '\r' }

// embeds reports whether a payload can be embedded unchanged in a line of JSON, and extracted with
// the same bytes. null is excluded, because many clients cannot tell it from an absent member.
func (e *encoder) embeds(p []byte) bool {
	if !mayBeJSON(p) || bytes.IndexByte(p, '\n') >= 0 || bytes.IndexByte(p, '\r') >= 0 {
		return false
	}
	if e.sawInvalid { // jx is faster on valid text, but wraps an error once for each level of nesting
		return json.Valid(p) && isPortable(p)
	}
	e.sawInvalid = !isValue(&e.parser, p)
	return !e.sawInvalid && isPortable(p)
}

// isValue reports whether text is exactly one JSON value.
func isValue(parser *jx.Decoder, text []byte) bool {
	parser.ResetBytes(text)
	raw, err := parser.Raw()
	return err == nil && len(raw) == len(text)
}

// mayBeJSON is a quick check that keeps plain text away from the parser, whose errors allocate.
func mayBeJSON(p []byte) bool {
	if len(p) == 0 {
		return false
	}
	switch first, last := p[0], p[len(p)-1]; first {
	case '{':
		return last == '}'
	case '[':
		return last == ']'
	case '"':
		return last == '"'
	}
	return string(p) == "true" || string(p) == "false" || len(bytes.TrimLeft(p, "0123456789+-.eE")) == 0
}

func (e *encoder) gap(g fetch.Gap) {
	e.number(`{"partition":`, uint64(g.Partition))
	e.RawStr(`,"reason":`)
	e.Str(g.Reason)
	if g.Count > 0 {
		e.number(`,"count":`, g.Count)
	}
	e.ObjEnd()
}
