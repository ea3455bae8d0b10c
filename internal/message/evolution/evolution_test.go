package evolution

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"galgo/internal/message/payload"
)

type fataler interface{ Fatalf(string, ...any) }

// parse takes the texts of references before that of the schema. They have the name "ref".
func parse(t fataler, f payload.Format, texts ...string) *payload.Schema {
	var sources []payload.Source
	for _, text := range texts {
		sources = append(sources, payload.Source{Name: "ref", Text: text})
	}
	s, err := payload.Parse(f, sources)
	if err != nil {
		t.Fatalf("%v in %.500s", err, texts)
	}
	return s
}

// summary returns the path and the rule of each conflict.
func summary(t fataler, reader, writer *payload.Schema) string {
	conflicts, err := Conflicts(reader, writer, new(Budget))
	if err != nil {
		t.Fatalf("%v", err)
	}
	var all []string
	for _, c := range conflicts {
		all = append(all, strings.TrimSpace(c.Path+" "+c.Rule))
	}
	return strings.Join(all, ", ")
}

// change has the conflicts when the new schema reads the old one, and the other way round.
type change struct{ old, new, backward, forward string }

func record(name, fields string) string {
	return `{"type":"record","name":"` + name + `","fields":[` + fields + `]}`
}
func field(name, kind string) string { return `{"name":"` + name + `","type":` + kind + `}` }
func proto3(body string) string      { return `syntax="proto3"; message M {` + body + `}` }
func closed(properties string) string {
	return `{"type":"object","additionalProperties":false,"properties":{` + properties + `}}`
}

var changes = map[payload.Format][]change{
	payload.Avro: {
		{`"int"`, `"double"`, "", "TYPE_MISMATCH"},
		{`"string"`, `"bytes"`, "", ""},
		{`[]`, `"int"`, "", "MISSING_UNION_BRANCH"},
		{`["null","int"]`, `["long","null"]`, "", "MISSING_UNION_BRANCH"},
		{`{"type":"map","values":"int"}`, `{"type":"map","values":["null","int"]}`, "", "[] TYPE_MISMATCH"},
		{record("a.R", ""), record("b.R", field("n", `"int","default":0`)), "", ""},
		{record("R", field("c", `["null",`+record("C", "")+`]`)), record("R", field("c", `["null",`+record("C", field("n", `["null","int"]`))+`]`)), "R.c.n READER_FIELD_MISSING_DEFAULT_VALUE", ""},
		{record("R", field("a", `"int"`)), record("R", field("b", `"int","aliases":["a"]`)), "", "R.a READER_FIELD_MISSING_DEFAULT_VALUE"},
		{record("a.R", ""), `[{"type":"record","name":"a.S","aliases":["R"],"fields":[]}]`, "", "R NAME_MISMATCH"},
		{`{"type":"enum","name":"E","symbols":["A","B"]}`, `{"type":"enum","name":"E","symbols":["C","A"],"default":"A"}`, "", "E MISSING_ENUM_SYMBOLS"},
		{`{"type":"fixed","name":"F","size":1}`, `{"type":"fixed","name":"F","size":2}`, "F FIXED_SIZE_MISMATCH", "F FIXED_SIZE_MISMATCH"},
		{record("L", field("l", `["null","L"]`)+","+field("n", `"int"`)), record("L", field("l", `["null","L"]`)+","+field("n", `"long"`)), "", "L.n TYPE_MISMATCH"},
	},
	payload.Protobuf: {
		{proto3(`int32 a=1; string s=2; map<string,M> m=3; optional int32 o=4;`), proto3(`E b=1; repeated bytes s=2; map<string,M> n=3; enum E {Z=0;}`), "", ""},
		{proto3(`map<string,int32> a=1;`), proto3(`map<string,sint32> a=1;`), "M.a[] FIELD_SCALAR_KIND_CHANGED", "M.a[] FIELD_SCALAR_KIND_CHANGED"},
		{proto3(`bytes a=1;`), proto3(`M a=1;`), "M.a FIELD_KIND_CHANGED", "M.a FIELD_KIND_CHANGED"},
		{proto3(`M a=1;`), proto3(`N a=1; message N {}`), "M.a FIELD_NAMED_TYPE_CHANGED", "M.a FIELD_NAMED_TYPE_CHANGED, M.N MESSAGE_REMOVED"},
		{proto3(`optional int32 a=1;`), proto3(`repeated int32 a=1;`), "M.a FIELD_NUMERIC_LABEL_CHANGED", "M.a FIELD_NUMERIC_LABEL_CHANGED"},
		{proto3(`M a=1; M b=2;`), proto3(`oneof o {M a=1; M b=2;}`), "M.o MULTIPLE_FIELDS_MOVED_TO_ONEOF", ""},
		{proto3(`oneof o {M a=1;} M b=2;`), proto3(`oneof o {M a=1; M b=2;}`), "M.o FIELD_MOVED_TO_EXISTING_ONEOF", ""},
		{proto3(`M a=1;`), proto3(`oneof o {M a=1; M b=2;}`), "", "M.b ONEOF_FIELD_REMOVED"},
		{proto3(``), proto3(`oneof o {M a=1;}`), "", ""},
		{`message M {}`, `message M {required int32 a=1;}`, "M.a REQUIRED_FIELD_ADDED", "M.a REQUIRED_FIELD_REMOVED"},
		{`package a;`, `package b;`, "PACKAGE_CHANGED", "PACKAGE_CHANGED"},
	},
	payload.JSONSchema: {
		{`{"type":"integer","maximum":9007199254740992}`, `{"type":"integer","maximum":9007199254740993}`, "", "MAXIMUM_DECREASED"},
		{`{"type":"integer"}`, `{"type":["number","null"]}`, "", "TYPE_CHANGED, TYPE_NARROWED"},
		{`{"multipleOf":0.1}`, `{"multipleOf":0.3}`, "MULTIPLE_OF_EXPANDED", ""},
		{`{"minLength":2}`, `{"minLength":1,"pattern":"a"}`, "PATTERN_ADDED", "MIN_LENGTH_INCREASED"},
		{`{"type":"number","enum":[1]}`, `{"type":"number","enum":[2,1.0]}`, "", "ENUM_ARRAY_NARROWED"},
		{`{"type":"object"}`, `{"title":"Order","properties":{"a\n":{"type":"string"},"b":{}}}`, `Order."a\n" PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL`, ""},
		{closed(``), closed(`"a":{"$ref":"#"}`), "", "a PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL"},
		{closed(``), `{"type":"object"}`, "", "ADDITIONAL_PROPERTIES_REMOVED"},
		{`{"properties":{"a":{},"b":{}}}`, `{"properties":{"a":{},"b":{"default":1}},"required":["a","b"]}`, "a REQUIRED_ATTRIBUTE_ADDED", ""},
		{`{"patternProperties":{"^a":{"type":"integer"}}}`, `{"properties":{"ab":{"type":"number"}}}`, "", "ab PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"},
		{`{"dependencies":{"a":["b"]}}`, `{"dependencies":{"a":["b","c"]}}`, "a DEPENDENCY_ARRAY_EXTENDED", ""},
		{`{"items":[{}],"uniqueItems":true}`, `{"$schema":"https://json-schema.org/draft/2020-12/schema","prefixItems":[{},{"type":"null"}]}`, "[1] ITEM_ADDED_TO_OPEN_CONTENT_MODEL", "UNIQUE_ITEMS_ADDED"},
		{`{"anyOf":[{"minimum":1},{"maximum":2}]}`, `{"oneOf":[{"maximum":2},{"minimum":1}]}`, "COMBINED_TYPE_CHANGED", ""},
		{`{"type":["null","string"]}`, `{"type":["null","string","array"]}`, "", "SUM_TYPE_NARROWED"},
		{`{"not":{"type":"integer"}}`, `{"not":{"type":"number"}}`, "NOT_TYPE_EXTENDED", ""},
		{`{"$ref":"#"}`, `true`, "", "TYPE_CHANGED"},
	},
}

func TestChanges(t *testing.T) {
	for format, all := range changes {
		for _, c := range all {
			before, after := parse(t, format, c.old), parse(t, format, c.new)
			if got := (change{c.old, c.new, summary(t, after, before), summary(t, before, after)}); got != c {
				t.Errorf("got  %+v\nwant %+v", got, c)
			}
		}
	}
}

func TestFormatsConflict(t *testing.T) {
	conflicts, err := Conflicts(parse(t, payload.JSONSchema, `{}`), parse(t, payload.Avro, `"int"`), new(Budget))
	if got := fmt.Sprint(conflicts); err != nil || !strings.Contains(got, "the writer is avro") {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestReferencesAreCompared(t *testing.T) {
	for format, c := range map[payload.Format]struct{ schema, read, written, want string }{
		payload.Avro:       {record("O", field("m", `"M"`)), record("M", field("a", `"int"`)+","+field("b", `"int","default":1`)), record("M", ""), "O.m.a READER_FIELD_MISSING_DEFAULT_VALUE"},
		payload.Protobuf:   {`import "ref"; message O {optional M m=1;}`, proto3(`M m=2; float a=1;`), proto3(`M m=2; double a=1;`), "O.m.a FIELD_SCALAR_KIND_CHANGED"},
		payload.JSONSchema: {closed(`"m":{"$ref":"ref"}`), `{"type":"null"}`, `{"type":"string"}`, "m TYPE_CHANGED"},
	} {
		if got := summary(t, parse(t, format, c.read, c.schema), parse(t, format, c.written, c.schema)); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

// Within x, B seems compatible while A is assumed to be. Another alternative then saves x, but not y.
func TestAWrongAssumptionIsForgotten(t *testing.T) {
	const text = `{"properties":{"x":%s,"y":{"$ref":"#/definitions/B"}},"definitions":{
		"A":{"properties":{"b":{"$ref":"#/definitions/B"},"n":{"type":%q}}},"B":{"properties":{"a":{"$ref":"#/definitions/A"}}}}}`
	reader := parse(t, payload.JSONSchema, fmt.Sprintf(text, `{"anyOf":[{"$ref":"#/definitions/A"},{"type":"object"}]}`, "null"))
	writer := parse(t, payload.JSONSchema, fmt.Sprintf(text, `{"$ref":"#/definitions/A"}`, "string"))
	if got := summary(t, reader, writer); got != "y.a.n TYPE_CHANGED" {
		t.Errorf("got %q", got)
	}
}

func TestCostIsLinearAndLimited(t *testing.T) {
	const n = 300
	var records, messages, constants []string
	for i := range n {
		earlier := fmt.Sprintf(`["null","R%d"]`, max(0, i-1))
		records = append(records, record(fmt.Sprint("R", i), field("a", earlier)+","+field("b", earlier)))
		messages = append(messages, fmt.Sprintf("message M%d {optional M%d a=1; optional M%[2]d b=2;}", i, (i+1)%n))
		constants = append(constants, fmt.Sprintf(`{"const":%d}`, i))
	}
	for format, text := range map[payload.Format]string{
		payload.Avro:       "[" + strings.Join(records, ",") + "]",
		payload.Protobuf:   strings.Join(messages, ""),
		payload.JSONSchema: `{"oneOf":[` + strings.Join(constants, ",") + "]}",
	} {
		s, budget := parse(t, format, text), Budget{spent: StepsMax - 150*n}
		checks := 0
		conflicts, err := Conflicts(s, s, &budget)
		for ; err == nil && conflicts == nil && checks < 100; checks++ {
			conflicts, err = Conflicts(s, s, &budget)
		}
		if checks == 0 || !errors.Is(err, errSteps) {
			t.Errorf("%s: got %v, %v after %d checks; want the budget to last for some", format, conflicts, err, checks)
		}
	}
}

func FuzzConflicts(f *testing.F) {
	for _, all := range changes {
		for _, c := range all {
			f.Add(c.old, c.new)
		}
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		for format := range changes {
			reader, err := payload.Parse(format, []payload.Source{{Text: a}})
			if err != nil {
				continue
			}
			if got := summary(t, reader, parse(t, format, reader.Normalized())); got != "" {
				t.Errorf("the schema conflicts with itself: %s", got)
			}
			if writer, err := payload.Parse(format, []payload.Source{{Text: b}}); err == nil {
				if first, second := fmt.Sprint(Conflicts(reader, writer, new(Budget))), fmt.Sprint(Conflicts(reader, writer, new(Budget))); first != second {
					t.Errorf("got %s, and then %s", first, second)
				}
			}
		}
	})
}
