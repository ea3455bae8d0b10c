package evolution

import (
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"galgo/internal/message/payload"
)

// protobufCheck pairs messages by name, and fields by number.
type protobufCheck struct {
	*pairs[protoreflect.MessageDescriptor]
	reader, writer protoreflect.FileDescriptor
}

func compareProtobuf(v *verdict, reader, writer protoreflect.FileDescriptor, budget *Budget) {
	c := &protobufCheck{reader: reader, writer: writer}
	c.pairs = newPairs(budget, c.message)
	if reader.Package() != writer.Package() {
		v.addf("", "PACKAGE_CHANGED", "the reader's package is %q and the writer's %q; keep the package", reader.Package(), writer.Package())
	}
	c.declared(v, reader.Messages(), writer.Messages())
}

func (c *protobufCheck) declared(v *verdict, reader, writer protoreflect.MessageDescriptors) {
	c.spend(reader.Len() + writer.Len())
	byName := map[protoreflect.Name]protoreflect.MessageDescriptor{}
	for r := range payload.Each(reader) {
		byName[r.Name()] = r
	}
	for w := range payload.Each(writer) {
		switch r := byName[w.Name()]; {
		case w.IsMapEntry(): // It is compared with its field.
		case r == nil:
			v.addf(string(w.Name()), "MESSAGE_REMOVED", "the reader lacks this message of the writer; both need it")
		default:
			v.include(string(w.Name()), c.compare(r, w))
		}
	}
}

// fieldsByNumber is a table, because the compiler's descriptors search in linear time.
type fieldsByNumber map[protoreflect.FieldNumber]protoreflect.FieldDescriptor

func (c *protobufCheck) fieldsOf(m protoreflect.MessageDescriptor) fieldsByNumber {
	c.spend(2 * m.Fields().Len())
	all := make(fieldsByNumber, m.Fields().Len())
	for f := range payload.Each(m.Fields()) {
		all[f.Number()] = f
	}
	return all
}

func (c *protobufCheck) message(v *verdict, r, w protoreflect.MessageDescriptor) {
	read, written := c.fieldsOf(r), c.fieldsOf(w)
	kept := map[protoreflect.Name]bool{} // oneofs of which the reader has the name or a field
	for oneof := range payload.Each(r.Oneofs()) {
		kept[oneof.Name()] = true
		checkExclusive(v, oneof, written)
	}
	for f := range payload.Each(r.Fields()) {
		if old := written[f.Number()]; old != nil {
			c.field(v, string(f.Name()), f, old)
			if oneof := payload.OneofOf(old); oneof != nil {
				kept[oneof.Name()] = true
			}
		} else if f.Cardinality() == protoreflect.Required {
			v.addf(string(f.Name()), "REQUIRED_FIELD_ADDED", "the reader requires field %d, which the writer lacks; add or remove only optional fields", f.Number())
		}
	}
	for f := range payload.Each(w.Fields()) {
		switch oneof := payload.OneofOf(f); {
		case read[f.Number()] != nil:
		case f.Cardinality() == protoreflect.Required:
			v.addf(string(f.Name()), "REQUIRED_FIELD_REMOVED", "the writer requires field %d, which the reader lacks; add or remove only optional fields", f.Number())
		case oneof != nil && kept[oneof.Name()]:
			v.addf(string(f.Name()), "ONEOF_FIELD_REMOVED", "the reader lacks field %d, and would take the oneof %s for empty; both need the field", f.Number(), oneof.Name())
		}
	}
	c.declared(v, r.Messages(), w.Messages())
}

// checkExclusive finds fields of a reader's oneof that the writer can set together.
func checkExclusive(v *verdict, oneof protoreflect.OneofDescriptor, written fieldsByNumber) {
	var first protoreflect.FieldDescriptor
	for f := range payload.Each(oneof.Fields()) {
		switch w := written[f.Number()]; {
		case w == nil:
		case first == nil:
			first = w
		case payload.OneofOf(w) == nil || payload.OneofOf(w) != payload.OneofOf(first):
			rule := "FIELD_MOVED_TO_EXISTING_ONEOF"
			if payload.OneofOf(w) == payload.OneofOf(first) {
				rule = "MULTIPLE_FIELDS_MOVED_TO_ONEOF"
			}
			v.addf(string(oneof.Name()), rule, "the writer can set both %s and %s, and the reader's oneof would lose one; leave them where they were", first.Name(), w.Name())
			return
		}
	}
}

func (c *protobufCheck) field(v *verdict, step string, r, w protoreflect.FieldDescriptor) {
	changed := func(rule string, reader, writer any) {
		v.addf(step, rule, "the reader has %s and the writer %s; keep the field as it was, and add one with a new number", reader, writer)
	}
	switch {
	case r.Cardinality() == protoreflect.Required && w.Cardinality() != protoreflect.Required:
		changed("REQUIRED_FIELD_ADDED", r.Cardinality(), w.Cardinality())
	case r.IsMap() && w.IsMap():
		c.field(v, step, r.MapKey(), w.MapKey())
		c.field(v, step+"[]", r.MapValue(), w.MapValue())
	case r.Message() == nil && w.Message() == nil:
		if encoding(r.Kind()) != encoding(w.Kind()) {
			changed("FIELD_SCALAR_KIND_CHANGED", r.Kind(), w.Kind())
		} else if encoding(r.Kind()) != protoreflect.BytesKind && r.Cardinality() != w.Cardinality() && (hasLabel(r) && hasLabel(w) || w.IsPacked()) {
			changed("FIELD_NUMERIC_LABEL_CHANGED", r.Cardinality(), w.Cardinality())
		}
	case kindName(r) != kindName(w):
		changed("FIELD_KIND_CHANGED", kindName(r), kindName(w))
	case localName(r.Message()) != localName(w.Message()):
		changed("FIELD_NAMED_TYPE_CHANGED", r.Message().FullName(), w.Message().FullName())
	case r.Message().ParentFile() != c.reader || w.Message().ParentFile() != c.writer: // The files' own are compared where they are declared.
		v.include(step, c.compare(r.Message(), w.Message()))
	}
}

// encoding returns the same kind for all that can be read as each other.
func encoding(kind protoreflect.Kind) protoreflect.Kind {
	switch kind {
	case protoreflect.Int32Kind, protoreflect.Uint32Kind, protoreflect.Uint64Kind, protoreflect.BoolKind, protoreflect.EnumKind:
		return protoreflect.Int64Kind
	case protoreflect.Sint32Kind:
		return protoreflect.Sint64Kind
	case protoreflect.Sfixed32Kind:
		return protoreflect.Fixed32Kind
	case protoreflect.Sfixed64Kind:
		return protoreflect.Fixed64Kind
	case protoreflect.StringKind:
		return protoreflect.BytesKind
	}
	return kind
}

func hasLabel(f protoreflect.FieldDescriptor) bool {
	return f.Cardinality() != protoreflect.Optional || f.HasOptionalKeyword()
}

func kindName(f protoreflect.FieldDescriptor) string {
	if f.IsMap() {
		return "map"
	}
	return f.Kind().String()
}

func localName(m protoreflect.MessageDescriptor) string {
	return strings.TrimPrefix(string(m.FullName()), string(m.ParentFile().Package())+".")
}
