package payload

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// rareFeatures have what the random files lack.
var rareFeatures = []string{
	`syntax = "proto2"; package p; import "google/protobuf/any.proto"; import "google/protobuf/empty.proto"; import "google/protobuf/struct.proto";
	message M {
		enum E { option allow_alias = true; FIVE = 5; ALSO = 5; LESS = -1; }
		oneof z { M m = 9; string s = 3; group O = 14 { optional int32 a = 1; } } oneof y { E e = 2; R r = 1; }
		repeated group G = 4 { optional sint32 low_value = 1 [default = 7]; optional M m = 2; }
		repeated E packed = 5 [packed = true]; repeated float floats = 6; map<sint64, E> states = 7; map<bool, M> more = 8;
		optional bytes far = 536870911 [json_name = "other"]; optional google.protobuf.Any any = 10; optional google.protobuf.Empty none = 11;
		optional google.protobuf.NullValue nil = 12; repeated google.protobuf.ListValue lists = 13;
		extensions 100 to 200;
	}
	message R { required int32 id = 2; required string name = 1; }
	extend M { repeated fixed32 marks = 102 [packed = true]; optional M inner = 101; repeated string notes = 100; }`,
	`edition = "2023"; option features.message_encoding = DELIMITED;
	message M {
		M m = 1; repeated M all = 2; map<uint64, M> by_id = 3; M plain = 4 [features.message_encoding = LENGTH_PREFIXED];
		double d = 5 [features.field_presence = IMPLICIT]; string s = 6; repeated int64 each = 7 [features.repeated_field_encoding = EXPANDED];
		repeated bool flags = 8; Part part = 9; message Part { uint32 n = 1; }
	}`,
}

func (d *dice) protobufSchema(t *testing.T) *Schema {
	text, _ := d.protobufFile()
	return mustParse(t, Protobuf, oneOf(d, text, text, oneOf(d, rareFeatures...)))
}

// wireMessage writes fields in any order and any number of times, with lists in both forms, and now and then a field of another schema.
func (d *dice) wireMessage(s *protobufSchema, m *messagePlan, depth int) (b []byte) {
	if m.form == formAny && d.IntN(4) > 0 {
		names := []string{s.own[0].name, valueName, "google.protobuf.Duration", "google.protobuf.Any", "google.protobuf.Empty", "google.protobuf.BoolValue"}
		packed := s.typeAt(oneOf(d, names...))
		if packed != nil {
			b = protowire.AppendString([]byte{0x0a}, "x/"+packed.name)
			return protowire.AppendBytes(append(b, 0x12), d.wireMessage(s, packed, depth-1))
		}
	}
	for i := d.IntN(2*len(m.fields) + 1); i > 0 && depth > 0; i-- {
		f := oneOf(d, m.fields...)
		switch {
		case d.IntN(60) == 0 && !m.isEntry: // The library panics at a key of the wrong type.
			b = protowire.AppendVarint(protowire.AppendTag(b, oneOf(d, f.number, 150), protowire.VarintType), 7)
		case f.isList && f.message == nil && f.wire != protowire.BytesType && d.IntN(2) == 0:
			var packed []byte
			for range d.IntN(4) {
				packed = d.wireValue(packed, s, f, depth)
			}
			b = protowire.AppendBytes(protowire.AppendTag(b, f.number, protowire.BytesType), packed)
		default:
			b = d.wireValue(protowire.AppendTag(b, f.number, f.wire), s, f, depth)
		}
	}
	return b
}

func (d *dice) wireValue(b []byte, s *protobufSchema, f *fieldPlan, depth int) []byte {
	switch {
	case f.kind == protoreflect.GroupKind:
		return protowire.AppendTag(append(b, d.wireMessage(s, f.message, depth-1-d.IntN(2))...), f.number, protowire.EndGroupType)
	case f.message != nil:
		return protowire.AppendBytes(b, d.wireMessage(s, f.message, depth-1-d.IntN(2)))
	case f.kind == protoreflect.StringKind:
		return protowire.AppendString(b, oneOf(d, d.text(), d.text(), "a_b.c", typeMember, typePrefix+valueName, strings.Repeat("long", 40)))
	case f.kind == protoreflect.BytesKind:
		return protowire.AppendBytes(b, d.bytes(d.IntN(12)))
	case f.wire == protowire.Fixed32Type:
		return protowire.AppendFixed32(b, math.Float32bits(float32(d.double())))
	case f.wire == protowire.Fixed64Type:
		return protowire.AppendFixed64(b, math.Float64bits(d.double()))
	}
	return protowire.AppendVarint(b, uint64(oneOf(d, d.long(), d.Int64N(6), 250_000_000, -1000)))
}

// only returns the schema with one message chosen.
func (s protobufSchema) only(m *messagePlan) *protobufSchema {
	s.message = m
	return &s
}

func TestProtobufIsReadAndWrittenAsByTheLibrary(t *testing.T) {
	sorted := proto.MarshalOptions{Deterministic: true, AllowPartial: true}
	eachSchema(t, func(t *testing.T, d *dice) {
		all := d.protobufSchema(t)
		s := all.parsed.(*protobufSchema)
		s = s.only(oneOf(d, s.own[0], oneOf(d, s.own...)))
		resolver := s.files.AsResolver()
		for i := 0; i < 20 && !t.Failed(); i++ {
			body, m := d.wireMessage(s, s.message, 1+d.IntN(4)), dynamicpb.NewMessage(s.message.descriptor)
			checkDecoded(t, s.decode(d.damaged(body), false))
			err := proto.UnmarshalOptions{AllowPartial: true, Resolver: resolver}.Unmarshal(body, m)
			if err != nil {
				t.Fatal(err)
			}
			merged, _ := sorted.Marshal(m)
			got, want := s.decode(body, false), s.decode(merged, false)
			if !bytes.Equal(got.JSON, want.JSON) {
				t.Errorf("%q of\n%s\nis printed as %s, and as %s once the library has merged it; %v", body, all.Canonical(), got.JSON, want.JSON, got.Err)
			}
			standard, err := protojson.MarshalOptions{AllowPartial: true, Resolver: resolver, UseProtoNames: i%4 < 2, UseEnumNumbers: i%2 == 0, EmitUnpopulated: i%3 == 0}.Marshal(m)
			if err != nil || bytes.Contains(standard, []byte(typePrefix+valueName)) { // A Struct may look like a Value with its type.
				continue
			}
			wantErr := protojson.UnmarshalOptions{Resolver: resolver}.Unmarshal(standard, m)
			wantBytes, _ := sorted.Marshal(m)
			gotBytes, err := protobufEncoder{s, 0}.encode(nil, standard, false)
			if (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(gotBytes, wantBytes) {
				t.Errorf("%s of\n%s\nis sent as %q, %v; want %q, %v", standard, all.Canonical(), gotBytes, err, wantBytes, wantErr)
			}
		}
	})
}

// oddScalars are spellings at the edges of what the standard JSON allows.
var oddScalars = strings.Fields(`0 -0 -0.0 1 -1 1.0 1.5 1e2 1E+2 150e-1 15e-1 0.5e1 1e19 1e20 1e39 1e400 1e-400 2147483647 2147483648 -2147483648 -2147483649
	4294967295 4294967296 9223372036854775807 9223372036854775808 -9223372036854775808 -9223372036854775809 18446744073709551615 18446744073709551616
	3.4028235e38 3.5e38 true false [] "" "1" "-1" "+1" "01" "1." ".5" "1e2" "0x1" "1_0" "\u00201" "NaN" "nan" "Infinity" "-Infinity" "Inf" "true"
	"AP8=" "AP8" "AP-_" "AP+/" "A-/=" "A" "AP8==" "1s" "-1.5s" "+.5s" "1.s" "01s" "s" "-s" "-0.000000001s" "0.0000000001s" "315576000000.9s" "315576000001s"
	"2026-01-31T12:00:00Z" "2026-01-31T12:00:00.120+01:30" "2026-01-31T12:00:00.1234567891Z" "0001-01-01T00:00:00+01:00" "9999-12-31T23:59:59.999999999Z" "2026-01-31"
	"a,bC.d" "a_b" "a,,b" "A" "\u0020a\u0020" "a1B"`)

func TestProtobufScalarsAreThoseOfTheLibrary(t *testing.T) {
	types := `bool int32 sint32 sfixed32 int64 sint64 sfixed64 uint32 fixed32 uint64 fixed64 float double string bytes
		google.protobuf.Timestamp google.protobuf.Duration google.protobuf.FieldMask google.protobuf.UInt32Value google.protobuf.Value`
	imports := ""
	for file := range strings.FieldsSeq("duration field_mask struct timestamp wrappers") {
		imports += `import "google/protobuf/` + file + `.proto";`
	}
	for name := range strings.FieldsSeq(types) {
		s := mustParse(t, Protobuf, `syntax = "proto3";`+imports+`message M { `+name+` a = 1; }`).parsed.(*protobufSchema)
		s = s.only(s.own[0])
		message := s.message.fields[0].message
		isText := message != nil && textExamples[message.form] != ""
		for _, scalar := range oddScalars {
			text, m := []byte(`{"a":`+scalar+`}`), dynamicpb.NewMessage(s.message.descriptor)
			wantErr := protojson.Unmarshal(text, m)
			want, _ := proto.MarshalOptions{Deterministic: true}.Marshal(m)
			got, err := protobufEncoder{s, 0}.encode(nil, text, false)
			if (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(got, want) {
				t.Errorf("%s as %s: got %x, %v; want %x, %v", scalar, name, got, err, want, wantErr)
			}
			standard, _ := protojson.Marshal(m)
			printed := s.decode(got, false).JSON
			if err == nil && isText && !bytes.Equal(printed, bytes.ReplaceAll(standard, []byte(" "), nil)) {
				t.Errorf("%s as %s is printed as %s, want %s", scalar, name, printed, standard)
			}
		}
	}
}

func TestProtobufErrorsNameTheField(t *testing.T) {
	s := mustParse(t, Protobuf, rareFeatures[0])
	for text, want := range map[string]string{
		`{"m":{"r":{"id":1}}}`:                 `field "m.r.name" is required, but missing`,
		`{"m":{},"s":"a"}`:                     `field "s" excludes "m", because both are in the oneof z`,
		`{"states":{"1":"FIVE","1e0":"LESS"}}`: `field "states.1e0" is given twice`,
		`{"g":[{},{"lowValue":0.5}]}`:          `field "g[1].lowValue" is 0.5, want sint32`,
		`{"[p.marks]":[-1]}`:                   `field "[p.marks][0]" is -1, want fixed32`,
		`{"any":{"@type":"x/p.R","id":1}}`:     `"any":{"@type":"x/p.R","id":1}`,
		`{"any":{"@type":"x/google.protobuf.ListValue","value":[],"values":[]}}`: `field "any.values" excludes "value"`,
	} {
		got := sentAndRead(t, s, (*SubjectEncoder).Value, text)
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestAnEditionCanRequireAField(t *testing.T) {
	s := mustParse(t, Protobuf, `edition = "2023"; message M { uint32 n = 1 [features.field_presence = LEGACY_REQUIRED]; }`)
	got := sentAndRead(t, s, (*SubjectEncoder).Value, `{}`)
	if !strings.Contains(got, `field "n" is required`) {
		t.Errorf("got %s", got)
	}
}

func TestAnInvalidTextIsNamedByItsField(t *testing.T) {
	const want = `field "m.s" has a text that JSON cannot hold`
	wantError(t, withFile(t, written(t, "m.proto", `syntax = "proto3"; message M { M m = 1; string s = 2; }`), ""), "\x0a\x03\x12\x01\xff", want)
	inner := `{"type":"record","name":"I","fields":[{"name":"s","type":"string"}]}`
	wantError(t, withFile(t, written(t, "m.avsc", `{"type":"record","name":"M","fields":[{"name":"m","type":`+inner+`}]}`), ""), "\x02\xff", want)
}

func TestAKeyOfTheWrongTypeIsSkipped(t *testing.T) {
	s := withFile(t, written(t, "m.proto", `syntax = "proto3"; message M { map<string, int32> m = 1; }`), "")
	wantJSON(t, s, "\x0a\x07\x0a\x01a\x08\x05\x10\x02", Protobuf, "M", `{"m":{"a":2}}`)
}
