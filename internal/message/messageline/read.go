package messageline

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/go-faster/jx"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/message/jsonscan"
	"galgo/internal/message/record"
)

// Line is a message that was read.
type Line struct {
	// Message is ready to be sent: its user headers hold key and tombstone. record.Decoder makes a record of it. Of the
	// fields that the server sets, it has the offset.
	galgo.Message
	Key       []byte // nil if there is none
	Partition uint32
	// KeyOrigin and ValueOrigin are zero for what the Reader has replaced or encoded.
	KeyOrigin, ValueOrigin Origin
	// The line has these members. Zero is a valid value of each.
	HasPartition, HasID, HasTime bool
	KeyDropped                   bool // the headers are not a list, so they cannot hold the key
	Printed                      bool // the line has the older form
	// Marker is the value of the member MarkerName if the line belongs to an export and is not a message, and otherwise nil.
	Marker     []byte
	MarkerName string
}

// Error says what is wrong with a line.
type Error struct {
	Member string // "" if the fault is not in one
	Err    error
}

func (e *Error) Error() string {
	if e.Member == "" {
		return e.Err.Error()
	}
	return fmt.Sprintf("%q: %v", e.Member, e.Err)
}

func (e *Error) Unwrap() error { return e.Err }

func invalid(member []byte, err error) *Error {
	return &Error{string(member[:min(len(member), 60)]), err}
}

// Errors that callers can give advice on.
var (
	ErrNoObject      = errors.New(`a message is not an object such as {"text": "hello"}`)
	ErrUnknownMember = errors.New("a message has no such member")
	ErrNoValue       = errors.New("want exactly one of json, text and base64, or a tombstone")
	ErrHalfLine      = errors.New("the line ends within an object")
)

// Encoder encodes a key or a value that is given as text or JSON. isCopy says that the line has an offset, so was read from a topic.
type Encoder interface {
	Encode(text, headers []byte, isKey, isCopy bool) ([]byte, error)
	// CheckTombstone refuses a tombstone whose key, once it is encoded, might not be the stored one.
	CheckTombstone() error
}

// Reader reads lines. Once its buffers have grown, it does not allocate for a valid line.
type Reader struct {
	// Buf gets the bytes of each message appended, except for a value in the member json, which stays in the input.
	Buf []byte
	// Key, unless it is nil, replaces the key of each message.
	Key []byte
	// Encoder may be nil. Its errors are returned as they are.
	Encoder Encoder

	parser  jx.Decoder
	d       *jx.Decoder
	headers record.Writer
	scratch []byte
}

// Read reads a line that may be any bytes. The message shares memory only with that line.
func (r *Reader) Read(line []byte) (Line, error) {
	line = bytes.Trim(line, jsonscan.Space)
	if !bytes.HasPrefix(line, []byte("{")) {
		return Line{}, &Error{Err: ErrNoObject}
	}
	if !jsonscan.IsValue(&r.parser, line) {
		switch err := json.NewDecoder(bytes.NewReader(line)).Decode(new(json.RawMessage)); {
		case errors.Is(err, io.ErrUnexpectedEOF):
			return Line{}, &Error{Err: ErrHalfLine}
		case err != nil:
			return Line{}, &Error{Err: fmt.Errorf("the line is not JSON: %w", err)}
		}
		return Line{}, &Error{Err: errors.New("more follows the JSON object on the same line")}
	}
	if !utf8.Valid(line) {
		return Line{}, &Error{Err: errors.New("the text is not UTF-8: convert the input to UTF-8")}
	}
	r.Buf = make([]byte, 0, len(line))
	r.parser.ResetBytes(line)
	return r.Decode(&r.parser)
}

// members is what a line has given so far.
type members struct {
	Line
	json, id         []byte
	time, micros     time.Time
	timeErr          error // counts only without micros, which replace a time that is no date
	length           uint64
	hasLength        bool
	tombstone        bool
	nullKey          bool
	rawKey, rawValue bool // given in base64
	hasOffset        bool
	values, keys     int
	lists, numbers   int // of headers, and of partitions
}

// Decode reads the next value of d, whose input must be valid JSON in UTF-8. Its errors are of the type *Error.
func (r *Reader) Decode(d *jx.Decoder) (Line, error) {
	each, err := d.ObjIter()
	if err != nil {
		return Line{}, &Error{Err: ErrNoObject}
	}
	r.d, r.headers = d, record.Writer{Bytes: r.headers.Bytes[:0]}
	var m members
	for each.Next() {
		if err := r.member(lower(make([]byte, 0, 32), each.Key()), &m); err != nil {
			return Line{}, invalid(each.Key(), err)
		}
	}
	if m.Marker != nil {
		if m.values > 0 || m.json != nil || m.tombstone {
			return Line{}, &Error{Err: errors.New("the line has both a message and an export marker; put each on its own line")}
		}
		return Line{Marker: m.Marker, MarkerName: m.MarkerName}, nil
	}
	if err := m.check(r.scratch[:0]); err != nil {
		return Line{}, err
	}
	if err := r.encode(&m); err != nil {
		return Line{}, err
	}
	if err := r.finish(&m); err != nil {
		return Line{}, err
	}
	return m.Line, nil
}

// lower returns a name in lower case, because imports have always ignored the case of names.
func lower(empty, name []byte) []byte {
	for _, c := range name[:min(len(name), cap(empty))] {
		if c-'A' < 26 {
			c += 'a' - 'A'
		}
		empty = append(empty, c)
	}
	return empty
}

func (r *Reader) member(name []byte, m *members) (err error) {
	switch string(name) {
	case "json":
		if m.json != nil {
			return ErrNoValue
		}
		m.json, err = r.raw()
		return err
	case "payload", "partition_id", "timestamp", "origin_timestamp", "origin_timestamp_us", "length":
		m.Printed = true
	}
	if r.d.Next() == jx.Null { // Tools that write tables as JSON give every row every member.
		m.nullKey = m.nullKey || string(name) == "key"
		if !slices.Contains(nullable, string(name)) {
			return ErrUnknownMember
		}
		return r.d.Skip()
	}
	switch string(name) {
	case "text":
		m.Payload, err = r.text(&r.Buf)
		m.values++
	case "base64":
		m.Payload, err = r.base64(&r.Buf)
		m.rawValue = true
		m.values++
	case "payload":
		m.Payload, err = r.printedBytes()
		m.values++
	case "key":
		m.Printed = m.Printed || r.d.Next() == jx.Object
		m.Key, err = r.key()
		m.keys++
	case "key_base64":
		m.Key, err = r.base64(&r.Buf)
		m.rawKey = true
		m.keys++
	case "headers":
		err = r.headerList(m)
	case "headers_base64":
		var stored []byte
		if stored, err = r.base64(&r.headers.Bytes); len(stored) > 0 {
			m.lists++
		}
	case "tombstone":
		m.tombstone, err = r.bool()
	case "truncated":
		err = errors.New("a part of the payload is missing; read the message without preview")
	default:
		err = r.detail(name, m)
	}
	return err
}

// nullable lists the members that count as absent if they are null.
var nullable = []string{"text", "base64", "payload", "key", "key_base64", "headers", "headers_base64", "tombstone", "truncated", "partition",
	"partition_id", "offset", "id", "sent_at", "origin_timestamp", "sent_at_us", "origin_timestamp_us", "length", "size", "time", "timestamp", "topic", "placeholders", "decoded", "decoded_key",
	"schema_sum", "key_schema_sum"}

// detail reads a member that is not a part of the content.
func (r *Reader) detail(name []byte, m *members) (err error) {
	var text []byte
	r.scratch = r.scratch[:0]
	switch string(name) {
	case "partition", "partition_id":
		n, ok := r.number()
		if !ok || n > math.MaxUint32 {
			return errors.New("want a whole number that is not negative, and has 32 bits")
		}
		m.Partition, m.HasPartition = uint32(n), true
		m.numbers++
	case "offset":
		m.Offset, m.hasOffset = r.number() // Only an export needs it, and checks it.
	case "length":
		if m.length, m.hasLength = r.number(); !m.hasLength {
			return errors.New("want a whole number")
		}
	case "id":
		m.id, err = r.scalar(&r.Buf)
	case "sent_at", "origin_timestamp":
		if text, err = r.scalar(&r.scratch); err == nil && len(text) > 0 {
			m.time, m.timeErr = parseDate(text)
			m.HasTime = true
			if m.timeErr != nil {
				m.timeErr = invalid(name, fmt.Errorf("is %.40q, %w", string(text), m.timeErr))
			}
		}
	case "sent_at_us", "origin_timestamp_us":
		if text, err = r.scalar(&r.scratch); err == nil {
			m.micros, err = parseMicros(text)
			m.HasTime = true
		}
	case "decoded":
		m.ValueOrigin.Decoded, err = r.raw()
	case "schema_sum":
		m.ValueOrigin.Sum, err = r.raw()
	case "key_schema_sum":
		m.KeyOrigin.Sum, err = r.raw()
	case "decoded_key":
		m.KeyOrigin.Decoded, err = r.raw()
	case "topic", "time", "timestamp", "size", "placeholders": // They describe the message where it was read.
		err = r.d.Skip()
	default:
		if !bytes.HasPrefix(name, []byte(MarkerPrefix)) {
			return ErrUnknownMember
		}
		m.MarkerName = string(name)
		m.Marker, err = r.raw()
	}
	return err
}

// check refuses members that contradict each other, and settles those that depend on others.
func (m *members) check(empty []byte) error {
	switch {
	case m.json != nil && m.values == 1 && !sameJSON(empty, m.json, m.Payload):
		return &Error{Err: fmt.Errorf("json and text differ; %w", ErrNoValue)}
	case m.json != nil && m.values == 0:
		m.Payload, m.values = m.json, 1
	}
	if !m.micros.IsZero() {
		m.time, m.timeErr = m.micros, nil
	}
	switch {
	case m.tombstone && len(m.Payload) > 0:
		return &Error{"tombstone", errors.New("a tombstone has no payload; leave out json, text and base64")}
	case m.values > 1, m.values == 0 && !m.tombstone:
		return &Error{Err: ErrNoValue}
	case m.lists > 1:
		return &Error{"headers", errors.New("want only one of headers and headers_base64")}
	case m.keys > 1:
		return &Error{"key", errors.New("want only one of key and key_base64")}
	case m.numbers > 1:
		return &Error{"partition", errors.New("want only one partition")}
	case m.hasLength && m.length != uint64(len(m.Payload)):
		return &Error{"length", fmt.Errorf("is %d, but the payload has %d bytes; if it was changed on purpose, remove this member", m.length, len(m.Payload))}
	case m.timeErr != nil:
		return m.timeErr
	}
	return m.parseID()
}

// sameJSON reports whether text is the same JSON value as a valid one. A tool may have spelled the numbers and escapes
// of that value differently.
func sameJSON(empty, value, text []byte) bool {
	if !json.Valid(text) {
		return false
	}
	empty = jsonscan.AppendCompact(empty, text)
	var a, b any
	return bytes.Equal(empty, value) || json.Unmarshal(value, &a) == nil && json.Unmarshal(text, &b) == nil && reflect.DeepEqual(a, b)
}

// parseID takes a decimal number, or 32 hexadecimal digits. The form of the line decides about 32 decimal digits.
func (m *members) parseID() error {
	if len(m.id) == 0 {
		return nil
	}
	m.HasID = true
	n, decimal := codec.ParseUint128(m.id)
	if len(m.id) == hex.EncodedLen(len(m.ID)) && (m.Printed || !decimal) {
		if _, err := hex.Decode(m.ID[:], m.id); err == nil {
			slices.Reverse(m.ID[:])
			return nil
		}
	}
	if !decimal {
		return &Error{"id", errors.New("want a decimal number below 2^128, or 32 hexadecimal digits")}
	}
	m.ID = n.Bytes()
	return nil
}

func (r *Reader) encode(m *members) (err error) {
	isCopy := m.hasOffset || m.Printed
	m.KeyOrigin.IsCopy, m.ValueOrigin.IsCopy = isCopy, isCopy
	if r.Encoder == nil {
		return nil
	}
	given, value := m.Key, m.Payload
	if !m.rawKey && r.Key == nil {
		m.Key, err = r.Encoder.Encode(m.Key, r.headers.Bytes, true, isCopy)
	}
	if err == nil && m.tombstone && (r.Key != nil || !bytes.Equal(m.Key, given)) {
		err = r.Encoder.CheckTombstone()
	}
	if err == nil && !m.rawValue && !m.tombstone {
		m.Payload, err = r.Encoder.Encode(m.Payload, r.headers.Bytes, false, isCopy)
	}
	if !bytes.Equal(m.Key, given) {
		m.KeyOrigin = Origin{}
	}
	if !bytes.Equal(m.Payload, value) {
		m.ValueOrigin = Origin{}
	}
	return err
}

// finish adds to the headers what a stored message has no field for.
func (r *Reader) finish(m *members) error {
	if r.Key != nil {
		m.Key, m.KeyOrigin = r.Key, Origin{}
	}
	w := &r.headers
	isList := record.IsList(w.Bytes)
	if m.tombstone && !record.IsTombstone(nil, w.Bytes) { // Older lines have the mark among their headers.
		switch {
		case m.Key == nil && !m.nullKey:
			return &Error{"tombstone", record.ErrNoKey}
		case !isList:
			return &Error{"tombstone", record.ErrNotList}
		}
		w.Null()
	}
	var ok bool
	if m.Timestamp, ok = timestampOf(m.time); !ok && !m.time.IsZero() {
		if !isList {
			return &Error{"sent_at", errors.New("this time is stored among the headers, and headers_base64 is not a list")}
		}
		w.Time(m.time.UnixMilli())
	}
	if isList {
		w.Key(m.Key)
	}
	m.KeyDropped = m.Key != nil && !isList
	start := len(r.Buf)
	r.Buf = append(r.Buf, w.Bytes...)
	m.UserHeaders = r.Buf[start:len(r.Buf):len(r.Buf)]
	return nil
}
