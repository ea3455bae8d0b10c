package v1

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/go-faster/jx"

	"galgo"
	"galgo/internal/codec"
	"galgo/internal/metadata"
	"galgo/internal/protocol/httpapi"
	"galgo/internal/record"
)

const (
	jsonSpace  = " \t\r\n"
	toPayloads = "to store a body or its lines as they are, send it to /payloads of the topic"
)

var errHeaderForm = errors.New(`want a list such as [{"key": "n", "type": "uint32", "value": "7"}]`)

// eachValue calls take with the JSON value of the body, or with that of each non-blank line. It
// validates the values first, so take meets no syntax errors.
func (s *sending) eachValue(body []byte, lines bool, take func([]byte) error) error {
	if !lines {
		return s.takeValue(body, take)
	}
	number := 0
	for line := range bytes.Lines(body) {
		number++
		if err := s.takeValue(line, take); err != nil {
			return within(err, "line %d", number)
		}
	}
	return nil
}

func (s *sending) takeValue(text []byte, take func([]byte) error) error {
	text = bytes.TrimPrefix(text, []byte("\ufeff")) // also on later lines, in case files were concatenated
	value := bytes.Trim(text, jsonSpace)
	switch {
	case len(value) == 0:
		return nil
	case !utf8.Valid(value):
		return httpapi.Invalid("", "the body is not UTF-8").Advise("save it as UTF-8, not as UTF-16 or in a code page")
	case isValue(&s.parser, value):
		return take(value)
	}
	no := httpapi.Invalid("", "the body is not JSON")
	if e, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage))); ok {
		no.Reason += fmt.Sprintf(": %v at byte %d", e, e.Offset)
	}
	return no.Advise("send one value as " + jsonType + ", or one on each line as " + ndjsonType + "; curl keeps lines with --data-binary, not with -d; jq -c '.[]' makes lines of an array")
}

// brief truncates a name from the body for an error message.
func brief(name []byte) string { return string(name[:min(len(name), 60)]) }

// within prefixes an error with its position in the body.
func within(err error, format string, n int) error {
	if e, ok := errors.AsType[*httpapi.Error](err); ok {
		e.Reason = fmt.Sprintf(format, n) + ": " + e.Reason
	}
	return err
}

// decodeAll reads NewMessages.
func (s *sending) decodeAll() error {
	const want = `want {"messages": [{"text": "hello"}]}`
	members, err := s.parser.ObjIter()
	if err != nil {
		return httpapi.Invalid("", "the body is not an object, %s", want).Advise(toPayloads)
	}
	for err == nil && members.Next() {
		switch name := brief(members.Key()); name {
		case "messages":
			err = s.decodeList()
		case "gaps", "cursor", "start_cursor", "scanned", "remaining":
			err = s.parser.Skip()
		default:
			err = httpapi.Invalid(name, "there is no member %q, %s", name, want).Advise(toPayloads)
		}
	}
	return err
}

func (s *sending) decodeList() error {
	elements, err := s.parser.ArrIter()
	if err != nil {
		return httpapi.Invalid("messages", "messages is not an array")
	}
	for elements.Next() {
		if err := s.decodeMessage(); err != nil {
			return within(err, "messages[%d]", len(s.messages))
		}
	}
	return nil
}

// given counts the members of a message that exclude each other.
type given struct{ payloads, headers, keys, partitions int }

// decodeMessage reads a NewMessage.
func (s *sending) decodeMessage() error {
	members, err := s.parser.ObjIter()
	if err != nil {
		return httpapi.Invalid("", `a message is not an object such as {"text": "hello"}`).Advise(toPayloads)
	}
	m, n := outgoing{id: randomID()}, given{}
	for members.Next() {
		if err := s.decodeMember(members.Key(), &m, &n); err != nil {
			return httpapi.Invalid(brief(members.Key()), "%.60q: %v", members.Key(), err).Advise("correct the message; " + toPayloads)
		}
	}
	switch {
	case m.tombstone && len(m.payload) > 0:
		return httpapi.Invalid("tombstone", "a tombstone has no payload").Advise("leave out json, text and base64")
	case n.payloads > 1, n.payloads == 0 && !m.tombstone:
		return httpapi.Invalid("", "want exactly one of json, text and base64, or a tombstone").Advise("correct the message; " + toPayloads)
	case n.headers > 1:
		return httpapi.Invalid("headers", "want only one of headers and headers_base64")
	case n.keys > 1:
		return httpapi.Invalid("key", "want only one of key and key_base64")
	case n.partitions > 1:
		return httpapi.Invalid("partition", "want only one partition")
	}
	return s.addKeyed(m)
}

// addKeyed stores the key and the mark of a tombstone with the headers. The key chooses the partition, unless the
// message names one.
func (s *sending) addKeyed(m outgoing) (err error) {
	if s.to.Kind == galgo.PartitioningKey {
		m.key = s.to.Key
	}
	switch start := len(s.arena); {
	case m.tombstone:
		if s.arena, err = record.AppendTombstone(s.arena, m.headers, m.key); err != nil {
			return httpapi.Invalid("tombstone", "%v", err)
		}
		m.headers = s.arena[start:]
	case m.key != nil:
		s.arena = record.AppendKeyed(s.arena, m.headers, m.key)
		if len(s.arena)-start == len(m.headers) && len(m.key) > galgo.KeyMax {
			return httpapi.Invalid("key", "a key of %d bytes is stored among the headers, and headers_base64 is not a list", len(m.key))
		}
		m.headers = s.arena[start:]
	}
	if m.key != nil && m.to.Kind == 0 {
		m.to = galgo.ByKey(m.key)
	}
	return s.add(m)
}

func (s *sending) decodeMember(name []byte, m *outgoing, n *given) (err error) {
	switch string(name) {
	case "json":
		m.payload, err = s.raw()
		n.payloads++
	case "text":
		m.payload, err = s.text()
		n.payloads++
	case "base64":
		m.payload, err = s.base64()
		n.payloads++
	case "headers":
		m.headers, err = s.decodeHeaders()
		n.headers++
	case "headers_base64":
		m.headers, err = s.base64()
		n.headers++
	case "key":
		m.key, err = s.decodeKey()
		n.keys++
	case "key_base64":
		m.key, err = s.base64()
		n.keys++
	case "tombstone":
		if m.tombstone, err = s.parser.Bool(); err != nil {
			err = errors.New("want true or false")
		}
	case "partition":
		m.to, err = s.decodePartition()
		n.partitions++
	case "id":
		m.id, err = s.decodeID()
	case "offset", "time", "sent_at", "size":
		err = s.parser.Skip()
	case "truncated":
		err = errors.New("a part of the payload is missing; read the message without preview")
	default:
		err = errors.New("a message has no such member")
	}
	return err
}

func (s *sending) raw() ([]byte, error) {
	raw, err := s.parser.Raw()
	return bytes.TrimLeft(raw, jsonSpace), err
}

func (s *sending) text() (_ []byte, err error) {
	if kind := s.parser.Next(); kind != jx.String {
		return nil, fmt.Errorf("is a JSON %v, want a string", kind)
	}
	start, before := len(s.arena), s.parser
	s.arena, err = s.parser.StrAppend(s.arena)
	if err != nil {
		return nil, err
	}
	if bytes.Contains(s.arena[start:], []byte("\ufffd")) { // the parser substitutes U+FFFD for an unpaired surrogate
		s.parser = before
		if written, _ := s.raw(); hasHalfPair(written) {
			return nil, errHalfPair
		}
	}
	return s.arena[start:], nil
}

// scalar reads a string, or a number or bool as it is written.
func (s *sending) scalar() ([]byte, error) {
	if kind := s.parser.Next(); kind == jx.Number || kind == jx.Bool {
		return s.raw()
	}
	return s.text()
}

func (s *sending) base64() (_ []byte, err error) {
	if start := len(s.arena); s.parser.Next() == jx.String {
		s.arena, err = s.parser.Base64Append(s.arena)
		if err == nil {
			return s.arena[start:], nil
		}
	}
	return nil, errors.New("want a string of standard base64, with its padding")
}

func (s *sending) decodeKey() ([]byte, error) {
	key, err := s.scalar()
	if err == nil && len(key) == 0 {
		err = errors.New("has 0 bytes; leave it out")
	}
	return key, err
}

func (s *sending) decodePartition() (galgo.Partitioning, error) {
	text, _ := s.raw()
	if n, ok := codec.ParseUint128(text); ok && n.High == 0 && n.Low < metadata.PartitionsMax {
		return galgo.ToPartition(uint32(n.Low)), nil
	}
	return galgo.Partitioning{}, fmt.Errorf("want a whole number below %d", metadata.PartitionsMax)
}

func (s *sending) decodeID() (galgo.MessageID, error) {
	text, _ := s.scalar()
	if n, ok := codec.ParseUint128(text); ok {
		return n.Bytes(), nil
	}
	return galgo.MessageID{}, errors.New("want a decimal number below 2^128")
}

func (s *sending) decodeHeaders() ([]byte, error) {
	elements, err := s.parser.ArrIter()
	if err != nil {
		return nil, errHeaderForm
	}
	start := len(s.arena)
	for elements.Next() {
		if err := s.decodeHeader(); err != nil {
			return nil, err
		}
	}
	return s.arena[start:], nil
}

// decodeHeader appends the encoded header to the arena, overwriting the texts that it was parsed
// from.
func (s *sending) decodeHeader() error {
	members, err := s.parser.ObjIter()
	if err != nil {
		return errHeaderForm
	}
	start, key, value := len(s.arena), galgo.Value{Kind: galgo.KindString}, galgo.Value{Kind: galgo.KindString}
	for members.Next() {
		text, err := s.scalar()
		switch name := members.Key(); {
		case err != nil:
		case string(name) == "key":
			key.Data = text
		case string(name) == "value":
			value.Data = text
		case string(name) == "key_type":
			key.Kind, err = parseKind(text)
		case string(name) == "type":
			value.Kind, err = parseKind(text)
		default:
			err = errors.New("a header has no such member")
		}
		if err != nil {
			return fmt.Errorf("%.60q: %w", members.Key(), err)
		}
	}
	stored, err := appendHeader(make([]byte, 0, 3*galgo.ValueMax), key, value)
	s.arena = append(s.arena[:start], stored...)
	return err
}

// appendHeader appends a header as it is stored. The data of key and value are text.
func appendHeader(b []byte, key, value galgo.Value) ([]byte, error) {
	b, err := appendField(b, key.Kind, key.Data)
	if err != nil {
		return b, err
	}
	return appendField(b, value.Kind, value.Data)
}
