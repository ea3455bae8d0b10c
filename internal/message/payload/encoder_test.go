package payload

import (
	"cmp"
	"runtime"
	"strings"
	"testing"
)

func TestAvroTakesTheJSONThatItPrints(t *testing.T) {
	for _, c := range []struct{ kind, in, out, refusal string }{
		{kind: `"long"`, in: `"9007199254740993"`},
		{kind: `"bytes"`, in: `"/wA="`},
		{kind: `"float"`, in: `"NaN"`},
		{kind: `{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}`, in: `"12.50"`},
		{kind: `{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}`, in: `12.505`, refusal: "amount"},
		{kind: `["null",{"type":"long","logicalType":"timestamp-millis"}]`, in: `"2026-01-31T12:00:00.25Z"`},
		{kind: `{"type":"long","logicalType":"timestamp-millis"}`, in: `1000`, out: `"1970-01-01T00:00:01Z"`},
		{kind: `{"type":"int","logicalType":"date"}`, in: `"2026-01-31"`},
		{kind: `{"type":"int","logicalType":"time-millis"}`, in: `"09:30:00.5"`},
		{kind: `["int","string"]`, in: `"007"`},
		{kind: `["null","string"]`, in: `{"string":"a"}`, out: `"a"`},
		{kind: `["null","int"]`, in: `""`, out: `null`},
		{kind: `["null",{"type":"map","values":"int"}]`, in: `{"a":1}`},
		{kind: `["null",{"type":"record","name":"n.I","fields":[{"name":"a","type":"int","default":4}]}]`, in: `{}`, out: `{"a":4}`},
		{kind: `{"type":"record","name":"I","fields":[{"name":"a","type":"int"}]}`, in: `{}`, refusal: `"amount.a" is missing`},
		{kind: `{"type":"record","name":"I","fields":[{"name":"a","type":"int"}]}`, in: `{"a":1,"b":1}`, refusal: `"amount.b" is not in the schema`},
		{kind: `{"type":"array","items":"int"}`, in: `[1,4294967296]`, refusal: `"amount[1]"`},
		{kind: `{"type":"enum","name":"E","symbols":["A"]}`, in: `"B"`, refusal: "one of A"},
	} {
		s, err := parseAvro([]Source{{"s", `{"type":"record","name":"R","fields":[{"name":"amount","type":` + c.kind + `}]}`}})
		if err != nil {
			t.Fatal(err)
		}
		value, err := s.(*avroSchema).withDefaults().encode(nil, []byte(`{"amount":`+c.in+`}`))
		if c.refusal != "" {
			if err == nil || !strings.Contains(err.Error(), c.refusal) {
				t.Errorf("%+v: %v", c, err)
			}
		} else if got := string(s.decode(value, false).JSON); err != nil || got != `{"amount":`+cmp.Or(c.out, c.in)+`}` {
			t.Errorf("%+v: %s, %v", c, got, err)
		}
	}
}

func TestALongNameIsNotCopiedForEachElement(t *testing.T) {
	s, err := parseAvro([]Source{{"s", `{"type":"map","values":{"type":"array","items":["boolean","int"]}}`}})
	if err != nil {
		t.Fatal(err)
	}
	text := []byte(`{"` + strings.Repeat("n", 100_000) + `":[` + strings.Repeat("1,", 1000) + `1]}`)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err = s.(*avroSchema).encode(nil, text)
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; err != nil || used > 100*uint64(len(text)) {
		t.Errorf("%d bytes took %d, %v", len(text), used, err)
	}
}

func TestOnlyTheFirstEncoderParsesTheSchema(t *testing.T) {
	s, err := Parse(Avro, []Source{{Text: `{"type":"record","name":"R","fields":[{"name":"a","type":"int","default":1}]}`}})
	if err != nil {
		t.Fatal(err)
	}
	if n := testing.AllocsPerRun(10, func() { _, err = s.Encoder(1, "") }); err != nil || n > 10 {
		t.Errorf("an encoder takes %v allocations, %v", n, err)
	}
}
