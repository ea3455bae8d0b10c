package payload

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// What testdata/generate.py encodes.
const (
	avroOrder = `{"id":7,"trace":"9007199254740993","customer":{"name":"Zoë"},"payer":{"name":"Ada"},"note":null,"total":"-12.50",` +
		`"at":"2026-01-31T12:00:00.25Z","day":"2026-01-31","opens":"09:30:00","local":"2026-01-31T12:00:00.000001","state":"PAID",` +
		`"weights":[0.1,"NaN"],"tags":{"a":1.5,"b":true},"hash":"AP8="}`
	protobufOrder = `{"id":7,"trace":"18446744073709551615","customer":{"name":"Zoë"},"at":"2026-01-31T12:00:00.250Z","state":"PAID",` +
		`"counts":[-1,2],"prices":{"tea":2.5},"is_gift":false,"coupon":"x",` +
		`"extras":[{"@type":"type.googleapis.com/shop.Refund","order_id":6},{"type_url":"x/other.Type","value":"/w=="}],"parts":[]}`
	numberedOrder = `{"1":7,"2":-1,"3":{"1":"Zoë"},"4":{"1":1769860800,"2":250000000},"5":1,"6":"AQQ=","7":{"1":"tea","2":2.5},"10":{"1":"x"},` +
		`"11":[{"1":"type.googleapis.com/shop.Refund","2":{"1":6}},{"1":"x/other.Type","2":"/w=="}]}`
)

func testdata(t testing.TB, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func framed(id uint32, body string) string {
	return string(binary.BigEndian.AppendUint32([]byte{0}, id)) + body
}

func withFile(t testing.TB, path, messageType string) *Schemas {
	t.Helper()
	s := New()
	if err := s.UseFile("t", path, messageType); err != nil {
		t.Fatal(err)
	}
	return s
}

func written(t testing.TB, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func wantJSON(t *testing.T, s *Schemas, value string, format Format, name, want string) {
	t.Helper()
	if d := s.Decode(t.Context(), "t", []byte(value)); d.Err != nil || d.Format != format || d.Schema != name || string(d.JSON) != want {
		t.Errorf("got %q, %q, %v:\n%s\nwant %q, %q:\n%s", d.Format, d.Schema, d.Err, d.JSON, format, name, want)
	}
}

func wantError(t *testing.T, s *Schemas, value, want string) {
	t.Helper()
	if d := s.Decode(t.Context(), "t", []byte(value)); d.Err == nil || d.JSON != nil || d.Format == "" || !strings.Contains(d.Err.Error(), want) {
		t.Errorf("got %q, %.200s, %v; want an error with %q", d.Format, d.JSON, d.Err, want)
	}
}

func TestAvroFile(t *testing.T) {
	s, value := withFile(t, "testdata/order.avsc", ""), testdata(t, "order.avro.bin")
	wantJSON(t, s, value, Avro, "shop.Order", avroOrder)
	wantJSON(t, s, framed(3, value), Avro, "shop.Order", avroOrder)
	wantError(t, s, value[:len(value)-1], "truncated")
	wantError(t, s, value+"\x00", "another schema")
}

func TestAvroTypes(t *testing.T) {
	for _, c := range []struct{ schema, value, name, want string }{
		{"\xff\xfe\"\x00i\x00n\x00t\x00\"\x00\r\x00\n\x00", "\x02", "int", "1"}, // as PowerShell saves it
		{"// a comment\r\"int\"", "\x02", "int", "1"},
		{`{"type":"array","items":"int"}`, "\x03\x04\x02\x04\x00", "array", `[1,2]`},
		{`{"type":"fixed","name":"U","size":16,"logicalType":"uuid"}`, "0123456789abcdef", "U", `"30313233-3435-3637-3839-616263646566"`},
		{`{"type":"fixed","name":"D","size":12,"logicalType":"duration"}`, "\x01\x00\x00\x00\x02\x00\x00\x00\xe9\x03\x00\x00", "D", `"P1M2DT1.001S"`},
		{`["null",{"type":"fixed","name":"a.M","size":1,"logicalType":"decimal","precision":2,"scale":1}]`, "\x02\x0f", "a.M", `"1.5"`},
		{`{"type":"bytes","logicalType":"big-decimal"}`, "\x06\x02\x01\x02", "bytes", `"AgEC"`},
		{`{"type":"record","name":"a.L","fields":[{"name":"next","type":["null","L"]}]}`, "\x02\x00", "a.L", `{"next":{"next":null}}`},
		// This value looks as if it began with a schema id.
		{`{"type":"fixed","name":"F","size":6}`, framed(1, "x"), "F", `"AAAAAAF4"`},
	} {
		wantJSON(t, withFile(t, written(t, "s.avsc", c.schema), ""), c.value, Avro, c.name, c.want)
	}
}

func TestWhatJSONWouldLoseFailsOrWarns(t *testing.T) {
	wantError(t, withFile(t, written(t, "s.avsc", `"string"`), ""), "\x04a\xff", `"a\xff" is not valid UTF-8`)
	wantError(t, withFile(t, written(t, "s.avsc", `{"type":"map","values":"null"}`), ""), "\x02\x02\xff\x00", "not valid UTF-8")
	wantError(t, withFile(t, written(t, "s.proto", `message M { optional string s = 1; }`), ""), "\x0a\x01\xff", "not valid UTF-8")

	s := withFile(t, written(t, "d.proto", `import "confluent/type/decimal.proto"; message M { optional confluent.type.Decimal d = 1; }`), "")
	for precision, warns := range map[string]bool{"\x00": true, "\x04": false, "\x09": true} {
		d := s.Decode(t.Context(), "t", []byte("\x0a\x08\x0a\x02\x04\xe2\x10"+precision+"\x18\x02"))
		if string(d.JSON) != `{"d":"12.50"}` || (d.Warning != "") != warns {
			t.Errorf("the precision %q gives %s with the warning %q: %v", precision, d.JSON, d.Warning, d.Err)
		}
	}
}

func TestProtobufFiles(t *testing.T) {
	value := testdata(t, "order.proto.bin")
	for _, s := range []*Schemas{withFile(t, "testdata/shop/order.proto", "Order"), withFile(t, "testdata/order.binpb", "shop.Order")} {
		wantJSON(t, s, value, Protobuf, "shop.Order", protobufOrder)
		wantJSON(t, s, framed(3, "\x02\x02"+value), Protobuf, "shop.Order", protobufOrder)
		wantError(t, s, value[:len(value)-1], "truncated")
	}
	// A field of a newer schema is kept.
	wantJSON(t, withFile(t, "testdata/shop/customer.proto", ""), "\x0a\x01a\x10\x05", Protobuf, "shop.Customer", `{"name":"a","2":5}`)
}

func TestProtobufWithoutSchema(t *testing.T) {
	s, value := New(), testdata(t, "order.proto.bin")
	wantJSON(t, s, value, Protobuf, "", numberedOrder)
	wantJSON(t, s, framed(3, "\x00"+value), Protobuf, "", numberedOrder)
	wantError(t, s, framed(3, testdata(t, "order.avro.bin")), "schema id 3, but neither")
	for _, other := range []string{"", "hi", `{"id":7}`, value + "\xff", "\x00\x00\x00\x00\x00\x00\x00\x07", "\x0b\x0c"} {
		wantJSON(t, s, other, "", "", "")
	}
	s.RequireSchema = true
	wantJSON(t, s, value, "", "", "")
}

func TestBadFilesAreRefused(t *testing.T) {
	long := strings.Repeat("a", NameSizeMax+1)
	for _, c := range []struct{ path, messageType, want string }{
		{"testdata/generate.py", "", "ends in .avsc"},
		{"testdata/none.avsc", "", "no such file"},
		{"testdata/order.avsc", "Order", "only for Protobuf"},
		{"testdata/shop/order.proto", "", "one of shop.Refund, shop.Order"},
		{"testdata/shop/order.proto", "Cart", `no message type "Cart"`},
		{written(t, "a.avsc", `{"type":"record"`), "", "not a usable Avro schema"},
		{written(t, "a.avsc", `{"type":"enum","name":"E","symbols":["A"],"namespace":"`+long+`"}`), "", "name is longer"},
		{written(t, "a.proto", "message {"), "", "a.proto:1"},
		{written(t, "a.proto", "package "+long+";"), "", "name is longer"},
		{written(t, "a.proto", "option (a) = "+strings.Repeat("{a:", 5000)+"1"+strings.Repeat("}", 5000)+";"), "", "nested too deeply"},
		{written(t, "a.proto", `import "no/such.proto";`), "", `import "no/such.proto"`},
		{written(t, "a.binpb", "text"), "", "not a descriptor set"},
	} {
		if err := New().UseFile("t", c.path, c.messageType); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.path, err, c.want)
		}
	}
}

func TestADecimalBeyondTheLibrarysLimitsStillDecodes(t *testing.T) {
	for _, attributes := range []string{`"precision":60000,"scale":16385`, `"precision":70000,"scale":16384`} {
		s := withFile(t, written(t, "s.avsc", `{"type":"bytes","logicalType":"decimal",`+attributes+`}`), "")
		if d := s.Decode(t.Context(), "t", []byte("\x02\x01")); d.Err != nil || d.JSON == nil {
			t.Errorf("%s: %.40s, %v", attributes, d.JSON, d.Err)
		}
	}
}

func TestCostOfAValueIsBounded(t *testing.T) {
	avroFile := func(text string) *Schemas { return withFile(t, written(t, "s.avsc", text), "") }
	count := func(n int64) string { return string(binary.AppendVarint(nil, n)) }
	nested := func(tag byte, levels int) (value []byte) {
		for range levels {
			value = protowire.AppendBytes([]byte{tag}, append([]byte("\x08\x01"), value...))
		}
		return value
	}
	doubling := `{"type":"record","name":"R0","fields":[]}`
	for i := 1; i < 40; i++ {
		doubling = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s},{"name":"b","type":"R%d"}]}`, i, doubling, i-1)
	}
	orders := withFile(t, "testdata/shop/order.proto", "Order")
	for name, c := range map[string]struct {
		schemas *Schemas
		value   string
		want    error
	}{
		"arrays of nulls":     {avroFile(`{"type":"array","items":{"type":"array","items":"null"}}`), count(9000) + strings.Repeat(count(4000)+"\x00", 9000) + "\x00", errManyItems},
		"records that double": {avroFile(doubling), "", errManyItems},
		"a long list":         {avroFile(`{"type":"record","name":"L","fields":[{"name":"n","type":["null","L"]}]}`), strings.Repeat("\x02", 500) + "\x00", errDeep},
		"large scales":        {avroFile(`{"type":"array","items":{"type":"bytes","logicalType":"decimal","precision":16000,"scale":16000}}`), count(3999) + strings.Repeat("\x02\x01", 3999) + "\x00", errManyItems},
		"long symbols":        {avroFile(`{"type":"array","items":{"type":"enum","name":"E","symbols":["` + strings.Repeat("A", 50_000) + `"]}}`), count(9000) + strings.Repeat("\x00", 9001), errLongOutput},
		"empty messages":      {orders, strings.Repeat("\x62\x00", 2<<20), errManyItems},
		"packed numbers":      {orders, string(protowire.AppendBytes([]byte{0x32}, make([]byte, 3<<20))), errManyItems},
		"nested messages":     {orders, string(nested(0x62, 500)), errDeep},
		"many numbers":        {New(), strings.Repeat("\x08\x01", 2<<20), errManyItems},
		"nested numbers":      {New(), string(nested(0x12, 500)), errDeep},
		"a long value":        {orders, strings.Repeat("x", valueMax+1), errLongValue},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		d := c.schemas.Decode(t.Context(), "t", []byte(c.value))
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; !errors.Is(d.Err, c.want) || allocated > 64<<20 {
			t.Errorf("%s: got %v after %d bytes were allocated, want %v", name, d.Err, allocated, c.want)
		}
	}
}

func checkDecoded(t *testing.T, d Decoded) {
	if d.JSON != nil && (d.Err != nil || !json.Valid(d.JSON) || !utf8.Valid(d.JSON) || bytes.ContainsAny(d.JSON, "\r\n") || len(d.JSON) > outputMax) {
		t.Errorf("got %v and %q, want an error or a line of JSON", d.Err, d.JSON)
	}
}

func FuzzValue(f *testing.F) {
	all := []*Schemas{New(), withFile(f, "testdata/order.avsc", ""), withFile(f, "testdata/shop/order.proto", "Order")}
	f.Add([]byte(testdata(f, "order.avro.bin")))
	f.Add([]byte(testdata(f, "order.proto.bin")))
	f.Add([]byte(framed(1, "\x02\x02"+testdata(f, "order.proto.bin"))))
	f.Add([]byte("{\"a\":\n1}"))
	f.Fuzz(func(t *testing.T, value []byte) {
		for _, s := range all {
			checkDecoded(t, s.Decode(t.Context(), "t", value))
		}
		checkDecoded(t, jsonSchema{}.decode(value, true))
	})
}

func FuzzSchema(f *testing.F) {
	f.Add(testdata(f, "order.avsc"), []byte(testdata(f, "order.avro.bin")))
	f.Add(`["null",{"type":"map","values":{"type":"array","items":"long"}}]`, []byte("\x02\x02\x02a\x02\x02\x00\x00"))
	f.Add(`syntax="proto2"; import "google/protobuf/struct.proto"; message M { optional google.protobuf.Value v=1; repeated group G=2 { optional M m=1; } }`,
		[]byte("\x00\x0a\x02\x20\x01\x13\x0a\x00\x14"))
	f.Add(`syntax="proto3"; message M { repeated AEntry a=1 [(b)=1]; message AEntry { option map_entry=true; string key=1; M value=2; } }`,
		[]byte("\x00\x0a\x05\x0a\x01a\x12\x00"))
	f.Fuzz(func(t *testing.T, text string, value []byte) {
		if s, err := parseAvro([]Source{{"s", text}}); err == nil {
			checkDecoded(t, s.decode(value, true))
		}
		if s, err := parseProtobuf(t.Context(), []Source{{"s", text}}); err == nil {
			checkDecoded(t, s.decode(value, true))
		}
	})
}
