package cli

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"

	"galgo"
	"galgo/internal/codec"
	"galgo/internal/record"
	"galgo/internal/when"
)

// exportTextMax is the longest payload that is exported as text, which JSON can make six times as long.
const exportTextMax = 16 << 20

// messageLine is a message in an export. It has the fields that galgo tail prints, plus
// OriginMicros and RawHeaders for values that the printed fields cannot represent. An import needs
// only the payload, or Key and Tombstone.
type messageLine struct {
	Partition uint32   `json:"partition_id"`
	Offset    uint64   `json:"offset"`
	Timestamp string   `json:"timestamp"`
	Origin    string   `json:"origin_timestamp,omitempty"`
	ID        string   `json:"id"`
	Length    *int     `json:"length"`
	Payload   *text    `json:"payload"`
	Headers   []header `json:"headers,omitempty"`
	Key       *text    `json:"key,omitempty"`
	Tombstone bool     `json:"tombstone,omitempty"`
	// OriginMicros replaces an Origin beyond the year 9999, such as that of a producer that sends
	// nanoseconds.
	OriginMicros uint64 `json:"origin_timestamp_us,omitempty,string"`
	// RawHeaders replaces Headers and Key if they do not survive a round trip through text, as with
	// a key that is not a string.
	RawHeaders []byte `json:"headers_base64,omitempty"`
}

func messageLineOf(partition uint32, m galgo.Message) messageLine {
	p := polledOf(m)
	l := messageLine{
		Partition: partition, Offset: p.Offset, Timestamp: p.Timestamp, Origin: p.Origin,
		ID: p.ID, Length: &p.Length, Payload: &p.Payload, Headers: p.Headers, Key: p.Key, Tombstone: p.Tombstone,
	}
	if len(m.Payload) > exportTextMax {
		l.Payload = &text{Base64: m.Payload}
	}
	if µs, err := l.origin(); err != nil || µs != m.Timestamp {
		l.Origin, l.OriginMicros = "", m.Timestamp
	}
	if b, err := l.userHeaders(); err != nil || !bytes.Equal(b, m.UserHeaders) {
		l.Headers, l.Key, l.RawHeaders = nil, nil, m.UserHeaders
	}
	return l
}

// inputMessage is a message that was read from a line.
type inputMessage struct {
	galgo.Message
	partition        uint32
	line             int
	hasID, hasOrigin bool // needed because 0 is a valid value
}

func (l *messageLine) message() (m inputMessage, err error) {
	m = inputMessage{partition: l.Partition, hasID: l.ID != "", hasOrigin: l.Origin != "" || l.OriginMicros != 0}
	if m.Payload, err = l.payload(); err != nil {
		return m, err
	}
	if m.Timestamp, err = l.origin(); err != nil {
		return m, err
	}
	if m.UserHeaders, err = l.userHeaders(); err != nil {
		return m, err
	}
	id, err := hex.DecodeString(l.ID)
	if m.hasID && (err != nil || len(id) != len(m.ID)) {
		return m, fmt.Errorf("id %.40q: want 32 hexadecimal digits", l.ID)
	}
	slices.Reverse(id) // see idText
	copy(m.ID[:], id)
	return m, nil
}

func (l *messageLine) payload() ([]byte, error) {
	if l.Tombstone {
		if len(l.Payload.bytes()) > 0 {
			return nil, errors.New(`a tombstone has no payload; remove "payload" or "tombstone"`)
		}
		return nil, nil
	}
	if l.Payload == nil || l.Payload.Text != "" && len(l.Payload.Base64) > 0 {
		return nil, errors.New(`want "payload" with either "text" or "base64"`)
	}
	b := append(l.Payload.Base64, l.Payload.Text...)
	if l.Length != nil && *l.Length != len(b) {
		return nil, fmt.Errorf(`the payload has %s, but "length" is %d; if it was changed on purpose, remove "length"`, count(uint64(len(b)), "byte"), *l.Length)
	}
	return b, nil
}

func (l *messageLine) origin() (µs uint64, err error) {
	if l.Origin == "" || l.Origin == when.Unset {
		return l.OriginMicros, nil
	}
	t, ok := when.ParseZoned(l.Origin)
	if !ok || t.Before(time.Unix(0, 0)) {
		return 0, fmt.Errorf("origin_timestamp %.40q: want a time from 1970 to 9999 with its zone, such as 2026-01-31T12:00:00Z", l.Origin)
	}
	return uint64(t.UnixMicro()), nil
}

func (l *messageLine) userHeaders() ([]byte, error) {
	headers, err := l.otherHeaders()
	switch {
	case err == nil && l.Tombstone:
		return record.AppendTombstone(nil, headers, l.Key.bytes())
	case err != nil || l.Key == nil:
		return headers, err
	}
	keyed := record.AppendKeyed(nil, headers, l.Key.bytes())
	if len(keyed) == len(headers) {
		return nil, errors.New(`"key" is stored among the headers, and these are not a list; remove one or the other`)
	}
	return keyed, nil
}

func (l *messageLine) otherHeaders() ([]byte, error) {
	switch {
	case len(l.Headers) == 0:
		return l.RawHeaders, nil
	case len(l.RawHeaders) > 0:
		return nil, errors.New(`"headers" and "headers_base64" exclude each other`)
	}
	var encoded []byte
	for _, h := range l.Headers {
		v, err := printedValue(h.Kind, h.Value)
		if err != nil {
			return nil, fmt.Errorf("header %.40q: %v", h.Key, err)
		}
		if len(l.Headers) == 1 && h.Key == undecodableKey && v.Kind == galgo.KindRaw {
			return v.Data, nil
		}
		// One at a time, because a Kafka record may have more headers than one call encodes.
		encoded, err = codec.AppendUserHeaders(encoded, []galgo.Header{{Key: galgo.StringValue(h.Key), Value: v}})
		if err != nil {
			return nil, err
		}
	}
	return encoded, nil
}

// printedValue parses the output of the String methods of a value and its kind.
func printedValue(kind, s string) (v galgo.Value, err error) {
	switch kind {
	case galgo.KindInt128.String():
		return wideValue(galgo.KindInt128, s)
	case galgo.KindUint128.String():
		return wideValue(galgo.KindUint128, s)
	case galgo.KindRaw.String():
		v.Kind = galgo.KindRaw
	default:
		if v, err = parseValue(kind, s); err == nil {
			return v, nil
		}
		if n, _ := fmt.Sscanf(kind, "kind %d", &v.Kind); n != 1 {
			return v, err
		}
	}
	if v.Data, err = hex.DecodeString(s); err != nil {
		return v, fmt.Errorf("%.40q: want pairs of hexadecimal digits for kind %s", s, v.Kind)
	}
	return v, nil
}

// wideValue reads a number of 128 bits.
func wideValue(kind galgo.ValueKind, s string) (galgo.Value, error) {
	const digitsMax = 40 // with the sign
	v := galgo.Value{Kind: kind, Data: make([]byte, kind.Width())}
	if n, ok := new(big.Int).SetString(s[:min(len(s), digitsMax)], 10); ok {
		slices.Reverse(n.Mod(n, new(big.Int).Lsh(big.NewInt(1), 128)).FillBytes(v.Data))
	}
	if v.String() != s {
		return v, fmt.Errorf("%.40q is not a value of kind %s", s, kind)
	}
	return v, nil
}
