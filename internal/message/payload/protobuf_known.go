package payload

import (
	"math"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// This file writes the built-in types that have a JSON form of their own. A value that the form cannot hold is written as its fields.

// jsonForm says how a message is written.
type jsonForm uint8

const (
	formFields jsonForm = iota
	formEmpty
	formWrapper
	formAny
	formCollection // a Struct or a ListValue
	formValue
	formTimestamp
	formDuration
	formFieldMask
	formDecimal
)

// formsByFile tells the types from others of the same name, because no schema can replace these files.
var formsByFile = map[string]jsonForm{
	"google/protobuf/empty.proto":      formEmpty,
	"google/protobuf/wrappers.proto":   formWrapper,
	"google/protobuf/any.proto":        formAny,
	"google/protobuf/struct.proto":     formCollection,
	"google/protobuf/timestamp.proto":  formTimestamp,
	"google/protobuf/duration.proto":   formDuration,
	"google/protobuf/field_mask.proto": formFieldMask,
	confluentDecimal:                   formDecimal,
}

func formOf(d protoreflect.MessageDescriptor) jsonForm {
	form := formsByFile[d.ParentFile().Path()]
	if form == formCollection && d.FullName() == valueName {
		return formValue
	}
	return form
}

const (
	typeMember = "@type"
	typePrefix = "type.googleapis.com/"
	valueName  = "google.protobuf.Value"

	// A longer decimal would be slow to convert.
	decimalBytesMax, decimalScaleMax = 64, 150
)

// The numbers of the fields of a Value.
const (
	valueNull = 1 + iota
	valueNumber
	valueString
	valueBool
	valueStruct
	valueList
)

// wellKnown reports whether it has written the message.
func (o *protobufOutput) wellKnown(m *messagePlan, found []foundField, depth int) (isWritten bool) {
	if m.form == formFields || m.form == formEmpty {
		return false
	}
	first := m.occurrences(found, 1)
	switch m.form {
	case formWrapper:
		o.value(m.numbered(1), first, depth)
	case formCollection:
		o.field(m.numbered(1), first, depth-1) // The measure has counted more levels than the JSON has.
	case formValue:
		o.plainValue(m, found, depth)
	case formAny:
		return o.any(lastBytes(first), lastBytes(m.occurrences(found, 2)), depth)
	case formDecimal:
		return o.confluentDecimal(lastBytes(first), uint32(lastNumber(m.occurrences(found, 2))), int32(lastNumber(m.occurrences(found, 3))))
	case formTimestamp:
		o.Buf, isWritten = appendTimestamp(o.Buf, int64(lastNumber(first)), int32(lastNumber(m.occurrences(found, 2))))
		return isWritten
	case formDuration:
		o.Buf, isWritten = appendSpan(o.Buf, int64(lastNumber(first)), int32(lastNumber(m.occurrences(found, 2))))
		return isWritten
	case formFieldMask:
		o.Buf, isWritten = appendFieldMask(o.Buf, first)
		return isWritten
	}
	return true
}

const warnPrecision = "the JSON of a confluent.type.Decimal leaves out its precision; if it is sent again, it keeps its number and scale, and gets its count of digits as the precision"

// confluentDecimal refuses a precision that is too low, because Confluent's readers round the number to one that is not 0.
func (o *protobufOutput) confluentDecimal(unscaled []byte, precision uint32, scale int32) (isWritten bool) {
	if len(unscaled) > decimalBytesMax || scale < 0 || scale > decimalScaleMax {
		return false
	}
	d := decimalOf(unscaled, int(scale))
	digits := uint32(max(len(d.digits), 1))
	if precision != 0 && precision < digits {
		return false
	}
	if precision != digits {
		o.warning = warnPrecision
	}
	o.decimal(d)
	return true
}

func (o *protobufOutput) any(url, data []byte, depth int) (isWritten bool) {
	m := o.schema.typeAt(string(url))
	if m == nil {
		return false
	}
	o.measure(m, data, depth)
	if o.err == nil {
		o.typed(url, m, o.gather(m, wholeMessage(data)), depth)
	}
	return true
}

func (o *protobufOutput) typed(url []byte, m *messagePlan, found []foundField, depth int) {
	o.RawStr(`{"` + typeMember + `":`)
	o.text(url)
	o.Comma()
	o.fields(m, found, depth)
	o.end('}')
}

// plainValue writes a Value. One that JSON cannot hold, such as NaN, is written with its type and fields, and so is one that
// would be taken for that.
func (o *protobufOutput) plainValue(m *messagePlan, found []foundField, depth int) {
	var f *fieldPlan
	var own []foundField
	if len(found) > 0 && found[0].position != unknownPosition { // All its fields are in one oneof.
		f = m.fields[found[0].position]
		own, _ = cutPosition(found, f.position)
	}
	switch {
	case f == nil, f.number == valueNumber && !(math.Abs(math.Float64frombits(lastNumber(own))) <= math.MaxFloat64), f.number == valueStruct && o.looksTyped(m, own):
		o.typed([]byte(typePrefix+valueName), m, found, depth)
	case f.number == valueNull:
		o.Null()
	default:
		o.value(f, own, depth)
	}
}

// looksTyped takes the parts of the Struct in a Value.
func (o *protobufOutput) looksTyped(value *messagePlan, parts []foundField) bool {
	outerFields, outerEntries := len(o.found), len(o.entries)
	defer func() { o.found, o.entries = o.found[:outerFields], o.entries[:outerEntries] }()
	object := value.numbered(valueStruct).message
	for _, entry := range o.entriesOf(object.numbered(1).message, object.occurrences(o.gather(object, parts), 1)) {
		if string(entry.key) == typeMember {
			return string(lastBytes(value.occurrences(o.gather(value, entry.value), valueString))) == typePrefix+valueName
		}
	}
	return false
}
