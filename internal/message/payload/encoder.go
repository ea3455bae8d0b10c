package payload

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

// Encoder turns JSON into values of one schema.
type Encoder struct {
	header []byte // names the schema in its registry, unless encode does
	encode func(to, text []byte, isTable bool) ([]byte, error)
}

// Append appends the value for a JSON text. Its error names the field that does not fit.
func (e *Encoder) Append(to, text []byte) ([]byte, error) { return e.append(to, text, false) }

// AppendRow is Append for a row of a table, which has no types: an object with texts, and with null for an empty cell without quotes.
func (e *Encoder) AppendRow(to, row []byte) ([]byte, error) { return e.append(to, row, true) }

func (e *Encoder) append(to, text []byte, isTable bool) ([]byte, error) {
	to, err := e.encode(append(to, e.header...), text, isTable)
	if err != nil {
		return nil, brief(err)
	}
	return to, nil
}

// FileEncoder makes values without a schema id. Its arguments are those of UseFile.
func FileEncoder(path, messageType string) (*Encoder, error) {
	s, err := loadFile(path, messageType)
	if err != nil {
		return nil, err
	}
	return newEncoder(s, 0, messageType)
}

// RegistryEncoder makes values that begin with the id of their schema. The id 0 stands for the latest version of the subject.
func RegistryEncoder(ctx context.Context, r Registry, subject string, id int, messageType string) (*Encoder, error) {
	c, err := newRegistryClient(r)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	if id == 0 {
		latest, err := c.api.SchemaByVersion(ctx, subject, -1)
		if id = latest.ID; err != nil || id <= 0 {
			return nil, fmt.Errorf("subject %q: %w", subject, explain(err))
		}
	}
	s, _, err := c.lookUp(ctx, Ref{Topic: strings.TrimSuffix(subject, "-value"), ID: uint32(id)}, true)
	if err != nil {
		return nil, fmt.Errorf("schema id %d: %w", id, err)
	}
	return newEncoder(s, id, messageType)
}

func newEncoder(s schema, id int, messageType string) (_ *Encoder, err error) {
	var e Encoder
	switch s := s.(type) {
	case *avroSchema:
		if messageType != "" {
			return nil, errors.New("a message type is only for Protobuf, and this schema is Avro")
		}
		e.encode = s.encode
		if id != 0 && s.isBare() {
			e.encode = s.encodeBare
		}
	case *protobufSchema:
		s = new(*s) // Others share the schema.
		if err := s.choose(messageType); err != nil {
			return nil, err
		}
		if id != 0 && s.message.descriptor.ParentFile().Path() != s.files[0].Path() {
			return nil, fmt.Errorf("schema id %d only imports %s; give the id of the schema that defines it", id, messageType)
		}
		return &Encoder{encode: protobufEncoder{s, id}.encode}, nil
	case unparsed:
		e.encode = s.encode
	case *jsonValidator:
		if messageType != "" {
			return nil, errors.New("a message type is only for Protobuf, and this schema is a JSON Schema")
		}
		e.encode = s.encode
	}
	if id != 0 {
		e.header, err = new(sr.ConfluentHeader).AppendEncode(nil, id, nil)
	}
	return &e, err
}
