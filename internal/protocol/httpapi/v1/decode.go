package v1

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"galgo"
	"galgo/internal/message/jsonscan"
	"galgo/internal/message/messageline"
	"galgo/internal/metadata"
	"galgo/internal/protocol/httpapi"
)

const toPayloads = "to store a body or its lines as they are, send it to /payloads of the topic"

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
	value := bytes.Trim(text, jsonscan.Space)
	switch {
	case len(value) == 0:
		return nil
	case !utf8.Valid(value):
		return httpapi.Invalid("", "the body is not UTF-8").Advise("save it as UTF-8, not as UTF-16 or in a code page")
	case jsonscan.IsValue(&s.parser, value):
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
		case "gaps", "cursor", "start_cursor", "search", "scanned", "undecoded", "remaining", "remaining_at_most":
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

// decodeMessage reads a NewMessage. It skips the lines of an export that are not messages.
func (s *sending) decodeMessage() error {
	l, err := s.lines.Decode(&s.parser)
	if e, ok := errors.AsType[*messageline.Error](err); ok {
		return httpapi.Invalid(e.Member, "%v", e).Advise("correct the message; " + toPayloads)
	}
	if err != nil {
		return err
	}
	m := outgoing{Message: l.Message, timed: l.HasTime}
	switch {
	case l.Marker != nil:
		return s.checkMarker(&l)
	case l.KeyDropped && len(l.Key) > galgo.KeyMax:
		return httpapi.Invalid("key", "a key of %d bytes is stored among the headers, and headers_base64 is not a list", len(l.Key))
	case l.Partition >= metadata.PartitionsMax:
		return httpapi.Invalid("partition", `"partition": want a whole number below %d`, metadata.PartitionsMax)
	case l.HasPartition:
		m.to = galgo.ToPartition(l.Partition)
	case l.Key != nil:
		m.to = galgo.ByKey(l.Key)
	}
	if err := checkDeliverAt("headers", deliverAtIn(m.UserHeaders)); err != nil {
		return err
	}
	if !l.HasID {
		m.ID = randomID()
	}
	if l.KeyOrigin.MayChange() || l.ValueOrigin.MayChange() {
		s.copies = append(s.copies, copied{len(s.messages), l.KeyOrigin, l.ValueOrigin})
	}
	return s.add(m)
}
