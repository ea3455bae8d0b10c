package payload

import (
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"galgo/internal/message/jsonscan"
)

// This file encodes the built-in types that have a JSON form of their own. They also take the fields that decoding writes for
// a value which the form cannot hold.

// message encodes the fields of a message, without a tag or a length.
func (in *protobufInput) message(m *messagePlan, v jsonscan.Value, depth int) error {
	in.messages++
	switch {
	case in.messages > itemsMax:
		return errManyMessages
	case depth > NestingMax:
		return errDeepValue
	case m.form == formWrapper:
		return in.single(m.numbered(1), v, depth)
	case m.form == formCollection:
		return in.field(m.numbered(1), v, depth+1)
	case m.form == formValue && typeOf(v) == typePrefix+valueName:
		return in.fields(m, v, true, depth)
	case m.form == formValue:
		return in.field(m.numbered(valueFields[v.Kind()]), v, depth)
	case m.form == formAny:
		return in.any(m, v, depth)
	case m.form == formFields, m.form == formEmpty, v.Kind() == jsonscan.Object:
		return in.fields(m, v, false, depth)
	case m.form == formDecimal:
		return in.decimal(v)
	case v.Kind() != jsonscan.String || !in.text(m.form, v.Text()):
		return misfitf("is %.40s, want a %s, such as %q", v.Raw(), m.descriptor.Name(), textExamples[m.form])
	}
	return nil
}

// valueFields has the field of a Value for each type of JSON.
var valueFields = [...]protowire.Number{
	jsonscan.Null: valueNull, jsonscan.Number: valueNumber, jsonscan.String: valueString, jsonscan.Bool: valueBool, jsonscan.Object: valueStruct, jsonscan.Array: valueList,
}

// varint encodes an integer field of a built-in type, unless it is zero.
func (in *protobufInput) varint(number protowire.Number, n int64) {
	if n != 0 {
		in.tag(number, protowire.VarintType)
		in.out = protowire.AppendVarint(in.out, uint64(n))
	}
}

// text encodes a Timestamp, a Duration or a FieldMask.
func (in *protobufInput) text(form jsonForm, text string) (fits bool) {
	parse := parseTimestamp
	switch form {
	case formFieldMask:
		return in.fieldMask(strings.TrimSpace(text))
	case formDuration:
		parse = parseSpan
	}
	seconds, nanos, fits := parse(text)
	in.varint(1, seconds)
	in.varint(2, int64(nanos))
	return fits
}

func (in *protobufInput) fieldMask(text string) (fits bool) {
	if text == "" {
		return true
	}
	for name := range strings.SplitSeq(text, ",") {
		path, isPath := snakeCase(name)
		if !isPath {
			return false
		}
		in.tag(1, protowire.BytesType)
		in.out = protowire.AppendString(in.out, path)
	}
	return true
}

// decimal keeps the places of a number, and takes its digits for the precision, as Confluent's serializers do.
func (in *protobufInput) decimal(v jsonscan.Value) error {
	const digitsMax = decimalBytesMax * 5 / 2
	d, ok := parseDecimal(v.Text())
	digits, scale := len(d.digits)+max(d.exponent, 0), max(-d.exponent, 0)
	if !ok || digits > digitsMax || scale > decimalScaleMax {
		return misfitf("is %.40s, want a decimal with at most %d digits and %d places", v.Raw(), digitsMax, decimalScaleMax)
	}
	if d.digits == "" {
		digits = 1
	}
	in.tag(1, protowire.BytesType)
	start := in.beginLength()
	in.out = d.appendUnscaled(in.out, scale, 1)
	in.endLength(start)
	in.varint(2, int64(digits))
	in.varint(3, int64(scale))
	return nil
}

// typeOf returns the "@type" of an object, or "".
func typeOf(object jsonscan.Value) string {
	for name, v := range object.Members {
		if name == typeMember && v.Kind() == jsonscan.String && !isEmptyText(v) {
			return v.Text()
		}
	}
	return ""
}

func (s *protobufSchema) typeAt(url string) *messagePlan {
	return s.types[protoreflect.FullName(url[strings.LastIndexByte(url, '/')+1:])]
}

func (in *protobufInput) any(m *messagePlan, v jsonscan.Value, depth int) error {
	url := typeOf(v)
	packed := in.schema.typeAt(url)
	switch {
	case url == "":
		return in.fields(m, v, false, depth)
	case packed == nil:
		return misfitf(`has the type %.80q, which the schema does not import; give its "type_url", and its bytes as "value" in base64`, url)
	}
	in.tag(1, protowire.BytesType)
	in.out = protowire.AppendString(in.out, url)
	withoutValue, wasPartial := len(in.out), in.isPartial
	in.tag(2, protowire.BytesType)
	start := in.beginLength()
	in.isPartial = true
	err := in.fields(packed, v, true, depth)
	in.isPartial = wasPartial
	if len(in.out) == start {
		in.out = in.out[:withoutValue]
	} else {
		in.endLength(start)
	}
	return err
}

// isWholeValue reports whether the member "value" of an Any is all of its message, as the standard JSON has it for built-in types.
func (m *messagePlan) isWholeValue(v jsonscan.Value) bool {
	switch m.form {
	case formCollection, formValue, formTimestamp, formDuration, formFieldMask:
		return true
	case formAny, formEmpty:
		return v.Kind() == jsonscan.Object
	}
	return false
}
