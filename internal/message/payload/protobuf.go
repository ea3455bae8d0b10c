package payload

import (
	"fmt"
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

var protobufOutputs workspaces[protobufOutput]

func (s *protobufSchema) decode(value []byte, framed bool) Decoded {
	o, message := protobufOutputs.get(), s.message
	o.output, o.schema = o.emptied(), s
	defer func() {
		o.schema, o.found, o.entries = nil, o.found[:0], o.entries[:0]
		protobufOutputs.put(o, max(len(value), len(o.Buf)))
	}()
	if framed {
		var indexes []byte
		indexes, value, o.err = cutIndexes(value)
		if o.err == nil && message == nil {
			message, o.err = s.messageAt(indexes)
		}
	}
	if o.err != nil {
		return o.result(Protobuf, "")
	}
	o.measure(message, value, 0)
	if o.err == nil {
		o.message(message, wholeMessage(value), 0)
	}
	if o.err == nil && s.message == nil && message != s.own[0] && !o.readsBack(message) {
		o.nameType(message)
	}
	return o.result(Protobuf, message.name)
}

// protobufOutput writes the JSON of messages. protojson would write them without a limit, and fail at an Any of an unknown type.
type protobufOutput struct {
	output
	protobufReader
	schema *protobufSchema
}

// readsBack reports whether a send would take the object that has been written for the same message.
func (o *protobufOutput) readsBack(message *messagePlan) bool {
	in := newProtobufInput(o.schema, false)
	defer in.release(o.Buf)
	object, err := in.index.Read(o.Buf, math.MaxInt)
	return err == nil && slices.Equal(in.meantBy(object), []*messagePlan{message})
}

// nameType adds the "@type" to the object that has been written.
func (o *protobufOutput) nameType(message *messagePlan) {
	member := fmt.Appendf(nil, `"%s":"%s"`, typeMember, message.name)
	if len(o.Buf) > len("{}") {
		member = append(member, ',')
	}
	o.insert(len("{"), member)
}

// measure checks the structure of a message and counts its items, so that the other methods need not.
func (o *protobufOutput) measure(m *messagePlan, data []byte, depth int) {
	for len(data) > 0 && o.err == nil {
		f, rest, ok := cutField(data)
		if !ok {
			o.fail(errMalformed)
			return
		}
		o.fail(o.spend(1, depth))
		field := m.numbered(f.number)
		switch {
		case field == nil || !field.accepts(f.kind):
		case field.message != nil:
			o.measure(field.message, f.data, depth+1)
		case f.kind != field.wire:
			count := packedCount(field.wire, f.data)
			if count < 0 {
				o.fail(errMalformed)
			}
			o.fail(o.spend(count, depth))
		}
		data = rest
	}
}

// message writes one that may be encoded in several parts.
func (o *protobufOutput) message(m *messagePlan, parts []foundField, depth int) {
	outer := len(o.found)
	found := o.gather(m, parts)
	if !o.wellKnown(m, found, depth) {
		o.ObjStart()
		o.fields(m, found, depth)
		o.end('}')
	}
	o.found = o.found[:outer]
}

// fields writes members, each with a comma. Zeros are not encoded but are written, so that a search finds them.
func (o *protobufOutput) fields(m *messagePlan, found []foundField, depth int) {
	o.fail(o.spend(m.declared/8, depth)) // A field that is absent costs some time, but no memory.
	var own []foundField
	for i := 0; i < m.declared && o.err == nil; i++ {
		own, found = cutPosition(found, int32(i))
		if len(own) > 0 || !m.fields[i].hasPresence {
			o.member(m.fields[i], own, depth)
		}
	}
	for len(found) > 0 && found[0].position != unknownPosition && o.err == nil {
		own, found = cutPosition(found, found[0].position)
		o.member(m.fields[own[0].position], own, depth)
	}
	if len(found) == 0 || o.err != nil {
		return
	}
	unknown := make([]wireField, len(found))
	for i := range found {
		unknown[i] = found[i].wireField
	}
	o.fail(o.spend(len(unknown), depth))
	o.numberedFields(unknown, depth)
}

func (o *protobufOutput) member(f *fieldPlan, found []foundField, depth int) {
	o.Buf = append(o.Buf, f.member...)
	o.field(f, found, depth)
	o.endMember(f.name)
}

// field writes the value of a field of a message at a depth.
func (o *protobufOutput) field(f *fieldPlan, found []foundField, depth int) {
	switch {
	case f.isMap:
		o.mapOf(f.message, found, depth+2)
	case f.isList:
		o.list(f, found, depth+2)
	default:
		o.value(f, found, depth+1)
	}
}

func (o *protobufOutput) list(f *fieldPlan, found []foundField, depth int) {
	o.ArrStart()
	for i := range found {
		if found[i].kind == f.wire {
			o.value(f, found[i:i+1], depth)
			o.Comma()
			continue
		}
		for packed := found[i].data; len(packed) > 0 && o.proceeds(depth); {
			n, size := consumeNumber(f.wire, packed)
			o.scalar(f, n)
			o.Comma()
			packed = packed[size:]
		}
	}
	o.end(']')
}

func (o *protobufOutput) mapOf(entry *messagePlan, found []foundField, depth int) {
	outerFields, outerEntries := len(o.found), len(o.entries)
	entries := o.entriesOf(entry, found)
	o.ObjStart()
	for i := 0; i < len(entries) && o.err == nil; i++ {
		o.key(entries[i].key)
		o.value(entry.numbered(entryValue), entries[i].value, depth)
		o.Comma()
	}
	o.end('}')
	o.found, o.entries = o.found[:outerFields], o.entries[:outerEntries]
}

// value merges all that was found of a message, and takes the last of a scalar.
func (o *protobufOutput) value(f *fieldPlan, found []foundField, depth int) {
	switch {
	case !o.proceeds(depth):
	case f.message != nil:
		o.message(f.message, found, depth)
	case f.kind == protoreflect.StringKind:
		o.text(lastBytes(found))
	case f.kind == protoreflect.BytesKind:
		o.bytes(lastBytes(found))
	case f.enum != nil && len(found) == 0:
		o.scalar(f, uint64(f.enum.first))
	default:
		o.scalar(f, lastNumber(found))
	}
}

// scalar writes the bits of a varint or of a fixed number.
func (o *protobufOutput) scalar(f *fieldPlan, bits uint64) {
	switch f.kind {
	case protoreflect.BoolKind:
		o.Bool(protowire.DecodeBool(bits))
	case protoreflect.FloatKind:
		o.float(float64(math.Float32frombits(uint32(bits))), 32)
	case protoreflect.DoubleKind:
		o.float(math.Float64frombits(bits), 64)
	case protoreflect.EnumKind:
		name, isNamed := f.enum.names[int32(bits)]
		if isNamed {
			o.Str(name)
		} else {
			o.Int32(int32(bits))
		}
	default:
		if isUnsigned(f.kind) {
			o.unsigned(integerOf(f.kind, bits))
		} else {
			o.signed(int64(integerOf(f.kind, bits)))
		}
	}
}
