package v1

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"

	"galgo/internal/broker/schemas"
	"galgo/internal/message/input"
	"galgo/internal/message/payload"
	"galgo/internal/metadata/subjects"
	"galgo/internal/protocol/httpapi"
)

const (
	csvType   = "text/csv"
	bytesType = "application/octet-stream"
	sendRaw   = "GET /schemas of the topic shows its schemas; encode=false stores the bytes as they are"
)

// sendSchemas encodes the keys and values of a send by the schemas of its topic.
type sendSchemas struct {
	registry    *schemas.Caller
	key, value  *payload.SubjectEncoder
	keyVersion  *subjects.Version // nil in a retry, whose first try has passed CheckTombstone
	messageType string
	demanded    bool // by encode=true
	room        int  // bytes that may yet be encoded. Defaults can make a value far longer than its JSON.
}

// newSendSchemas reads the parameters, and returns nil if nothing is to be encoded. A server that decodes with another registry
// would misread this one's ids.
func newSendSchemas(r *request) (*sendSchemas, error) {
	messageType, demanded := r.name("message_type"), r.flag("encode", false)
	if demanded = demanded || messageType != ""; r.paramErr != nil || !r.flag("encode", true) {
		return nil, r.paramErr
	}
	if !demanded && (r.Conn.View().Registry().ChangedOp() == 0 || r.schemas.HasRegistry() || r.MediaType() == bytesType) {
		return nil, nil
	}
	return &sendSchemas{messageType: messageType, demanded: demanded, room: int(r.Server.Config.HTTP.MaxRequestSize)}, nil
}

// by returns a copy that encodes by some versions, or nil if there are none.
func (s *sendSchemas) by(e httpapi.Encoding, isRetry bool) (_ *sendSchemas, err error) {
	if e == (httpapi.Encoding{}) {
		return nil, nil
	}
	if s = new(*s); !isRetry {
		s.keyVersion = e.Key
	}
	if s.value, err = s.encoderOf(e.Value, s.messageType); err == nil {
		s.key, err = s.encoderOf(e.Key, "")
	}
	return s, err
}

// blame makes an error that of the client's input, unless it is the registry's, which may be retriable.
func blame(field string, err error) error {
	if err == nil || subjects.CodeOf(err) != 0 {
		return err
	}
	return httpapi.Invalid(field, "%v", err).Advise(sendRaw)
}

// latest asks other nodes only if this one knows a schema or the request demands one, so that other topics pay nothing.
func (s *sendSchemas) latest(topic string) (none httpapi.Encoding, _ error) {
	if table := s.registry.Table(); !s.demanded && schemas.LatestOfTopic(table, topic, false) == nil && schemas.LatestOfTopic(table, topic, true) == nil {
		return none, nil
	}
	value, err := s.registry.OfTopic(topic, false)
	if err != nil {
		return none, err
	}
	key, err := s.registry.OfTopic(topic, true)
	if err == nil && s.demanded && value.Version == nil && key.Version == nil {
		err = httpapi.Invalid("encode", "there is no subject %s-value that the user may read", topic).Advise("register a schema with galgo schema register")
	}
	return httpapi.Encoding{Key: key.Version, Value: value.Version}, err
}

func (s *sendSchemas) encoderOf(v *subjects.Version, messageType string) (*payload.SubjectEncoder, error) {
	if v == nil {
		return nil, nil
	}
	encoder, err := s.registry.Encoder(v, messageType)
	return encoder, blame("message_type", err)
}

// CheckTombstone implements messageline.Encoder. Each version gives a key other bytes, and compaction compares bytes.
func (s *sendSchemas) CheckTombstone() error {
	if s.keyVersion == nil {
		return nil
	}
	for v := range s.registry.Table().Versions(s.keyVersion.Name, 0, subjects.WithDeleted) {
		if v.ID != s.keyVersion.ID {
			return httpapi.Invalid("key", "subject %q has several versions, and a tombstone would delete the key in only one of their encodings", v.Name).
				Advise("give the key as it is stored, in key_base64; galgo produce --tombstone deletes it in all")
		}
	}
	return nil
}

// Encode implements messageline.Encoder. A copy keeps its bytes, and so does what names its schema in a header.
func (s *sendSchemas) Encode(text, headers []byte, isKey, isCopy bool) ([]byte, error) {
	switch {
	case s == nil, isCopy && !s.demanded, bytes.Contains(headers, []byte(payload.RefHeader(isKey))):
		return text, nil
	case isKey:
		return s.run(s.key.Key, text)
	}
	return s.run(s.value.Value, text)
}

func (s *sendSchemas) run(with func([]byte) ([]byte, error), text []byte) ([]byte, error) {
	encoded, err := s.registry.Encode(with, text)
	if err != nil {
		return nil, blame("", err)
	}
	if s.room -= len(encoded); s.room < 0 {
		return nil, httpapi.Refuse(http.StatusRequestEntityTooLarge, "the encoded messages are longer than http.max_request_size, or than 8 times the body and 1 KiB for each").
			Advise("send less at a time, or give the fields that have long defaults")
	}
	return encoded, nil
}

// limit bounds the encoded bytes by what the body suggests, and returns how many to reserve.
func (s *sendSchemas) limit(body, messages int) int {
	s.room = min(s.room, 8*body+messages<<10+64<<10)
	return s.room
}

func (s *sendSchemas) takesRows(mediaType string) bool {
	return s != nil && s.value != nil && mediaType == csvType
}

// eachRow encodes the rows of a table. The note has what the reader has assumed about it.
func (s *sendSchemas) eachRow(table []byte, take func([]byte) error) (note string, _ error) {
	const rowMax = 1 << 20
	var notes []string
	rows := input.NewCSV(bytes.NewReader(table), input.Options{Name: "the body", RecordMax: rowMax, Note: func(text string) { notes = append(notes, text) }})
	for {
		row, err := rows.Next()
		switch {
		case errors.Is(err, io.EOF):
			return strings.Join(notes, " "), nil
		case err != nil:
			return "", httpapi.Invalid("", "%v", err).Advise("send a table in UTF-8 with a header; galgo produce has flags for other forms")
		case len(row) == 0:
			continue
		}
		if row, err = s.run(s.value.Row, row); err == nil {
			err = take(row)
		}
		if err != nil {
			return "", within(err, "line %d", int(rows.Line()))
		}
	}
}
