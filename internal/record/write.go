// Package record keeps in user headers what a Kafka record has and a message has not: a key, a null value, a time far
// from the others of its batch, and headers that are empty or long. Decision 31 has the reasons, docs/formats.md the
// bytes.
package record

import (
	"bytes"
	"encoding/binary"
	"strconv"
	"unicode/utf8"

	"galgo"
	"galgo/internal/codec"
)

// Names of the reserved headers. A number follows those that end in a dot, since clients read headers into maps.
const (
	reserved = "galgo."
	nameKey  = reserved + "key"
	nameNull = reserved + "null"
	nameTime = reserved + "time"
	nameName = reserved + "name."
	nameData = reserved + "data."
	namePart = reserved + "part."
	nameRaw  = reserved + "headers" // never stored: see Record.Read
)

// TimeSize is how many bytes Writer.Time adds.
const TimeSize = 5 + len(nameTime) + 5 + 8

var le = binary.LittleEndian

// Writer appends the user headers of one message. The key comes last.
type Writer struct {
	Bytes    []byte
	numbered int64
}

// Header adds a header. A nil value is null.
func (w *Writer) Header(name, value []byte) {
	if fits(name) && fits(value) && utf8.Valid(name) && !isReserved(name) {
		w.Bytes = codec.AppendField(codec.AppendField(w.Bytes, galgo.Value{Kind: galgo.KindString, Data: name}), valueOf(value))
		return
	}
	w.field(nameName, name)
	w.field(nameData, value)
}

// Null says that the empty payload stands for no value at all.
func (w *Writer) Null() { w.entry(nameNull, galgo.BoolValue(true)) }

// Time adds a time in ms that the frame cannot hold.
func (w *Writer) Time(ms int64) {
	w.entry(nameTime, galgo.Value{Kind: galgo.KindInt64, Data: le.AppendUint64(make([]byte, 0, 8), uint64(ms))})
}

// Key adds a key, unless it is nil.
func (w *Writer) Key(key []byte) {
	if key != nil {
		w.field(nameKey, key)
	}
}

// field adds bytes of any length: as one entry if they fit, else as their length and parts.
func (w *Writer) field(name string, data []byte) {
	if fits(data) {
		w.entry(name, valueOf(data))
		return
	}
	length := int32(len(data))
	if data == nil {
		length = -1
	}
	w.entry(name, galgo.Value{Kind: galgo.KindInt32, Data: le.AppendUint32(make([]byte, 0, 4), uint32(length))})
	for len(data) > 0 {
		n := min(len(data), galgo.ValueMax)
		w.entry(namePart, valueOf(data[:n]))
		data = data[n:]
	}
}

func (w *Writer) entry(name string, value galgo.Value) {
	text := append(make([]byte, 0, 32), name...)
	if name[len(name)-1] == '.' {
		w.numbered++
		text = strconv.AppendInt(text, w.numbered, 10)
	}
	w.Bytes = codec.AppendField(codec.AppendField(w.Bytes, galgo.Value{Kind: galgo.KindString, Data: text}), value)
}

func fits(data []byte) bool { return len(data) >= galgo.ValueMin && len(data) <= galgo.ValueMax }

func isReserved(name []byte) bool { return bytes.HasPrefix(name, []byte(reserved)) }

func valueOf(data []byte) galgo.Value {
	if utf8.Valid(data) {
		return galgo.Value{Kind: galgo.KindString, Data: data}
	}
	return galgo.RawValue(data)
}

// AppendKeyed appends user headers and a key. It leaves the key out where it would spoil them: if they are no list of
// headers, or would grow beyond their limit.
func AppendKeyed(b, headers, key []byte) []byte {
	w := Writer{Bytes: append(b, headers...)}
	for rest, ok := headers, true; len(rest) > 0; {
		if _, rest, ok = codec.CutHeader(rest); !ok {
			return w.Bytes
		}
	}
	if w.Key(key); len(w.Bytes)-len(b) > codec.UserHeadersMax {
		return w.Bytes[:len(b)+len(headers)]
	}
	return w.Bytes
}
