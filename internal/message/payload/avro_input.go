package payload

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/avro"
	"github.com/twmb/avro/atype"

	"galgo/internal/message/jsonscan"
)

// parseWithDefaults returns nil if the library refuses the defaults. Every field must then be given.
func parseWithDefaults(sources []Source) *avroSchema {
	parse := avroParser(sources)
	var parsed *avro.Schema
	for _, each := range sources {
		var err error
		if parsed, err = parse(each.Text, avro.WithLaxNames(nil), avro.CustomType{LogicalType: atype.BigDecimal}); err != nil {
			return nil
		}
	}
	return &avroSchema{parsed: parsed, root: avroTypes{}.of(parsed.Root(), "")}
}

func (s *avroSchema) encode(to, text []byte) ([]byte, error) {
	var tree any
	d := json.NewDecoder(bytes.NewReader(text))
	if d.UseNumber(); !utf8.Valid(text) || !json.Valid(text) || jsonscan.HasHalfPair(text) || d.Decode(&tree) != nil {
		return nil, errNotJSON
	}
	tree, err := (&avroInput{lacksDefaults: s.lacksDefaults}).value(s.root, tree, 0)
	if err != nil {
		return nil, err
	}
	return s.parsed.AppendEncode(to, tree)
}

// avroInput converts JSON, in the form that decoding writes, to what the library encodes. The library's own reader of
// JSON has another form for bytes and times.
type avroInput struct {
	budget
	lacksDefaults bool
}

func (in *avroInput) value(t *AvroType, v any, depth int) (_ any, err error) {
	if err := in.spend(1, depth); err != nil {
		return nil, err
	}
	members, isObject := v.(map[string]any)
	elements, isArray := v.([]any)
	switch {
	case t.Kind == atype.Union:
		return in.union(t, v, depth)
	case isObject && t.isObject():
		return in.object(t, members, depth)
	case isArray && t.Kind == atype.Array:
		out := make([]any, len(elements))
		for i := range out {
			if out[i], err = in.value(t.Parts[0], elements[i], depth+1); err != nil {
				return nil, within(i, err)
			}
		}
		return out, nil
	}
	if out, ok := t.scalar(v); ok {
		return out, nil
	}
	return nil, &misfit{reason: func() string {
		shown, _ := json.Marshal(v) // It came from JSON.
		return fmt.Sprintf("is %.40s, want %s", shown, t.wanted())
	}}
}

func (t *AvroType) isObject() bool {
	return t.Kind == atype.Record || t.Kind == atype.Error || t.Kind == atype.Map
}

func (t *AvroType) wanted() string {
	switch {
	case t.Kind == atype.Enum:
		return "one of " + strings.Join(t.Symbols, ", ")
	case t.logical == "" && (t.Kind == atype.Bytes || t.Kind == atype.Fixed):
		return t.Name + " in base64"
	case t.logical == atype.Decimal:
		return fmt.Sprintf("a decimal with at most %d digits before the point and %d after it", t.precision-t.scale, t.scale)
	case t.timeLayout() != "":
		return t.logical + ", such as " + time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC).Format(t.timeLayout())
	}
	return cmp.Or(t.logical, t.Name)
}

func (in *avroInput) object(t *AvroType, members map[string]any, depth int) (_ any, err error) {
	out := make(map[string]any, len(members))
	for _, name := range slices.Sorted(maps.Keys(members)) {
		i, known := t.FieldIndex[name]
		if !known && t.Kind != atype.Map {
			return nil, &misfit{[]any{name}, func() string { return "is not in the schema, which has " + strings.Join(t.Fields, ", ") }}
		}
		if out[name], err = in.value(t.Parts[i], members[name], depth+1); err != nil {
			return nil, within(name, err)
		}
	}
	for i, name := range t.Fields {
		if _, given := members[name]; !given && (in.lacksDefaults || !t.HasDefault[i]) {
			return nil, &misfit{[]any{name}, func() string { return "is missing, and has no usable default" }}
		}
	}
	return out, nil
}

// union takes the first branch that fits, or the one that Avro's own JSON names, as in {"string": "a"}.
func (in *avroInput) union(t *AvroType, v any, depth int) (_ any, first error) {
	has := func(kind string) bool {
		return slices.ContainsFunc(t.Parts, func(b *AvroType) bool { return b.Kind == kind })
	}
	if has(atype.Null) && (v == nil || v == "" && !has(atype.String) && !has(atype.Bytes)) { // CSV has only an empty cell for null.
		return nil, nil
	}
	members, _ := v.(map[string]any)
	_, isText := v.(string)
	staysText := isText && has(atype.String)
	for _, branch := range t.Parts {
		if branch.Kind == atype.Null || staysText && branch.Kind != atype.String && branch.Kind != atype.Enum {
			continue
		}
		out, err := in.value(branch, v, depth)
		if inner, tagged := members[branch.Name]; err != nil && tagged && len(members) == 1 {
			out, err = in.value(branch, inner, depth)
		}
		if err == nil {
			return map[string]any{branch.Name: out}, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, cmp.Or[error](first, &misfit{reason: func() string { return "must be null" }})
}

// scalar also takes numbers and booleans in quotes, as CSV and long integers have them.
func (t *AvroType) scalar(v any) (out any, ok bool) {
	text, isText := v.(string)
	switch v.(type) {
	case nil:
		return nil, t.Kind == atype.Null
	case json.Number, bool:
		text = fmt.Sprint(v)
	}
	var err error
	switch {
	case t.logical == atype.Decimal:
		return json.Number(text), t.holdsDecimal(text)
	case t.Kind == atype.String, t.logical == atype.UUID:
		return text, isText
	case t.Kind == atype.Enum:
		return text, isText && slices.Contains(t.Symbols, text)
	case t.Kind == atype.Boolean:
		return strings.EqualFold(text, "true"), strings.EqualFold(text, "true") || strings.EqualFold(text, "false")
	case t.Kind == atype.Int, t.Kind == atype.Long:
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return t.time(text)
		}
		if t.logical == atype.Date && n > lastDay { // 20260131 is not meant as a number of days.
			return nil, false
		}
		return n, t.Kind == atype.Long || n == int64(int32(n))
	case t.Kind == atype.Float:
		out, err = strconv.ParseFloat(text, 32)
	case t.Kind == atype.Double:
		out, err = strconv.ParseFloat(text, 64)
	case t.Kind == atype.Bytes, t.Kind == atype.Fixed:
		b, err := base64.StdEncoding.DecodeString(text)
		return b, isText && err == nil && (t.Kind == atype.Bytes || len(b) == t.Size)
	}
	return out, out != nil && err == nil
}

// lastDay is 9999-12-31.
const lastDay = 2_932_896

// holdsDecimal counts digits, and so takes no longer for a huge exponent.
func (t *AvroType) holdsDecimal(text string) bool {
	mantissa, exponent, _ := strings.Cut(strings.ToLower(strings.TrimLeft(text, "+-")), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	shift, badExponent := strconv.ParseInt(cmp.Or(exponent, "0"), 10, 32)
	if _, err := strconv.ParseFloat(text, 64); err != nil || badExponent != nil {
		return false
	}
	digits := strings.TrimLeft(whole+fraction, "0")
	before := len(digits) - len(fraction) + int(shift)
	return digits == "" || before <= t.precision-t.scale && len(strings.TrimRight(digits, "0"))-before <= t.scale
}

// timeLayout is empty unless the type is a date or a time.
func (t *AvroType) timeLayout() string {
	kind, _, _ := strings.Cut(t.logical, "-")
	return timeLayouts[kind]
}

func (t *AvroType) time(text string) (_ any, ok bool) {
	layout := t.timeLayout()
	if len(layout) > len(time.DateOnly) { // Spreadsheets and SQL have a space there.
		text = strings.Replace(text, " ", "T", 1)
	}
	at, err := time.Parse(layout, text)
	if layout == time.TimeOnly {
		return at.Sub(time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC)), err == nil
	}
	return at, layout != "" && err == nil
}

// timeLayouts go by the first word of a logical type.
var timeLayouts = map[string]string{"date": time.DateOnly, "time": time.TimeOnly, "timestamp": time.RFC3339, "local": time.DateOnly + "T" + time.TimeOnly}
