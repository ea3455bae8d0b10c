package payload

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/avro/atype"

	"galgo/internal/message/jsonscan"
)

// avroStepsMax limits the work for a value, of which each part may be tried against many branches.
const avroStepsMax = 20 * itemsMax

var errManyAvroSteps = fmt.Errorf("encoding the value takes more than the limit of %d steps; send smaller values, or name the branches of unions", avroStepsMax)

func (s *avroSchema) encode(to, text []byte, isTable bool) ([]byte, error) {
	in := newAvroInput(isTable)
	defer in.release(text)
	v, err := readJSON(&in.index, text, itemsMax)
	if err != nil {
		return nil, err
	}
	if (in.index.Depth()-1)/2 > depthMax { // Every other level may be the name of a branch.
		return nil, errDeep
	}
	err = in.value(s.root, v, 0)
	if err != nil {
		return nil, err
	}
	return append(to, in.out...), nil
}

// avroInput encodes JSON in the form that decoding writes. Avro's own JSON has another form for bytes and times.
type avroInput struct {
	index    jsonscan.Index
	out      []byte
	isTable  bool // The texts are cells, and null is an empty one.
	isTrial  bool // Only whether the value fits is wanted, so out may lack parts.
	steps    int
	chosen   map[objectInUnion]choice // Without it, unions within unions would take exponential time.
	defaults avroDefaults

	// These are stacks for the records and the maps that are being encoded.
	fields  []jsonscan.Value
	entries []jsonMember
}

type jsonMember struct {
	name  string
	value jsonscan.Value
}

var avroInputs workspaces[avroInput]

func newAvroInput(isTable bool) *avroInput {
	in := avroInputs.get()
	in.out, in.isTable, in.steps, in.defaults = in.out[:0], isTable, 0, avroDefaults{}
	return in
}

func (in *avroInput) release(text []byte) {
	const choicesKept = 64 // The time to clear a map grows with the most that it has held.
	if len(in.chosen) > choicesKept {
		in.chosen = nil
	}
	clear(in.chosen)
	in.fields, in.entries, in.isTrial = in.fields[:0], in.entries[:0], false
	avroInputs.put(in, max(len(text), cap(in.out), cap(in.fields)))
}

// step counts the work for a value without its parts.
func (in *avroInput) step(t *AvroType, v jsonscan.Value, depth int) error {
	const perStep = 64
	size := len(t.Symbols)
	if t.logical == atype.Decimal { // It is converted with all its digits, and that is slow.
		size += 16 * (t.scale + t.Size + digitsOf(v))
	}
	switch v.Kind() {
	case jsonscan.Array:
		size += v.Len()
	case jsonscan.Object:
		size += 16 * (v.Len() + len(t.Fields))
	default:
		size += len(v.Text())
	}
	in.steps += 1 + size/perStep
	switch {
	case in.steps > avroStepsMax:
		return errManyAvroSteps
	case depth > depthMax:
		return errDeep
	}
	return nil
}

// digitsOf returns how many digits a number has before the point, up to what any precision allows.
func digitsOf(v jsonscan.Value) int {
	d, _ := parseDecimal(v.Text())
	return min(max(len(d.digits)+d.exponent, 0), precisionMax)
}

func (in *avroInput) long(n int) { in.out = binary.AppendVarint(in.out, int64(n)) }

func (in *avroInput) value(t *AvroType, v jsonscan.Value, depth int) error {
	err := in.step(t, v, depth)
	switch {
	case err != nil:
		return err
	case t.kind == avroUnion:
		return in.union(t, v, depth)
	case t.kind == avroRecord && v.Kind() == jsonscan.Object:
		return in.record(t, v, depth)
	case t.kind == avroMap && v.Kind() == jsonscan.Object:
		return in.mapOf(t, v, depth)
	case t.kind == avroArray && v.Kind() == jsonscan.Array:
		return in.array(t, v, depth)
	case in.scalar(t, v) != noFit:
		return nil
	}
	raw := v.Raw()
	return &misfit{reason: func() string {
		shown := shownJSON(raw)
		return fmt.Sprintf("is %.40s, want %s", shown, t.wanted(shown))
	}}
}

func (in *avroInput) array(t *AvroType, array jsonscan.Value, depth int) error {
	in.out = beginBlocks(in.out, array.Len())
	for i, element := range array.Elements {
		err := in.value(t.Parts[0], element, depth+1)
		if err != nil {
			return within(i, err)
		}
	}
	in.out = endBlocks(in.out)
	return nil
}

// beginBlocks begins an array or a map with all its items in one block. An empty one has only the end.
func beginBlocks(to []byte, count int) []byte {
	if count == 0 {
		return to
	}
	return binary.AppendVarint(to, int64(count))
}

func endBlocks(to []byte) []byte { return append(to, 0) }

func appendAvroString(to []byte, text string) []byte {
	return append(binary.AppendVarint(to, int64(len(text))), text...)
}

// mapOf sorts the entries, so that equal maps have equal bytes.
func (in *avroInput) mapOf(t *AvroType, object jsonscan.Value, depth int) error {
	outer := len(in.entries)
	defer func() { in.entries = in.entries[:outer] }()
	for name, v := range object.Members {
		in.entries = append(in.entries, jsonMember{name, v})
	}
	entries := lastOfEachKey(in.entries[outer:], func(a, b jsonMember) int { return strings.Compare(a.name, b.name) })
	if in.isTable {
		for i := range entries {
			entries[i].value = t.cell(0, entries[i].value)
		}
		entries = slices.DeleteFunc(entries, func(m jsonMember) bool { return !m.value.Exists() })
	}
	in.out = beginBlocks(in.out, len(entries))
	for _, entry := range entries {
		in.out = appendAvroString(in.out, entry.name)
		err := in.value(t.Parts[0], entry.value, depth+1)
		if err != nil {
			return within(entry.name, err)
		}
	}
	in.out = endBlocks(in.out)
	return nil
}

func (in *avroInput) record(t *AvroType, object jsonscan.Value, depth int) error {
	outer := len(in.fields)
	defer func() { in.fields = in.fields[:outer] }()
	in.fields = append(in.fields, make([]jsonscan.Value, len(t.Fields))...)
	given := in.fields[outer:]
	err := t.arrange(object, given)
	if err != nil {
		return err
	}
	var lacking error // A wrong value says more about a mistake than a missing one, so this error comes last.
	for i, v := range given {
		if in.isTable && v.Exists() {
			v = t.cell(i, v)
		}
		switch {
		case v.Exists():
			err = in.value(t.Parts[i], v, depth+1)
			if err != nil {
				return within(t.Fields[i], err)
			}
		case lacking == nil:
			lacking = in.missing(t, i, depth+1)
		}
	}
	return lacking
}

// arrange puts each member of an object at the position of its field. Of a name that is repeated, the last counts.
func (t *AvroType) arrange(object jsonscan.Value, fields []jsonscan.Value) error {
	at := 0
	for name, v := range object.Members {
		isKnown := at < len(fields) && t.Fields[at] == name // Most members come in the order of the fields.
		if !isKnown {
			at, isKnown = t.FieldIndex[name]
		}
		if !isKnown {
			return &misfit{[]any{name}, func() string { return "is not in the schema, which has " + strings.Join(t.Fields, ", ") }}
		}
		fields[at] = v
		at++
	}
	return nil
}

// missing encodes the default of a field.
func (in *avroInput) missing(record *AvroType, field, depth int) (err error) {
	switch {
	case !record.HasDefault[field]:
		err = misfitf("is missing, and has no default")
	case !in.isTrial:
		in.out, err = in.defaults.ofField(in.out, record, field, depth)
	}
	if err != nil {
		return within(record.Fields[field], err)
	}
	return nil
}

var nullCell, emptyCell = constantJSON("null"), constantJSON(`""`)

// cell returns what a cell gives to a field, which may be nothing. An empty one is null where that is allowed, and else missing.
// A text that cannot be missing is empty, because spreadsheets have no other way to say so.
func (t *AvroType) cell(field int, v jsonscan.Value) jsonscan.Value {
	part := t.Parts[field]
	takesText := part.takes(avroString) || part.takes(avroBytes)
	switch {
	case v.Kind() != jsonscan.Null && (!isEmptyText(v) || takesText):
		return v
	case part.takes(avroNull):
		return nullCell
	case takesText && t.kind != avroMap && !t.HasDefault[field]:
		return emptyCell
	}
	return jsonscan.Value{}
}
