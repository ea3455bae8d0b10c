package record

import (
	"bytes"
	"encoding/hex"
	"math"
	"time"
	"unicode/utf8"

	"galgo"
	"galgo/internal/message/codec"
)

// namesMax bounds the header names that a Decoder remembers. Longer names than a stored one may be are never remembered.
const namesMax = 1024

// Decoder turns messages into records. It allocates only for a header name that it has not seen before.
type Decoder struct {
	reserved Record
	names    map[string]string
	// Keep makes the keys and header values of all records stay valid. Otherwise the next Decode may overwrite them.
	Keep bool
}

// Decode fills r, except for its topic and partition, and reuses the capacity of r.Headers. r shares the memory of m.
func (d *Decoder) Decode(m galgo.Message, r *galgo.Record) {
	d.reserved.reset()
	*r = galgo.Record{Topic: r.Topic, Partition: r.Partition, Offset: m.Offset, Value: m.Payload, Headers: r.Headers[:0],
		Time: TimeOf(m.Timestamp), StoredAt: TimeOf(m.ServerTimestamp)}
	if !IsGeneratedID(m.ID) {
		r.ID = m.ID
	}
	if !d.decodeHeaders(m.UserHeaders, r) {
		r.Headers = append(r.Headers[:0], galgo.RecordHeader{Name: nameRaw, NameKind: galgo.KindRaw, Value: m.UserHeaders})
		return
	}
	r.Key, r.Tombstone = d.reserved.Key, d.reserved.Null && len(m.Payload) == 0
	if d.reserved.Timed {
		r.Time = time.UnixMilli(d.reserved.Time)
	}
	if used := len(d.reserved.scratch); d.Keep {
		d.reserved.scratch = d.reserved.scratch[used:]
	}
}

// TimeOf returns the time of a timestamp of a message. The timestamp 0 is no time.
func TimeOf(µs uint64) time.Time {
	if µs == 0 {
		return time.Time{}
	}
	return time.Unix(int64(µs/1e6), int64(µs%1e6)*1e3)
}

// decodeHeaders returns false if the bytes are not a list of headers.
func (d *Decoder) decodeHeaders(rest []byte, r *galgo.Record) bool {
	for len(rest) > 0 {
		h, next, ok := codec.CutHeader(rest)
		if !ok {
			return false
		}
		if rest, ok = d.reserved.takeReserved(h, next); !ok {
			name, nameKind := d.text(h.Key)
			if h.Key.Kind != galgo.KindString || !utf8.Valid(name) { // Only text is the kind of an untyped name.
				nameKind = h.Key.Kind
			}
			value, kind := d.text(h.Value)
			r.Headers, rest = append(r.Headers, galgo.RecordHeader{Name: d.intern(name), NameKind: nameKind, Value: value, Kind: kind}), next
		} else if joined := d.reserved.Headers; len(joined) > 0 {
			r.Headers = append(r.Headers, galgo.RecordHeader{Name: d.intern(joined[0].Name), Value: joined[0].Value})
			d.reserved.Headers = joined[:0]
		}
	}
	return true
}

// hexMark begins the text of a number or bool whose bytes have no other text that would keep them, such as a NaN.
const hexMark = "hex:"

// text returns the text of a stored name or value, and its kind unless Writer would choose the same.
func (d *Decoder) text(v galgo.Value) ([]byte, galgo.ValueKind) {
	if v.Kind.Width() == 0 {
		if v.Kind == valueOf(v.Data).Kind {
			return v.Data, 0
		}
		return v.Data, v.Kind
	}
	b := d.reserved.scratch
	start := len(b)
	if codec.HasText(v) {
		b = codec.AppendValueText(b, v)
	} else {
		b = hex.AppendEncode(append(b, hexMark...), v.Data)
	}
	d.reserved.scratch = b
	return b[start:len(b):len(b)], v.Kind
}

func (d *Decoder) intern(name []byte) string {
	known, ok := d.names[string(name)]
	if !ok {
		if known = string(name); len(name) <= galgo.ValueMax {
			if d.names == nil || len(d.names) >= namesMax {
				d.names = make(map[string]string)
			}
			d.names[known] = known
		}
	}
	return known
}

// Encode returns the message that stores a record. It appends the user headers to buf, and returns the extended buffer too.
// The message has no id or timestamp unless the record has. Decode returns the same record, with the time in µs, or in ms if it
// is not after 1970.
func Encode(buf []byte, r *galgo.Record) (galgo.Message, []byte, error) {
	if r.Tombstone && len(r.Value) > 0 {
		return galgo.Message{}, buf, galgo.Errorf(galgo.CodeInvalidCommand, "a tombstone cannot have a value")
	}
	m, w := galgo.Message{ID: r.ID, Payload: r.Value}, Writer{Bytes: buf}
	timed := !r.Time.IsZero()
	if seconds := r.Time.Unix(); seconds >= 0 && seconds < math.MaxInt64/1_000_000 && r.Time.UnixMicro() > 0 {
		m.Timestamp, timed = uint64(r.Time.UnixMicro()), false
	}
	if !timed && hasOpaqueHeaders(r) {
		w.Bytes = append(w.Bytes, r.Headers[0].Value...)
	} else {
		for i := range r.Headers {
			if err := w.recordHeader(&r.Headers[i]); err != nil {
				return galgo.Message{}, buf, err
			}
		}
	}
	if r.Tombstone {
		w.Null()
	}
	if timed {
		w.Time(r.Time.UnixMilli())
	}
	w.Key(r.Key)
	m.UserHeaders = w.Bytes[len(buf):len(w.Bytes):len(w.Bytes)]
	return m, w.Bytes, nil
}

// hasOpaqueHeaders reports whether Decode has made the record of a message whose user headers are not a list, such as
// encrypted ones.
func hasOpaqueHeaders(r *galgo.Record) bool {
	return len(r.Headers) == 1 && r.Headers[0].Name == nameRaw && r.Headers[0].NameKind == galgo.KindRaw &&
		r.Key == nil && !r.Tombstone && !IsList(r.Headers[0].Value)
}

// IsList reports whether user headers are a list of headers, which encrypted ones are not.
func IsList(headers []byte) (ok bool) {
	for ok = true; ok && len(headers) > 0; {
		_, headers, ok = codec.CutHeader(headers)
	}
	return ok
}

func (w *Writer) recordHeader(h *galgo.RecordHeader) error {
	name := append(make([]byte, 0, galgo.ValueMax), h.Name...)
	if h.Kind == 0 && h.NameKind == 0 || isReserved(name) { // With its types, a reserved name would be taken for a key or a time.
		w.Header(name, h.Value)
		return nil
	}
	start := len(w.Bytes)
	if !w.typed(name, h.NameKind) || !w.typed(h.Value, h.Kind) {
		w.Bytes = w.Bytes[:start]
		return galgo.Errorf(galgo.CodeInvalidHeaderValue, "header %.60q has a type, so its name and its value %.60q must each be a valid %v of %d to %d bytes",
			h.Name, h.Value, max(h.Kind, h.NameKind), galgo.ValueMin, galgo.ValueMax)
	}
	return nil
}

// typed adds the name or the value of a header that has types. It is the inverse of Decoder.text.
func (w *Writer) typed(text []byte, kind galgo.ValueKind) (ok bool) {
	data, ok := text, true
	switch digits, isHex := bytes.CutPrefix(text, []byte(hexMark)); {
	case kind == 0:
		kind = valueOf(text).Kind
	case kind.Width() == 0:
	case isHex:
		data, ok = codec.ParseValueText(make([]byte, 0, galgo.ValueMax), galgo.KindRaw, digits)
	default:
		data, ok = codec.ParseValueText(make([]byte, 0, galgo.ValueMax), kind, text)
	}
	if ok = ok && fits(data); ok {
		w.Bytes = codec.AppendField(w.Bytes, galgo.Value{Kind: kind, Data: data})
	}
	return ok
}
