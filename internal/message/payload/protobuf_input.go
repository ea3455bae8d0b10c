package payload

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"galgo/internal/message/jsonscan"
)

var errManyMessages = fmt.Errorf("the value has more than the limit of %d messages", itemsMax)

// protobufInput encodes Protobuf's standard JSON, and the forms that decoding writes beyond that. Equal messages get equal bytes.
type protobufInput struct {
	index, cellIndex jsonscan.Index
	out              []byte
	schema           *protobufSchema
	messages         int
	isTable          bool // The members of the outermost object are cells.
	isPartial        bool // Required fields may be missing, as they may within an Any.

	// These are stacks for the messages and the maps that are being encoded.
	given   []givenField
	entries []givenEntry
	names   map[string]bool // for meantBy
}

type givenField struct {
	*fieldPlan
	givenName string
	value     jsonscan.Value
}

type givenEntry struct {
	jsonMember
	key uint64 // unless the keys are strings
}

var protobufInputs workspaces[protobufInput]

func newProtobufInput(s *protobufSchema, isTable bool) *protobufInput {
	in := protobufInputs.get()
	in.out, in.schema, in.messages, in.isTable, in.isPartial = in.out[:0], s, 0, isTable, false
	return in
}

func (in *protobufInput) release(text []byte) {
	in.schema, in.given, in.entries = nil, in.given[:0], in.entries[:0]
	protobufInputs.put(in, max(len(text), len(in.out)))
}

func (in *protobufInput) tag(number protowire.Number, wire protowire.Type) {
	in.out = binary.AppendUvarint(in.out, protowire.EncodeTag(number, wire))
}

// beginLength leaves one byte for the length of what follows, and returns where that starts.
func (in *protobufInput) beginLength() (start int) {
	in.out = append(in.out, 0)
	return len(in.out)
}

func (in *protobufInput) endLength(start int) {
	size := uint64(len(in.out) - start)
	if size < 0x80 {
		in.out[start-1] = byte(size)
		return
	}
	var length [binary.MaxVarintLen64]byte
	in.out = slices.Replace(in.out, start-1, start, binary.AppendUvarint(length[:0], size)...)
}

func wrongValue(v jsonscan.Value, wanted string) error {
	return misfitf("is %.40s, want %s", v.Raw(), wanted)
}

// fields encodes an object. isTyped says that the caller has read its "@type".
func (in *protobufInput) fields(m *messagePlan, object jsonscan.Value, isTyped bool, depth int) error {
	if object.Kind() != jsonscan.Object {
		return wrongValue(object, "an object")
	}
	outer := len(in.given)
	defer func() { in.given = in.given[:outer] }()
	whole, err := in.collect(m, object, isTyped)
	given := in.given[outer:]
	switch {
	case err != nil:
		return err
	case whole.Exists() && len(given) > 0:
		return within(given[0].givenName, misfitf(`excludes "value", which is the whole %s`, m.descriptor.Name()))
	case whole.Exists():
		return within("value", in.message(m, whole, depth+1))
	}
	return in.inOrder(m, given, depth)
}

// inOrder encodes the fields of one message by their ranks.
func (in *protobufInput) inOrder(m *messagePlan, given []givenField, depth int) error {
	slices.SortStableFunc(given, func(a, b givenField) int { return cmp.Compare(a.rank, b.rank) })
	set := given[:0]
	var last *fieldPlan
	for _, f := range given {
		if f.fieldPlan == last {
			return within(f.givenName, misfitf("is given twice"))
		}
		last = f.fieldPlan
		v := f.value
		if in.isTable && depth == 0 {
			v = in.cell(f.fieldPlan, v)
		}
		if f.isAbsent(v) {
			continue
		}
		if f.oneof >= 0 && len(set) > 0 && set[len(set)-1].oneof == f.oneof { // The fields of a oneof follow each other.
			return m.bothInOneof(set[len(set)-1], f)
		}
		err := in.field(f.fieldPlan, v, depth+1)
		if err != nil {
			return within(f.givenName, err)
		}
		set = append(set, f)
	}
	if in.isPartial {
		return nil
	}
	return checkRequired(m.required, set)
}

// collect pushes the members of an object with their fields. It returns the one that is all of the message, if any; see isWholeValue.
func (in *protobufInput) collect(m *messagePlan, object jsonscan.Value, isTyped bool) (whole jsonscan.Value, _ error) {
	next := 0
	for name, v := range object.Members {
		var f *fieldPlan
		switch {
		case isTyped && name == typeMember:
			continue
		case isTyped && name == "value" && m.isWholeValue(v):
			if whole.Exists() {
				return whole, within(name, misfitf("is given twice"))
			}
			whole = v
			continue
		case next < len(m.fields) && m.fields[next].name == name: // Most members come in the order of the fields.
			f = m.fields[next]
		default:
			f = m.byName[name]
		}
		if f == nil {
			return whole, within(name, misfitf("is not in the schema, which has %s", m.fieldNames()))
		}
		in.given, next = append(in.given, givenField{f, name, v}), int(f.position)+1
	}
	return whole, nil
}

func (m *messagePlan) fieldNames() string {
	var names []string
	for _, f := range m.fields[:m.declared] {
		names = append(names, f.name)
	}
	return cmp.Or(strings.Join(names, ", "), "no fields")
}

// bothInOneof blames the member that comes later in the text.
func (m *messagePlan) bothInOneof(a, b givenField) error {
	if b.value.Before(a.value) {
		a, b = b, a
	}
	return within(b.givenName, misfitf("excludes %q, because both are in the oneof %s", a.name, m.descriptor.Oneofs().Get(int(a.oneof)).Name()))
}

// checkRequired takes the fields that have been encoded, sorted by rank.
func checkRequired(required []*fieldPlan, set []givenField) error {
	for _, f := range required {
		_, isSet := slices.BinarySearchFunc(set, f.rank, func(g givenField, rank int32) int { return cmp.Compare(g.rank, rank) })
		if !isSet {
			return f.missing()
		}
	}
	return nil
}

// cell returns what a cell gives to a field. That is nothing if the cell is empty, unless it has quotes and the field is a text.
func (in *protobufInput) cell(f *fieldPlan, v jsonscan.Value) jsonscan.Value {
	switch {
	case v.Kind() != jsonscan.String:
		return jsonscan.Value{}
	case !f.isList && f.isText():
		return v
	case isEmptyText(v):
		return jsonscan.Value{}
	}
	literal, _ := in.cellIndex.Read(literalCell(v.Text()), math.MaxInt) // It is valid.
	return literal
}

func (f *fieldPlan) isText() bool {
	if f.message != nil {
		return f.message.name == "google.protobuf.StringValue" || f.message.name == "google.protobuf.BytesValue"
	}
	return f.kind == protoreflect.StringKind || f.kind == protoreflect.BytesKind
}

func (f *fieldPlan) isAbsent(v jsonscan.Value) bool {
	return !v.Exists() || v.Kind() == jsonscan.Null && (f.isList || !f.takesNull)
}

func (in *protobufInput) field(f *fieldPlan, v jsonscan.Value, depth int) error {
	switch {
	case f.isAbsent(v):
		return nil
	case f.isMap:
		return in.mapOf(f, v, depth)
	case f.isList:
		return in.list(f, v, depth)
	}
	return in.single(f, v, depth)
}

// single leaves out the zero of a field without presence. Only a zero is encoded as nothing but zero bytes; -0.0 is not.
func (in *protobufInput) single(f *fieldPlan, v jsonscan.Value, depth int) error {
	before := len(in.out)
	in.tag(f.number, f.wire)
	start := len(in.out)
	err := in.value(f, v, depth)
	if !f.hasPresence && !slices.ContainsFunc(in.out[start:], func(b byte) bool { return b != 0 }) {
		in.out = in.out[:before]
	}
	return err
}

func (in *protobufInput) list(f *fieldPlan, array jsonscan.Value, depth int) error {
	if array.Kind() != jsonscan.Array {
		return wrongValue(array, "an array")
	}
	isPacked, start := f.isPacked && array.Len() > 0, 0
	if isPacked {
		in.tag(f.number, protowire.BytesType)
		start = in.beginLength()
	}
	for i, element := range array.Elements {
		if !isPacked {
			in.tag(f.number, f.wire)
		}
		err := in.value(f, element, depth)
		if err != nil {
			return within(i, err)
		}
	}
	if isPacked {
		in.endLength(start)
	}
	return nil
}

// mapOf encodes the entries by the order of their keys, and each with both its fields.
func (in *protobufInput) mapOf(f *fieldPlan, object jsonscan.Value, depth int) error {
	if object.Kind() != jsonscan.Object {
		return wrongValue(object, "an object")
	}
	outer := len(in.entries)
	defer func() { in.entries = in.entries[:outer] }()
	key, value := f.message.numbered(entryKey), f.message.numbered(entryValue)
	for name, v := range object.Members {
		bits, ok := parseKey(key.kind, name)
		if !ok {
			return within(name, misfitf("has a name that is no %v, as the keys of this map are", key.kind))
		}
		in.entries = append(in.entries, givenEntry{jsonMember{name, v}, bits})
	}
	entries, compare := in.entries[outer:], keyOrder(key.kind)
	slices.SortStableFunc(entries, compare)
	for i, entry := range entries {
		if i > 0 && compare(entries[i-1], entry) == 0 {
			return within(entry.name, misfitf("is given twice"))
		}
		in.tag(f.number, protowire.BytesType)
		start := in.beginLength()
		in.tag(entryKey, key.wire)
		if key.kind == protoreflect.StringKind {
			in.out = protowire.AppendString(in.out, entry.name)
		} else {
			in.number(key, entry.key)
		}
		in.tag(entryValue, value.wire)
		err := in.value(value, entry.value, depth)
		if err != nil {
			return within(entry.name, err)
		}
		in.endLength(start)
	}
	return nil
}

func keyOrder(kind protoreflect.Kind) func(a, b givenEntry) int {
	switch {
	case kind == protoreflect.StringKind:
		return func(a, b givenEntry) int { return strings.Compare(a.name, b.name) }
	case isUnsigned(kind):
		return func(a, b givenEntry) int { return cmp.Compare(a.key, b.key) }
	}
	return func(a, b givenEntry) int { return cmp.Compare(int64(a.key), int64(b.key)) }
}

// value encodes what follows a tag.
func (in *protobufInput) value(f *fieldPlan, v jsonscan.Value, depth int) error {
	if f.message == nil {
		return in.scalar(f, v)
	}
	if f.wire == protowire.StartGroupType {
		err := in.message(f.message, v, depth)
		in.tag(f.number, protowire.EndGroupType)
		return err
	}
	start := in.beginLength()
	err := in.message(f.message, v, depth)
	if err == nil {
		in.endLength(start)
	}
	return err
}
