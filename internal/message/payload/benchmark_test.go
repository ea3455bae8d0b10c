package payload

import (
	"strings"
	"testing"
)

// workload is a schema with a record, as decoding prints it.
type workload struct {
	name         string
	format       Format
	schema, text string
}

const (
	saleJSON = `{"id":48213907,"customer":"customer-018342","email":"ada.lovelace@example.com","state":"PAID","total":1249.5,"at":"2026-01-31T12:00:00.125Z","gift":false,` +
		`"note":"Leave it at the door, please","items":[{"sku":"TEA-0042","count":2},{"sku":"CUP-0007","count":1}],"address":{"city":"Zürich","zip":"8001"},"tags":["web","new"]}`
	saleAvro = `{"type":"record","name":"Sale","fields":[{"name":"id","type":"long"},{"name":"customer","type":"string"},{"name":"email","type":["null","string"]},
		{"name":"state","type":{"type":"enum","name":"State","symbols":["NEW","PAID"]}},{"name":"total","type":"double"},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},{"name":"gift","type":"boolean"},{"name":"note","type":["null","string"]},
		{"name":"items","type":{"type":"array","items":{"type":"record","name":"Item","fields":[{"name":"sku","type":"string"},{"name":"count","type":"int"}]}}},
		{"name":"address","type":{"type":"record","name":"Address","fields":[{"name":"city","type":"string"},{"name":"zip","type":"string"}]}},
		{"name":"tags","type":{"type":"array","items":"string"}}]}`
	saleProtobuf = `message Sale { enum State { NEW = 0; PAID = 1; } message Item { string sku = 1; int32 count = 2; } message Address { string city = 1; string zip = 2; }
		int64 id = 1; string customer = 2; optional string email = 3; State state = 4; double total = 5; google.protobuf.Timestamp at = 6; bool gift = 7;
		optional string note = 8; repeated Item items = 9; Address address = 10; repeated string tags = 11; }`
	proto3 = `syntax = "proto3"; import "google/protobuf/timestamp.proto";`
)

func workloads(t testing.TB) []workload {
	sales := `{"all":[` + strings.Repeat(saleJSON+",", 2999) + saleJSON + "]}"
	return []workload{
		{"avro/sale", Avro, saleAvro, saleJSON},
		{"protobuf/sale", Protobuf, proto3 + saleProtobuf, saleJSON},
		{"avro/megabyte", Avro, `{"type":"record","name":"R","fields":[{"name":"all","type":{"type":"array","items":` + saleAvro + `}}]}`, sales},
		{"protobuf/megabyte", Protobuf, proto3 + "message R { repeated Sale all = 1; }" + saleProtobuf, sales},
		{"avro/logical", Avro, testdata(t, "order.avsc"), avroOrder},
		{"avro/union", Avro, `[{"type":"record","name":"Refund","fields":[{"name":"id","type":"long"}]},` + saleAvro + `]`, saleJSON},
		{"protobuf/second", Protobuf, proto3 + "message Refund { int64 id = 1; }" + saleProtobuf, saleJSON},
		{"protobuf/struct", Protobuf, `syntax = "proto3"; import "google/protobuf/struct.proto"; message M { google.protobuf.Struct s = 1; }`, `{"s":` + saleJSON + "}"},
	}
}

func (w workload) prepare(t testing.TB) (s *Schema, e *SubjectEncoder, body []byte) {
	s = mustParse(t, w.format, w.schema)
	e, err := NewSubjectEncoder(s, "s", 1, 1, "")
	if err != nil {
		t.Fatal(err)
	}
	value, err := e.Value([]byte(w.text))
	if err != nil {
		t.Fatal(err)
	}
	return s, e, value[5:]
}

func BenchmarkPlans(b *testing.B) {
	for _, w := range workloads(b) {
		s, e, body := w.prepare(b)
		text := []byte(w.text)
		run := func(name string, work func() error) {
			b.Run(name+"/"+w.name, func(b *testing.B) {
				b.ReportAllocs()
				b.SetBytes(int64(len(text)))
				for b.Loop() {
					err := work()
					if err != nil {
						b.Fatal(err)
					}
				}
			})
		}
		run("encode", func() error {
			_, err := e.Value(text)
			return err
		})
		run("decode", func() error { return s.parsed.decode(body, true).Err })
		run("validate", func() error { return s.Validate(body) })
	}
}

// The bound is an average with room for the race detector, which makes pools forget.
func TestARecordIsNotBuiltAsATree(t *testing.T) {
	for _, w := range workloads(t)[:2] {
		s, e, body := w.prepare(t)
		text, printed := []byte(w.text), s.parsed.decode(body, true).JSON
		encoding := testing.AllocsPerRun(500, func() { _, _ = e.Value(text) })
		decoding := testing.AllocsPerRun(500, func() { s.parsed.decode(body, true) })
		if string(printed) != w.text || encoding > 10 || decoding > 10 {
			t.Errorf("%s takes %v allocations to encode and %v to decode, and is printed as %s", w.name, encoding, decoding, printed)
		}
	}
}
