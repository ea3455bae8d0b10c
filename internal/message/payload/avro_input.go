package payload

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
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

// withDefaults returns the schema with the defaults of its fields. If the library refuses those, every field must be given.
func (s *avroSchema) withDefaults() *avroSchema {
	var cache avro.SchemaCache
	var parsed *avro.Schema
	for _, each := range s.sources {
		var err error
		if parsed, err = cache.Parse(each.text, avro.WithLaxNames(nil), avro.CustomType{LogicalType: atype.BigDecimal}); err != nil {
			return s
		}
	}
	return &avroSchema{parsed: parsed, root: avroTypes{}.of(parsed.Root(), "")}
}

func (s *avroSchema) encode(to, text []byte) ([]byte, error) {
	var tree any
	d := json.NewDecoder(bytes.NewReader(text))
	if d.UseNumber(); !utf8.Valid(text) || !json.Valid(text) || jsonscan.HasHalfPair(text) || d.Decode(&tree) != nil {
		return nil, errors.New("the value is not valid JSON, which a schema needs")
	}
	tree, err := new(avroInput).value(s.root, tree, 0)
	if err != nil {
		return nil, err
	}
	return s.parsed.AppendEncode(to, tree)
}

// avroInput converts JSON, in the form that decoding writes, to what the library encodes. The library's own reader of
// JSON has another form for bytes and times.
type avroInput struct{ budget }

// misfit is a value that its type does not take. It is put into words late, because unions discard most.
type misfit struct {
	steps  []any // names and indexes, from the value outwards
	reason func() string
}

func (m *misfit) Error() string {
	if len(m.steps) == 0 {
		return "the value " + m.reason()
	}
	var path []byte
	for _, step := range slices.Backward(m.steps) {
		if name, ok := step.(string); ok {
			path = append(append(path, '.'), name...)
		} else {
			path = fmt.Appendf(path, "[%d]", step)
		}
	}
	return fmt.Sprintf("field %q %s", bytes.TrimPrefix(path, []byte(".")), m.reason())
}

// within adds a step to the path of a misfit.
func within(step any, err error) error {
	if m, ok := err.(*misfit); ok {
		m.steps = append(m.steps, step)
	}
	return err
}

func (in *avroInput) value(t *avroType, v any, depth int) (_ any, err error) {
	if err := in.spend(1, depth); err != nil {
		return nil, err
	}
	members, isObject := v.(map[string]any)
	elements, isArray := v.([]any)
	switch {
	case t.kind == atype.Union:
		return in.union(t, v, depth)
	case isObject && t.isObject():
		return in.object(t, members, depth)
	case isArray && t.kind == atype.Array:
		out := make([]any, len(elements))
		for i := range out {
			if out[i], err = in.value(t.parts[0], elements[i], depth+1); err != nil {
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

func (t *avroType) isObject() bool {
	return t.kind == atype.Record || t.kind == atype.Error || t.kind == atype.Map
}

func (t *avroType) wanted() string {
	switch {
	case t.kind == atype.Enum:
		return "one of " + strings.Join(t.symbols, ", ")
	case t.logical == "" && (t.kind == atype.Bytes || t.kind == atype.Fixed):
		return t.name + " in base64"
	}
	return cmp.Or(t.logical, t.name)
}

func (in *avroInput) object(t *avroType, members map[string]any, depth int) (_ any, err error) {
	out := make(map[string]any, len(members))
	for _, name := range slices.Sorted(maps.Keys(members)) {
		i, known := t.fieldIndex[name]
		if !known && t.kind != atype.Map {
			return nil, &misfit{[]any{name}, func() string { return "is not in the schema, which has " + strings.Join(t.fields, ", ") }}
		}
		if out[name], err = in.value(t.parts[i], members[name], depth+1); err != nil {
			return nil, within(name, err)
		}
	}
	for i, name := range t.fields {
		if _, given := members[name]; !given && !t.hasDefault[i] {
			return nil, &misfit{[]any{name}, func() string { return "is missing, and has no usable default" }}
		}
	}
	return out, nil
}

// union takes the first branch that fits, or the one that Avro's own JSON names, as in {"string": "a"}.
func (in *avroInput) union(t *avroType, v any, depth int) (_ any, first error) {
	has := func(kind string) bool {
		return slices.ContainsFunc(t.parts, func(b *avroType) bool { return b.kind == kind })
	}
	if has(atype.Null) && (v == nil || v == "" && !has(atype.String) && !has(atype.Bytes)) { // CSV has only an empty cell for null.
		return nil, nil
	}
	members, _ := v.(map[string]any)
	_, isText := v.(string)
	staysText := isText && has(atype.String)
	for _, branch := range t.parts {
		if branch.kind == atype.Null || staysText && branch.kind != atype.String && branch.kind != atype.Enum {
			continue
		}
		out, err := in.value(branch, v, depth)
		if inner, tagged := members[branch.name]; err != nil && tagged && len(members) == 1 {
			out, err = in.value(branch, inner, depth)
		}
		if err == nil {
			return map[string]any{branch.name: out}, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, cmp.Or[error](first, &misfit{reason: func() string { return "must be null" }})
}

// scalar also takes numbers and booleans in quotes, as CSV and long integers have them.
func (t *avroType) scalar(v any) (out any, ok bool) {
	text, isText := v.(string)
	switch v.(type) {
	case nil:
		return nil, t.kind == atype.Null
	case json.Number, bool:
		text = fmt.Sprint(v)
	}
	var err error
	switch {
	case t.logical == atype.Decimal:
		_, err = strconv.ParseFloat(text, 64)
		out = json.Number(text)
	case t.kind == atype.String, t.logical == atype.UUID:
		return text, isText
	case t.kind == atype.Enum:
		return text, isText && slices.Contains(t.symbols, text)
	case t.kind == atype.Boolean:
		return strings.EqualFold(text, "true"), strings.EqualFold(text, "true") || strings.EqualFold(text, "false")
	case t.kind == atype.Int, t.kind == atype.Long:
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return t.time(text)
		}
		return n, t.kind == atype.Long || n == int64(int32(n))
	case t.kind == atype.Float:
		out, err = strconv.ParseFloat(text, 32)
	case t.kind == atype.Double:
		out, err = strconv.ParseFloat(text, 64)
	case t.kind == atype.Bytes, t.kind == atype.Fixed:
		b, err := base64.StdEncoding.DecodeString(text)
		return b, isText && err == nil && (t.kind == atype.Bytes || len(b) == t.size)
	}
	return out, out != nil && err == nil
}

func (t *avroType) time(text string) (_ any, ok bool) {
	kind, _, _ := strings.Cut(t.logical, "-")
	layout, isTime := timeLayouts[kind]
	at, err := time.Parse(layout, text)
	if layout == time.TimeOnly {
		return at.Sub(time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC)), err == nil
	}
	return at, isTime && err == nil
}

// timeLayouts go by the first word of a logical type.
var timeLayouts = map[string]string{"date": time.DateOnly, "time": time.TimeOnly, "timestamp": time.RFC3339, "local": time.DateOnly + "T" + time.TimeOnly}
