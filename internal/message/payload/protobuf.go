package payload

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"galgo/internal/message/jsonscan"
)

func (s *protobufSchema) decode(value []byte, framed bool) Decoded {
	o, message := protobufOutput{schema: s}, s.message
	if framed {
		var indexes []byte
		if indexes, value, o.err = cutIndexes(value); o.err == nil && message == nil {
			message, o.err = s.messageAt(indexes)
		}
	}
	if o.err != nil {
		return o.result(Protobuf, "")
	}
	if m := o.unmarshal(message, value, 0); m != nil {
		o.message(m, 0)
	}
	return o.result(Protobuf, string(message.FullName()))
}

var errIndexes = errors.New("the message indexes after the schema id are malformed")

// cutIndexes returns the path to a message in its file, which follows the schema id as varints, and the rest.
func cutIndexes(value []byte) (indexes, rest []byte, err error) {
	count, start := binary.Varint(value)
	switch {
	case start != 1 || count < 0 || count > depthMax:
		return nil, nil, errIndexes
	case count == 0: // short for the single index 0
		return value[:1], value[1:], nil
	}
	end := start
	for range count {
		index, size := binary.Varint(value[end:])
		if size <= 0 || index != int64(int32(index)) {
			return nil, nil, errIndexes
		}
		end += size
	}
	return value[start:end], value[end:], nil
}

func listIndexes(indexes []byte) (list []int64) {
	for len(indexes) > 0 {
		index, size := binary.Varint(indexes)
		list, indexes = append(list, index), indexes[size:]
	}
	return list
}

func (s *protobufSchema) messageAt(indexes []byte) (message protoreflect.MessageDescriptor, _ error) {
	among := s.files[0].Messages()
	for rest := indexes; len(rest) > 0; {
		index, size := binary.Varint(rest)
		i := int(index)
		rest = rest[size:]
		// Serializers differ in whether they count the entries of maps. No value is an entry, so this one did not.
		if i >= 0 && i < among.Len() && among.Get(i).IsMapEntry() {
			i = skipEntries(among, i)
		}
		if i < 0 || i >= among.Len() {
			return nil, fmt.Errorf("the schema has no message at the indexes %v", listIndexes(indexes))
		}
		message = among.Get(i)
		among = message.Messages()
	}
	return message, nil
}

// skipEntries returns the position of a message whose index does not count the entries of maps.
func skipEntries(among protoreflect.MessageDescriptors, index int) int {
	for at := 0; at <= index && at < among.Len(); at++ {
		if among.Get(at).IsMapEntry() {
			index++
		}
	}
	return index
}

// protobufOutput writes messages. protojson would write them without a limit, and fail at an Any of an unknown type.
type protobufOutput struct {
	output
	schema *protobufSchema
}

// unmarshal returns nil after an error.
func (o *protobufOutput) unmarshal(d protoreflect.MessageDescriptor, data []byte, depth int) protoreflect.Message {
	if o.measure(d, data, depth); o.err != nil {
		return nil
	}
	m := dynamicpb.NewMessage(d)
	if o.err = (proto.UnmarshalOptions{AllowPartial: true, Resolver: new(protoregistry.Types)}).Unmarshal(data, m); o.err != nil {
		return nil
	}
	return m
}

// measure counts what decoding would allocate.
func (o *protobufOutput) measure(d protoreflect.MessageDescriptor, data []byte, depth int) {
	for len(data) > 0 && o.err == nil {
		f, rest, ok := cutField(data)
		if !ok {
			o.fail(errMalformed)
			return
		}
		o.fail(o.spend(1, depth))
		switch field := d.Fields().ByNumber(f.number); {
		case field == nil || f.kind != protowire.BytesType && f.kind != protowire.StartGroupType:
		case field.Message() != nil:
			o.measure(field.Message(), f.data, depth+1)
		case field.IsList():
			o.fail(o.spend(packedCount(field.Kind(), f.data), depth))
		}
		data = rest
	}
}

func packedCount(kind protoreflect.Kind, data []byte) (count int) {
	switch wireType(kind) {
	case protowire.BytesType:
		return 0
	case protowire.Fixed32Type:
		return len(data) / 4
	case protowire.Fixed64Type:
		return len(data) / 8
	}
	for _, b := range data {
		if b&0x80 == 0 { // the last byte of a varint
			count++
		}
	}
	return count
}

func (o *protobufOutput) message(m protoreflect.Message, depth int) {
	if o.wellKnown(m, depth) {
		return
	}
	o.ObjStart()
	o.fields(m, depth)
	o.end('}')
}

// fields writes members, each with a comma. Zeros are not encoded but are written, so that a search finds them.
func (o *protobufOutput) fields(m protoreflect.Message, depth int) {
	all := m.Descriptor().Fields()
	o.fail(o.spend(all.Len()/8, depth)) // A field that is absent costs some time, but no memory.
	for i := 0; i < all.Len() && o.err == nil; i++ {
		field := all.Get(i)
		if field.HasPresence() && !m.Has(field) {
			continue
		}
		o.member(string(field.Name()))
		switch value := m.Get(field); {
		case field.IsMap():
			o.entries(field.MapValue(), value.Map(), depth+1)
		case field.IsList():
			o.ArrStart()
			for at := range value.List().Len() {
				o.value(field, value.List().Get(at), depth+2)
				o.Comma()
			}
			o.end(']')
		default:
			o.value(field, value, depth+1)
		}
		o.Comma()
	}
	o.numberedFields(m.GetUnknown(), depth)
}

func (o *protobufOutput) entries(field protoreflect.FieldDescriptor, m protoreflect.Map, depth int) {
	var keys []protoreflect.MapKey
	for key := range m.Range {
		keys = append(keys, key)
	}
	slices.SortFunc(keys, func(a, b protoreflect.MapKey) int { return cmp.Compare(a.String(), b.String()) })
	o.ObjStart()
	for _, key := range keys {
		o.member(key.String())
		o.value(field, m.Get(key), depth+1)
		o.Comma()
	}
	o.end('}')
}

func (o *protobufOutput) value(field protoreflect.FieldDescriptor, value protoreflect.Value, depth int) {
	if !o.proceeds(depth) {
		return
	}
	switch v := value.Interface().(type) {
	case protoreflect.Message:
		o.message(v, depth)
	case protoreflect.EnumNumber:
		if named := field.Enum().Values().ByNumber(v); named != nil {
			o.text(string(named.Name()))
		} else {
			o.Int32(int32(v))
		}
	case bool:
		o.Bool(v)
	case int32, int64:
		o.signed(value.Int())
	case uint32, uint64:
		o.unsigned(value.Uint())
	case float32:
		o.float(float64(v), 32)
	case float64:
		o.float(v, 64)
	case string:
		o.text(v)
	case []byte:
		o.bytes(v)
	}
}

// wellKnown writes one of the built-in types that has a JSON form of its own, and reports whether it did.
func (o *protobufOutput) wellKnown(m protoreflect.Message, depth int) bool {
	d := m.Descriptor()
	// The path tells them from other types of the same name, because no schema can replace the built-in files.
	switch first := d.Fields().ByNumber(1); d.ParentFile().Path() {
	case "google/protobuf/wrappers.proto":
		o.value(first, m.Get(first), depth)
		return true
	case confluentDecimal:
		return o.decimal(m.Get(first).Bytes(), m.Get(d.Fields().ByNumber(3)).Int())
	case "google/protobuf/any.proto":
		return o.any(m.Get(first).String(), m.Get(d.Fields().ByNumber(2)).Bytes(), depth)
	case "google/protobuf/timestamp.proto", "google/protobuf/duration.proto", "google/protobuf/struct.proto", "google/protobuf/field_mask.proto":
		text, err := protojson.Marshal(m.Interface())
		if err == nil { // A value that is out of range is written as its fields.
			o.Buf = jsonscan.AppendCompact(o.Buf, text)
		}
		return err == nil
	}
	return false
}

// decimal writes a number in two's complement. One that would be slow to convert is left to be written as its fields.
func (o *protobufOutput) decimal(unscaled []byte, scale int64) bool {
	const bytesMax, scaleMax = 64, 150
	if len(unscaled) > bytesMax || scale < 0 || scale > scaleMax {
		return false
	}
	n := new(big.Int).SetBytes(unscaled)
	if len(unscaled) > 0 && unscaled[0]&0x80 != 0 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(unscaled))))
	}
	o.Str(new(big.Rat).SetFrac(n, new(big.Int).Exp(big.NewInt(10), big.NewInt(scale), nil)).FloatString(int(scale)))
	return true
}

func (o *protobufOutput) any(url string, data []byte, depth int) bool {
	d := o.schema.types[protoreflect.FullName(url[strings.LastIndexByte(url, '/')+1:])]
	if d == nil {
		return false
	}
	o.fail(o.spend(len(data)/256, depth)) // Each level of Any copies its bytes.
	if m := o.unmarshal(d, data, depth); m != nil {
		o.ObjStart()
		o.member("@type")
		o.text(url)
		o.Comma()
		o.fields(m, depth)
		o.end('}')
	}
	return true
}
