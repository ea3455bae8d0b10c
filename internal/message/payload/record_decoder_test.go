package payload

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
)

// Decode and DecodeKey decode one part of a record, without a cluster.
func (s *Schemas) Decode(ctx context.Context, topic string, value []byte) Decoded {
	return (&Decoder{Schemas: s}).Decode(ctx, topic, &galgo.Record{Value: value}).Value
}

func (s *Schemas) DecodeKey(ctx context.Context, topic string, key []byte) Decoded {
	return (&Decoder{Schemas: s}).Decode(ctx, topic, &galgo.Record{Key: key}).Key
}

func TestAnIDMeansTheSchemaOfItsSubjectsContext(t *testing.T) {
	s, _ := serve(t, func(w http.ResponseWriter, r *http.Request) {
		known := map[string]members{"/schemas/ids/1": {"schema": `"int"`}, "/subjects/:.eu:E/versions/2": {"schema": `{"type":"enum","name":"E","symbols":["A","B"]}`}}
		switch r.FormValue("subject") {
		case "pay-value":
			known["/schemas/ids/1"] = members{"schema": `"E"`, "references": refersTo("E")}
		case "other-value":
			clear(known)
		}
		if r.URL.Path == "/schemas/ids/1/subjects" && r.FormValue("subject") == "pay-value" {
			_, _ = w.Write([]byte(`[":.eu:pay-value"]`))
			return
		}
		answers(known)(w, r)
	})
	for topic, want := range map[string]string{"t": "1", "pay": `"B"`, "other": "1"} {
		if d := s.Decode(t.Context(), topic, []byte(framed(1, "\x02"))); string(d.JSON) != want {
			t.Errorf("%s: got %s and %v, want %s", topic, d.JSON, d.Err, want)
		}
	}
}

func TestIDsInOtherPlaces(t *testing.T) {
	s, _ := serve(t, answers(map[string]members{
		"/schemas/ids/1": {"schema": `"int"`},
		"/schemas/guids/61616161-6161-6161-6161-616161616161": {"schemaType": "PROTOBUF", "schema": `syntax = "proto3"; message A {} message B { int32 n = 1; }`},
	}))
	got := (&Decoder{Schemas: s}).Decode(t.Context(), "t", &galgo.Record{Key: []byte{2}, Value: []byte{8, 7}, Headers: []galgo.RecordHeader{
		{Name: "__key_schema_id", Value: []byte(framed(1, ""))}, {Name: "__value_schema_id", Value: []byte("\x01" + strings.Repeat("a", 16) + "\x02\x02")},
	}})
	if string(got.Key.JSON) != "1" || string(got.Value.JSON) != `{"n":7}` {
		t.Errorf("got %+v", got)
	}
	wantError(t, s, "\x00\x00\x00\x00"+framed(1, "\x02"), "8 bytes")
}

func TestStatus500StopsOnlyItsReader(t *testing.T) {
	s, _ := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/schemas/ids/2" {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		answers(onlyInt)(w, r)
	})
	if d := s.Decode(t.Context(), "t", []byte(framed(2, ""))); !IsOutage(d.Err) {
		t.Errorf("got %v, want an outage", d.Err)
	}
	wantJSON(t, s, framed(1, "\x02"), Avro, "int", "1")
}

func TestClusterRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		enum, err := Parse(Avro, []Source{{Text: `{"type":"enum","name":"a.E","symbols":["A"]}`}})
		known, lookups := map[uint32]Found{}, 0
		d := Decoder{Schemas: New(), Cluster: ClusterRegistry{Lookup: func(_ context.Context, ref Ref) (Found, error) {
			lookups++
			return known[ref.ID], err
		}}}
		d.RequireSchema = true
		decode := func(id uint32) Decoded {
			return d.Decode(t.Context(), "t", &galgo.Record{Value: []byte(framed(id, "\x00"))}).Value
		}
		for id := range uint32(100) {
			if decode(9).Format != "" || decode(1<<20+id).Format != "" || lookups != 1 {
				t.Fatalf("unknown ids are decoded, or have taken %d lookups; want one", lookups)
			}
		}
		for i, subject := range []string{"t-value", "a.E", "common"} {
			known[uint32(i+1)] = Found{Schema: enum, Subject: subject}
			if got := decode(uint32(i + 1)); (got.JSON != nil) != (subject != "common") {
				t.Errorf("a new id of %s gives %+v", subject, got)
			}
		}
		if err = errors.New("no quorum"); !IsOutage(decode(4).Err) || decode(1).JSON == nil {
			t.Error("want an outage only for the schema that is not known")
		}
		known[9], err = known[1], nil
		if time.Sleep(2 * missingFor); decode(9).JSON == nil {
			t.Error("a missing id is not looked up again")
		}
	})
}

func TestAnIDOfTwoRegistriesIsNotGuessed(t *testing.T) {
	s, _ := serve(t, answers(onlyInt))
	for _, c := range []struct{ own, value, want string }{
		{`"long"`, "\x02", "1"}, {`"string"`, "\x02", "1"}, {`"string"`, "\x02a", `"a"`}, {`"string"`, "\x00", ""},
	} {
		own, err := Parse(Avro, []Source{{Text: c.own}})
		d := Decoder{s, ClusterRegistry{Lookup: func(context.Context, Ref) (Found, error) { return Found{Schema: own, Subject: "t-value"}, err }}}
		if got := d.Value(t.Context(), "t", &galgo.Record{Value: []byte(framed(1, c.value))}); string(got.JSON) != c.want || (got.Err != nil) != (c.want == "") {
			t.Errorf("%q as an int or as %s gives %s and %v, want %q", c.value, c.own, got.JSON, got.Err, c.want)
		}
	}
}

func TestAvroInputAsPeopleTypeIt(t *testing.T) {
	const decimal, date, instant = `["null",{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}]`, `{"type":"int","logicalType":"date"}`, `{"type":"long","logicalType":"timestamp-millis"}`
	for _, c := range [][3]string{
		{decimal, `-9999.990`}, {decimal, `"0.05"`}, {decimal, `1e3`}, {decimal, `0`}, {decimal, `1.005`, "2 after it"}, {decimal, `1e4`, "4 digits before"}, {decimal, `1e-999999`, "2 after it"},
		{date, `20484`}, {date, `"20260131"`, "such as 2026-01-31"},
		{instant, `"2026-01-31 12:00:00+01:00"`}, {instant, `"2026-01-31 12:00:00"`, "such as 2026-01-31T12:00:00Z"},
	} {
		s, err := Parse(Avro, []Source{{Text: c[0]}})
		if err != nil {
			t.Fatal(err)
		}
		e, _ := s.Encoder(1, "")
		if _, err := e.Append(nil, []byte(c[1])); (err != nil) != (c[2] != "") || err != nil && !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s: got %v, want %q", c[1], err, c[2])
		}
	}
}
