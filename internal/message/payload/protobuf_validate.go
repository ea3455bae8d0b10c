package payload

import (
	"fmt"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// protobufValidator checks values by tables, because the compiler's descriptors search and allocate.
type protobufValidator struct {
	schema   *protobufSchema
	messages map[protoreflect.FullName]*messageRules
}

type messageRules struct {
	fields   map[protowire.Number]*fieldRules
	required []string
}

type fieldRules struct {
	name     string
	kind     protoreflect.Kind
	wire     protowire.Type
	repeats  bool
	isUTF8   bool
	required int // its position among the required fields, or -1
	message  *messageRules
}

func newProtobufValidator(s *protobufSchema) (*protobufValidator, error) {
	v := &protobufValidator{s, make(map[protoreflect.FullName]*messageRules, len(s.types))}
	for name := range s.types {
		v.messages[name] = &messageRules{fields: map[protowire.Number]*fieldRules{}}
	}
	for name, m := range v.messages {
		for field := range Each(s.types[name].Fields()) {
			f := &fieldRules{name: string(field.Name()), kind: field.Kind(), wire: wireType(field.Kind()), repeats: field.IsList(), required: -1}
			f.isUTF8 = f.kind == protoreflect.StringKind && field.Syntax() != protoreflect.Proto2
			if field.Message() != nil {
				f.message = v.messages[field.Message().FullName()]
			}
			if field.Cardinality() == protoreflect.Required {
				f.required, m.required = len(m.required), append(m.required, f.name)
			}
			m.fields[field.Number()] = f
		}
		if len(m.required) > RequiredFieldsMax {
			return nil, fmt.Errorf("a message has more than the limit of %d required fields", RequiredFieldsMax)
		}
	}
	return v, nil
}

func wireType(kind protoreflect.Kind) protowire.Type {
	switch kind {
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	case protoreflect.FloatKind, protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return protowire.Fixed32Type
	case protoreflect.DoubleKind, protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return protowire.Fixed64Type
	}
	return protowire.VarintType
}

func (v *protobufValidator) validate(body []byte) error {
	indexes, data, err := cutIndexes(body)
	if err != nil {
		return err
	}
	message, err := v.schema.messageAt(indexes)
	if err != nil {
		return err
	}
	return v.messages[message.FullName()].check(data, 0)
}

// check accepts fields that the schema lacks, because programs pass on those that they have read.
func (m *messageRules) check(data []byte, depth int) error {
	if depth > NestingMax {
		return errDeepValue
	}
	var seen [RequiredFieldsMax / 64]uint64
	for len(data) > 0 {
		found, rest, ok := cutField(data)
		switch field := m.fields[found.number]; {
		case !ok && field == nil:
			return misfitf("is truncated, or is no Protobuf message")
		case !ok:
			return within(field.name, misfitf("is truncated"))
		case field != nil:
			if err := field.check(found, depth); err != nil {
				return within(field.name, err)
			}
			if field.required >= 0 {
				seen[field.required/64] |= 1 << (field.required % 64)
			}
		}
		data = rest
	}
	for i, name := range m.required {
		if seen[i/64]&(1<<(i%64)) == 0 {
			return within(name, misfitf("is required, but missing"))
		}
	}
	return nil
}

func (f *fieldRules) check(found wireField, depth int) error {
	switch {
	case found.kind != f.wire:
		if !f.repeats || f.message != nil || found.kind != protowire.BytesType || !isPacked(f.wire, found.data) {
			return misfitf("is not encoded as %s", f.kind)
		}
	case f.message != nil:
		return f.message.check(found.data, depth+1)
	case f.isUTF8 && !utf8.Valid(found.data):
		return misfitf("is not valid UTF-8")
	}
	return nil
}

func isPacked(element protowire.Type, data []byte) bool {
	for len(data) > 0 {
		size := protowire.ConsumeFieldValue(1, element, data)
		if size < 0 {
			return false
		}
		data = data[size:]
	}
	return true
}
