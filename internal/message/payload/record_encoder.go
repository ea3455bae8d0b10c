package payload

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/go-faster/jx"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// SubjectEncoder encodes what people give as keys or values by a version of a subject. A nil one returns its input.
type SubjectEncoder struct {
	encoder *Encoder
	name    string // for errors
	// typeCell returns the JSON for a cell of CSV, or nil to leave it out. Avro's encoder needs none.
	typeCell func(column, cell string) []byte
}

// NewSubjectEncoder takes the first message of a Protobuf file, unless messageType names another.
func NewSubjectEncoder(s *Schema, subject string, version, id uint32, messageType string) (_ *SubjectEncoder, err error) {
	e := &SubjectEncoder{name: fmt.Sprintf("version %d of subject %q", version, subject)}
	switch s.format {
	case Protobuf:
		if all := s.Protobuf().Messages(); all.Len() > 0 {
			messageType = cmp.Or(messageType, string(all.Get(0).FullName()))
		}
		chosen := *s.parsed.(*protobufSchema)
		if err := chosen.choose(messageType); err != nil {
			return nil, fmt.Errorf("%s: %w", e.name, err)
		}
		e.name = fmt.Sprintf("the message type %s in %s", chosen.message.FullName(), e.name)
		e.typeCell = func(column, cell string) []byte { return protobufCell(chosen.message.Fields(), column, cell) }
	case JSONSchema:
		e.typeCell = func(column, cell string) []byte { return jsonCell(s.JSONSchema(), column, cell) }
	}
	if e.encoder, err = s.Encoder(int(id), messageType); err != nil {
		return nil, fmt.Errorf("%s: %w", e.name, err)
	}
	return e, nil
}

// Value encodes JSON. What begins with a schema id is encoded already.
func (e *SubjectEncoder) Value(text []byte) ([]byte, error) {
	if id, _, _, _ := CutID(text); e == nil || id != 0 {
		return text, nil
	}
	if len(text) > valueMax {
		return nil, fmt.Errorf("the JSON is longer than the limit of %d MiB for encoding", valueMax>>20)
	}
	encoded, err := e.encoder.Append(nil, text)
	if err != nil {
		return nil, fmt.Errorf("encode by %s: %w", e.name, err)
	}
	return encoded, nil
}

// Key also takes a string without its quotes. nil is no key, and stays so.
func (e *SubjectEncoder) Key(text []byte) ([]byte, error) {
	if text == nil {
		return nil, nil
	}
	encoded, err := e.Value(text)
	if err != nil && utf8.Valid(text) && !bytes.HasPrefix(text, []byte("{")) {
		return e.Value(quotedCell(string(text)))
	}
	return encoded, err
}

// Row encodes an object whose members are cells of CSV, which has no types.
func (e *SubjectEncoder) Row(object []byte) ([]byte, error) {
	if e == nil || e.typeCell == nil {
		return e.Value(object)
	}
	var typed jx.Encoder
	typed.ObjStart()
	err := jx.DecodeBytes(object).Obj(func(d *jx.Decoder, column string) error {
		raw, err := d.Raw()
		if cell, notText := jx.DecodeBytes(raw).Str(); notText == nil {
			raw = e.typeCell(column, cell)
		}
		if raw != nil {
			typed.FieldStart(column)
			typed.Raw(raw)
		}
		return err
	})
	if err != nil {
		return nil, errNotJSON
	}
	typed.ObjEnd()
	return e.Value(typed.Bytes())
}

func quotedCell(text string) []byte {
	var w jx.Writer
	w.Str(text)
	return w.Buf
}

// literalCell returns a cell that is JSON as it is. Spreadsheets write TRUE and FALSE.
func literalCell(cell string) []byte {
	if lower := strings.ToLower(cell); lower == "true" || lower == "false" {
		return []byte(lower)
	}
	if json.Valid([]byte(cell)) {
		return []byte(cell)
	}
	return quotedCell(cell)
}

func protobufCell(fields protoreflect.FieldDescriptors, column, cell string) []byte {
	f := cmp.Or(fields.ByJSONName(column), fields.ByTextName(column))
	if f != nil && cell == "" {
		return nil
	}
	if f == nil || !f.IsList() && isProtobufText(f) {
		return quotedCell(cell)
	}
	return literalCell(cell)
}

func isProtobufText(f protoreflect.FieldDescriptor) bool {
	if m := f.Message(); m != nil {
		return m.FullName() == "google.protobuf.StringValue" || m.FullName() == "google.protobuf.BytesValue"
	}
	return f.Kind() == protoreflect.StringKind || f.Kind() == protoreflect.BytesKind
}

func jsonCell(root *jsonschema.Schema, column, cell string) []byte {
	var types []string
	for _, object := range withAlternatives(root) {
		for _, s := range withAlternatives(object.Properties[column]) {
			if s.Types != nil {
				types = append(types, s.Types.ToStrings()...)
			}
		}
	}
	switch {
	case len(types) == 0 || slices.Contains(types, "string"):
		return quotedCell(cell)
	case cell != "":
		return literalCell(cell)
	case slices.Contains(types, "null"):
		return []byte("null")
	}
	return nil
}

// withAlternatives returns a schema and the nearest of those that apply to the same value. They may form a cycle.
func withAlternatives(s *jsonschema.Schema) []*jsonschema.Schema {
	const most = 16
	if s == nil {
		return nil
	}
	all := []*jsonschema.Schema{s}
	for i := 0; i < len(all); i++ {
		for _, more := range [][]*jsonschema.Schema{{all[i].Ref}, all[i].AllOf, all[i].AnyOf, all[i].OneOf} {
			if len(more) > 0 && more[0] != nil {
				all = append(all, more[:min(len(more), most-len(all))]...)
			}
		}
	}
	return all
}
