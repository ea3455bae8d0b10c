package payload

import (
	"encoding/base64"
	"encoding/binary"
	"math"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"galgo/internal/message/jsonscan"
)

// scalar takes what Protobuf's standard JSON allows for a value that is no message. That has numbers with or without quotes.
func (in *protobufInput) scalar(f *fieldPlan, v jsonscan.Value) error {
	kind, text := v.Kind(), v.Text()
	bits, fits := uint64(0), false
	switch f.kind {
	case protoreflect.StringKind:
		if kind == jsonscan.String {
			in.out = protowire.AppendString(in.out, text)
			return nil
		}
	case protoreflect.BytesKind:
		if kind != jsonscan.String || !in.bytes(text) {
			return wrongValue(v, "bytes in base64")
		}
		return nil
	case protoreflect.EnumKind:
		return in.enum(f, v)
	case protoreflect.BoolKind:
		bits, fits = protowire.EncodeBool(text == "true"), kind == jsonscan.Bool
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		bits, fits = parseProtobufFloat(f.kind, text)
	default:
		bits, fits = parseProtobufInteger(f.kind, text)
	}
	if !fits {
		return wrongValue(v, f.kind.String())
	}
	in.number(f, bits)
	return nil
}

// number encodes the bits of a float, or an integer in two's complement. So a negative int32 takes ten bytes, as it must.
func (in *protobufInput) number(f *fieldPlan, bits uint64) {
	switch {
	case f.wire == protowire.Fixed32Type:
		in.out = binary.LittleEndian.AppendUint32(in.out, uint32(bits))
	case f.wire == protowire.Fixed64Type:
		in.out = binary.LittleEndian.AppendUint64(in.out, bits)
	case f.kind == protoreflect.Sint32Kind, f.kind == protoreflect.Sint64Kind:
		in.out = binary.AppendVarint(in.out, int64(bits))
	default:
		in.out = binary.AppendUvarint(in.out, bits)
	}
}

// bytes takes both alphabets of base64, with or without padding.
func (in *protobufInput) bytes(text string) (fits bool) {
	padded, raw := base64.StdEncoding, base64.RawStdEncoding
	if strings.Contains(text, "-") || strings.Contains(text, "_") {
		padded, raw = base64.URLEncoding, base64.RawURLEncoding
	}
	encoding := padded
	if len(text)%4 != 0 {
		encoding = raw
	}
	start := in.beginLength()
	var err error
	in.out, err = encoding.AppendDecode(in.out, []byte(text))
	in.endLength(start)
	return err == nil
}

func (in *protobufInput) enum(f *fieldPlan, v jsonscan.Value) error {
	var number int32
	fits := false
	switch v.Kind() {
	case jsonscan.String:
		number, fits = f.enum.numbers[v.Text()]
	case jsonscan.Number:
		given, err := strconv.ParseFloat(v.Text(), 64)
		number, fits = int32(given), err == nil && given == float64(int32(given))
	case jsonscan.Null:
		fits = f.takesNull
	}
	if !fits {
		var names []string
		for value := range Each(f.enum.descriptor.Values()) {
			names = append(names, string(value.Name()))
		}
		return wrongValue(v, "one of "+strings.Join(names, ", "))
	}
	in.number(f, uint64(number))
	return nil
}

func parseProtobufFloat(kind protoreflect.Kind, text string) (bits uint64, fits bool) {
	if !jsonscan.IsNumber(text) && text != "NaN" && text != "Infinity" && text != "-Infinity" {
		return 0, false
	}
	if kind == protoreflect.FloatKind {
		f, err := strconv.ParseFloat(text, 32)
		return uint64(math.Float32bits(float32(f))), err == nil
	}
	f, err := strconv.ParseFloat(text, 64)
	return math.Float64bits(f), err == nil
}

// parseProtobufInteger takes any number of JSON that is whole, such as 1.0 or 1e3. It returns it in two's complement.
func parseProtobufInteger(kind protoreflect.Kind, text string) (bits uint64, fits bool) {
	d, ok := parseDecimal(text)
	if d.exponent < 0 {
		d = d.reduced()
	}
	if !ok || d.exponent < 0 || !jsonscan.IsNumber(text) {
		return 0, false
	}
	size, fits := d.scaled(0)
	most := uint64(math.MaxUint64)
	switch kind {
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		most = math.MaxInt32
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind:
		most = math.MaxInt64
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		most = math.MaxUint32
	}
	if d.isNegative && size > 0 {
		return -size, fits && !isUnsigned(kind) && size-1 <= most
	}
	return size, fits && size <= most
}

// parseKey returns the bits of the key of a map. A string has none.
func parseKey(kind protoreflect.Kind, name string) (bits uint64, fits bool) {
	switch kind {
	case protoreflect.StringKind:
		return 0, true
	case protoreflect.BoolKind:
		name = strings.ToLower(name)
		return protowire.EncodeBool(name == "true"), name == "true" || name == "false"
	}
	return parseProtobufInteger(kind, name)
}
