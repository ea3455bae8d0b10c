package messageline

import (
	"encoding/hex"
	"slices"
	"time"
	"unicode/utf8"

	"galgo"
	"galgo/internal/api/when"
	"galgo/internal/message/codec"
	"galgo/internal/message/record"
)

// Printed is the older form of a line, for encoding/json. message poll, tail and topic export keep it, because scripts read their output.
type Printed struct {
	Partition uint32          `json:"partition_id"`
	Offset    uint64          `json:"offset"`
	Timestamp string          `json:"timestamp"`
	Origin    string          `json:"origin_timestamp,omitempty"`
	ID        string          `json:"id"`
	Length    int             `json:"length"`
	Payload   PrintedBytes    `json:"payload"`
	Headers   []PrintedHeader `json:"headers,omitempty"`
	// Key is a PrintedBytes. It is absent if there is no key, except that a tombstone then has null.
	Key          any    `json:"key,omitempty"`
	Tombstone    bool   `json:"tombstone,omitempty"`
	OriginMicros string `json:"origin_timestamp_us,omitempty"` // for a time that Origin cannot hold
	// StoredHeaders is only in exports. It replaces Headers, Key and Tombstone.
	StoredHeaders []byte `json:"headers_base64,omitempty"`
}

// PrintedBytes has text if the bytes are UTF-8, and base64 if not.
type PrintedBytes struct {
	Text   string `json:"text,omitempty"`
	Base64 []byte `json:"base64,omitempty"`
}

// PrintedHeader is a header of Printed.
type PrintedHeader struct {
	Key      string  `json:"key"`
	KeyType  string  `json:"key_type,omitempty"` // unless it is string
	Kind     string  `json:"kind"`
	Value    *string `json:"value"`
	Verbatim bool    `json:"verbatim,omitempty"`
}

// undecodableName is the key of the only header of Printed if the user headers are not a list.
const undecodableName = "(undecodable)"

// PrintedOf returns the older form of a record, and of the message from which it was decoded.
func PrintedOf(r *galgo.Record, m *galgo.Message) Printed {
	id := m.ID
	slices.Reverse(id[:]) // It is printed as the number that the protocol defines.
	p := Printed{
		Partition: r.Partition, Offset: r.Offset, Timestamp: when.Timestamp(m.ServerTimestamp),
		ID: hex.EncodeToString(id[:]), Length: len(r.Value), Payload: printedBytesOf(r.Value), Tombstone: r.Tombstone,
	}
	p.setOrigin(r.Time)
	if r.Key != nil {
		p.Key = printedBytesOf(r.Key)
	} else if r.Tombstone {
		p.Key = (*PrintedBytes)(nil)
	}
	if !record.HaveText(r.Headers) {
		others, _ := record.CutKey(m.UserHeaders)
		p.Headers = storedHeaders(others)
		return p
	}
	for i := range r.Headers {
		p.Headers = append(p.Headers, printedHeaderOf(&r.Headers[i]))
	}
	return p
}

func (p *Printed) setOrigin(t time.Time) {
	p.Origin, p.OriginMicros = when.Unset, ""
	if !t.IsZero() {
		p.Origin = string(appendDate(nil, t))
	}
	if needsMicros(t) {
		p.OriginMicros = string(appendMicros(nil, t))
	}
}

// ExportedOf is PrintedOf for an export. It loses nothing, and is no longer than LengthMax.
func ExportedOf(r *galgo.Record, m *galgo.Message) Printed {
	p := PrintedOf(r, m)
	if len(r.Value) > valueTextMax {
		p.Payload = PrintedBytes{Base64: r.Value}
	}
	mistaken := func(h PrintedHeader) bool { return h.Key == undecodableName || h.KeyType != "" } // The text of a key that is no string may not give its bytes back.
	if !haveText(r.Headers) || len(r.Key) > headerTextMax || slices.ContainsFunc(p.Headers, mistaken) {
		p.Headers, p.Key, p.Tombstone, p.StoredHeaders = nil, nil, false, m.UserHeaders
		p.setOrigin(record.TimeOf(m.Timestamp)) // Any other time of the record is in the stored headers.
	}
	if p.OriginMicros != "" {
		p.Origin = ""
	}
	return p
}

func printedBytesOf(b []byte) PrintedBytes {
	if utf8.Valid(b) {
		return PrintedBytes{Text: string(b)}
	}
	return PrintedBytes{Base64: b}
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
