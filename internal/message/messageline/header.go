package messageline

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/message/record"
)

// kindOf returns the kind that a line gives the name or the value of a header.
func kindOf(text []byte, kind galgo.ValueKind) galgo.ValueKind {
	switch {
	case kind != 0:
		return kind
	case utf8.Valid(text):
		return galgo.KindString
	}
	return galgo.KindRaw
}

// isVerbatim reports whether a header of a Kafka record needs a mark in a line. Without it, a reserved name stands
// for a part of the stored form, as it does in older lines, and a binary name for one of Iggy's kind raw.
func isVerbatim(h *galgo.RecordHeader) bool {
	return h.Kind == 0 && h.NameKind == 0 && (record.IsReserved(h.Name) || !utf8.ValidString(h.Name))
}

// haveText reports whether a list of names and values can hold these headers without loss, and in a bounded length.
func haveText(all []galgo.RecordHeader) bool {
	const overhead = 12 // the least that a header takes when it is stored
	size := 0
	for i := range all {
		size += overhead + len(all[i].Name) + len(all[i].Value)
	}
	return size <= headerTextMax && record.HaveText(all)
}

// Header is a header as a line or a parameter has it.
type Header struct {
	Name, Value    []byte // text, or hexadecimal for the kind raw; a nil value is null
	NameKind, Kind galgo.ValueKind
	Verbatim       bool
}

// ParseKind parses the name of a kind.
func ParseKind(name []byte) (galgo.ValueKind, error) {
	for k := galgo.KindRaw; k.Known(); k++ {
		if k.String() == string(name) {
			return k, nil
		}
	}
	if digits, ok := bytes.CutPrefix(name, []byte("kind ")); ok { // Printed has kinds that the protocol does not define.
		if n, err := strconv.ParseUint(string(digits), 10, 8); err == nil && n > 0 {
			return galgo.ValueKind(n), nil
		}
	}
	return 0, fmt.Errorf("there is no type %.60q, want string, raw, bool, int8 to int128, uint8 to uint128, float32 or float64", string(name))
}

// ParseHeader parses KEY=VALUE or KEY:TYPE=VALUE, the form of a header in a parameter or a flag.
func ParseHeader(text string) (h Header, err error) {
	name, value, ok := strings.Cut(text, "=")
	if !ok || name == "" {
		return h, errors.New("want KEY=VALUE or KEY:TYPE=VALUE")
	}
	h = Header{Name: []byte(name), Value: []byte(value), NameKind: galgo.KindString, Kind: galgo.KindString}
	if at := strings.LastIndexByte(name, ':'); at >= 0 {
		h.Kind, err = ParseKind(h.Name[at+1:])
		h.Name = h.Name[:at]
	}
	return h, err
}

// Store adds the header to the user headers of a message.
func (h *Header) Store(w *record.Writer) error {
	name, err := parseField(make([]byte, 0, galgo.ValueMax), h.NameKind, h.Name)
	if err != nil {
		return err
	}
	value, err := parseField(make([]byte, 0, galgo.ValueMax), h.Kind, h.Value)
	switch untyped := h.Kind == galgo.KindString || h.Kind == galgo.KindRaw; {
	case err != nil:
		return err
	case !h.Verbatim && fits(name) && fits(value):
		w.Bytes = codec.AppendField(codec.AppendField(w.Bytes, galgo.Value{Kind: h.NameKind, Data: name}), galgo.Value{Kind: h.Kind, Data: value})
	case untyped && (h.NameKind == galgo.KindString || h.NameKind == galgo.KindRaw && h.Verbatim):
		w.Header(name, value)
	case h.Verbatim:
		return errors.New("a verbatim header must have the type string or raw")
	default:
		return fmt.Errorf("with these types, key and value must each have %d to %d bytes", galgo.ValueMin, galgo.ValueMax)
	}
	return nil
}

func fits(data []byte) bool { return len(data) >= galgo.ValueMin && len(data) <= galgo.ValueMax }

// parseField returns the bytes of a name or a value, using the capacity of empty.
func parseField(empty []byte, kind galgo.ValueKind, text []byte) ([]byte, error) {
	switch {
	case text == nil:
		return nil, nil
	case kind == galgo.KindRaw || !kind.Known():
		data, err := hex.AppendDecode(empty, text)
		if err != nil {
			return nil, fmt.Errorf("%.60q is not hexadecimal", string(text))
		}
		return data, nil
	case kind == galgo.KindBool:
		if b, err := strconv.ParseBool(string(text)); err == nil {
			text = strconv.AppendBool(make([]byte, 0, 5), b)
		}
	case kind != galgo.KindString:
		text = bytes.TrimPrefix(text, []byte("+"))
	}
	data, ok := codec.ParseValueText(empty, kind, text)
	if !ok {
		return nil, fmt.Errorf("%.60q is not a valid %v", string(text), kind)
	}
	return data, nil
}
