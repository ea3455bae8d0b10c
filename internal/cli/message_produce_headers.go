package cli

import (
	"encoding/hex"
	"errors"
	"strings"
	"unicode/utf8"

	"galgo"
	"galgo/internal/message/messageline"
	"galgo/internal/message/record"
)

// parseHeaders returns the headers for the values of a flag.
func parseHeaders(flags []string) ([]galgo.RecordHeader, error) {
	var w record.Writer
	for _, s := range flags {
		h, err := parseHeader(s)
		if err == nil {
			err = h.Store(&w)
		}
		if err != nil {
			return nil, usagef("header %.100q: %v", s, err)
		}
	}
	var r galgo.Record
	new(record.Decoder).Decode(galgo.Message{UserHeaders: w.Bytes}, &r)
	return r.Headers, nil
}

// parseHeader reads KEY:KIND:VALUE, or else a form with an equals sign. The first goes first, because its key may have one.
func parseHeader(s string) (messageline.Header, error) {
	name, rest, _ := strings.Cut(s, ":")
	kindName, value, ok := strings.Cut(rest, ":")
	kind, err := messageline.ParseKind([]byte(kindName))
	switch {
	case ok && name != "" && err == nil:
		if kind == galgo.KindRaw || kind == galgo.KindString && !utf8.ValidString(value) { // This form has the bytes themselves.
			kind, value = galgo.KindRaw, hex.EncodeToString([]byte(value))
		}
		return messageline.Header{Name: []byte(name), Value: []byte(value), NameKind: galgo.KindString, Kind: kind}, nil
	case strings.Contains(s, "="):
		return messageline.ParseHeader(s)
	case ok && name != "":
		return messageline.Header{}, err
	}
	return messageline.Header{}, errors.New("want KEY=VALUE, or KEY:KIND:VALUE such as n:uint32:7")
}
