// Package record stores in user headers the parts of a Kafka record that a galgo message lacks: a key, a null value, a
// timestamp far from the others in its batch, and empty or long headers. docs/internals/decisions/0031-kafka-records.md gives the
// reasons, and docs/internals/formats.md the encoding.
package record

import (
	"bytes"
	"encoding/binary"
	"strconv"
	"unicode/utf8"

	"galgo"
	"galgo/internal/message/codec"
)

// Names of the reserved headers. A number is appended to those that end in a dot, because clients
// read headers into maps and need unique names.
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

// entryOverhead is the size of the kinds and lengths of an entry's name and value.
const entryOverhead = 2 * 5

// TimeSize is how many bytes Writer.Time adds.
const TimeSize = entryOverhead + len(nameTime) + 8

var le = binary.LittleEndian

// Writer appends the user headers of one message. The key comes last.
type Writer struct {
	Bytes  []byte
	suffix int64 // the last number appended to a reserved name

	// A measuring writer appends nothing, and adds to size instead.
	measuring bool
	size      int
}

// Header adds a header. A nil value is null.
func (w *Writer) Header(name, value []byte) {
	if fits(name) && fits(value) && utf8.Valid(name) && !isReserved(name) {
		w.add(name, valueOf(value))
		return
	}
	w.field(nameName, name)
	w.field(nameData, value)
}

// Null marks the empty payload as a null value.
func (w *Writer) Null() { w.entry(nameNull, galgo.BoolValue(true)) }

// Time adds a timestamp in ms that is out of the range of the frame's timestamp delta.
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
		w.suffix++
		text = strconv.AppendInt(text, w.suffix, 10)
	}
	w.add(text, value)
}

func (w *Writer) add(name []byte, value galgo.Value) {
	if w.measuring {
		w.size += entryOverhead + len(name) + len(value.Data)
		return
	}
	w.Bytes = codec.AppendField(codec.AppendField(w.Bytes, galgo.Value{Kind: galgo.KindString, Data: name}), value)
}

func fits(data []byte) bool { return len(data) >= galgo.ValueMin && len(data) <= galgo.ValueMax }

func isReserved(name []byte) bool { return bytes.HasPrefix(name, []byte(reserved)) }

func valueOf(data []byte) galgo.Value {
	if utf8.Valid(data) {
		return galgo.Value{Kind: galgo.KindString, Data: data}
	}
	return galgo.RawValue(data)
}

// AppendKeyed appends user headers followed by a key. It omits the key if the headers are not a
// valid list.
func AppendKeyed(b, headers, key []byte) []byte {
	w := Writer{Bytes: append(b, headers...)}
	if IsList(headers) {
		w.Key(key)
	}
	return w.Bytes
}
