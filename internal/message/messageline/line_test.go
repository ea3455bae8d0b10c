package messageline

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/message/record"
)

func decoded(m galgo.Message) *galgo.Record {
	var r galgo.Record
	new(record.Decoder).Decode(m, &r)
	return &r
}

// describe has all that a producer gives, and tells null from empty.
func describe(r *galgo.Record) string {
	s := fmt.Sprintf("%x %d.%d %v%q %v%q", r.ID, r.Time.Unix(), r.Time.Nanosecond(), r.Key == nil, r.Key, r.Tombstone, r.Value)
	for _, h := range r.Headers {
		s += fmt.Sprintf(" %d%q=%d%v%q", h.NameKind, h.Name, h.Kind, h.Value == nil, h.Value)
	}
	return s
}

func read(t *testing.T, line string) Line {
	t.Helper()
	l, err := new(Reader).Read([]byte(line))
	if err != nil {
		t.Fatalf("%.300s: %v", line, err)
	}
	return l
}

func TestGoldenLines(t *testing.T) {
	const at = `{"partition":0,"offset":0,"time":"1970-01-01T00:00:00.000000Z",`
	header := func(h galgo.RecordHeader) galgo.Record { return galgo.Record{Headers: []galgo.RecordHeader{h}} }
	long := strings.Repeat("x", 853)
	for want, r := range map[string]galgo.Record{
		`"size":0,"text":""`: {},
		`"sent_at":"1970-01-01T00:00:01.000002Z","id":"7","size":8,"key":"k","json":{"a": 1}`: {Time: time.UnixMicro(1000002), ID: galgo.MessageID{7}, Key: []byte("k"), Value: []byte(`{"a": 1}`)},

		`"size":12,"json":{"a":" "},"text":"{\n\"a\": \" \"}\n"`: {Value: []byte("{\n\"a\": \" \"}\n")},
		`"size":2,"key_base64":"","base64":"AP8="`:               {Key: []byte{}, Value: []byte{0, 255}},
		`"size":0,"key":null,"tombstone":true,"text":""`:         {Tombstone: true},

		`"sent_at":"1969-12-31T23:59:59.999000Z","size":0,"text":""`:                                        {Time: time.UnixMilli(-1)},
		`"sent_at":"1970-01-01T00:00:00.000000Z","sent_at_us":"0","size":0,"text":""`:                       {Time: time.UnixMilli(0)},
		`"sent_at":"9999-12-31T23:59:59.999999Z","sent_at_us":"9223372036854775807000","size":0,"text":""`:  {Time: time.UnixMilli(math.MaxInt64)},
		`"sent_at":"0001-01-01T00:00:01.000000Z","sent_at_us":"-9223372036854775808000","size":0,"text":""`: {Time: time.UnixMilli(math.MinInt64)},

		`"size":0,"headers":[{"key":"a","type":"string","value":null}],"text":""`:                                header(galgo.RecordHeader{Name: "a"}),
		`"size":0,"headers":[{"key":"","type":"string","value":""}],"text":""`:                                   header(galgo.RecordHeader{Value: []byte{}}),
		`"size":0,"headers":[{"key":"a","type":"string","value":"` + long + `"}],"text":""`:                      header(galgo.RecordHeader{Name: "a", Value: []byte(long)}),
		`"size":0,"headers":[{"key":"galgo.key","verbatim":true,"type":"string","value":"v"}],"text":""`:         header(galgo.RecordHeader{Name: "galgo.key", Value: []byte("v")}),
		`"size":0,"headers":[{"key":"ff","key_type":"raw","verbatim":true,"type":"raw","value":"fe"}],"text":""`: header(galgo.RecordHeader{Name: "\xff", Value: []byte{0xfe}}),
		`"size":0,"headers":[{"key":"n","type":"int8","value":"-7"}],"text":""`:                                  header(galgo.RecordHeader{Name: "n", Value: []byte("-7"), Kind: galgo.KindInt8}),
	} {
		var w Writer
		if w.Record(&r, Style{}); string(w.Buf) != at+want+"}" {
			t.Errorf("got  %s\nwant %s", w.Buf, at+want+"}")
		}
		m := read(t, string(w.Buf)).Message
		if got := describe(decoded(m)); got != describe(&r) {
			t.Errorf("%s is read as %s", w.Buf, got)
		}
		w.Reset()
		w.Printed(&r, &m)
		if !json.Valid(w.Buf) || describe(decoded(read(t, string(w.Buf)).Message)) != describe(&r) {
			t.Errorf("%s is read as another record", w.Buf)
		}
	}
}

func TestPlaceholdersAreNamed(t *testing.T) {
	var w Writer
	w.Complete(&galgo.Record{}, galgo.MessageID{9}, Style{})
	if want := `"sent_at":"1970-01-01T00:00:00.000000Z","id":"9","placeholders":["sent_at","id"],`; !strings.Contains(string(w.Buf), want) {
		t.Errorf("%s lacks %s", w.Buf, want)
	}
	if l := read(t, string(w.Buf)); l.Timestamp != 0 || len(l.UserHeaders) > 0 || !l.HasTime {
		t.Errorf("%+v has a time", l)
	}
}

func TestOlderFormsAreRead(t *testing.T) {
	for _, same := range [][]string{
		{
			`{"partition":2,"sent_at":"2026-01-31T12:00:00Z","id":"16","key":"k","headers":[{"key":"n","type":"bool","value":"true"}],"text":"a"}`,
			`{"partition_id":2,"origin_timestamp":"2026-01-31T13:00:00+0100","id":"00000000000000000000000000000010","length":1,"key":{"text":"k"},"headers":[{"key":"n","kind":"bool","value":"1"}],"payload":{"base64":"YQ=="}}`,
			`{"Partition_ID":2,"origin_timestamp_us":"1769860800000000","id":16,"Key":{"base64":"aw=="},"headers":[{"key":"n","type":"bool","value":true}],"Payload":{"Text":"a","base64":null},"tombstone":null}`,
		},
		{`{"id":"255","json":1}`, `{"id":"000000000000000000000000000000ff","text":"1"}`},
		{`{"key":"k","tombstone":true}`, `{"text":"","headers":[{"key":"galgo.null","type":"bool","value":"true"},{"key":"galgo.key","value":"k"}]}`},
		{
			`{"text":"","headers":[{"key":"a","value":null}]}`,
			`{"payload":{},"headers":[{"key":"galgo.name.1","kind":"string","value":"a"},{"key":"galgo.data.2","kind":"int32","value":"-1"}]}`,
		},
		{`{"text":"","headers_base64":"AQI="}`, `{"payload":{},"headers":[{"key":"(undecodable)","kind":"raw","value":"0102"}]}`},
		{`{"text":" 1.50"}`, `{"json":1.5,"text":" 1.50"}`},
	} {
		want := read(t, same[0])
		for _, line := range same[1:] {
			if got := read(t, line); describe(decoded(got.Message)) != describe(decoded(want.Message)) || got.Partition != want.Partition || !bytes.Equal(got.UserHeaders, want.UserHeaders) {
				t.Errorf("%s\ngot  %+v\nwant %+v", line, got, want)
			}
		}
	}
}

func TestBadLinesNameTheirCause(t *testing.T) {
	for line, want := range map[string]string{
		`{"text":"a","sent_at":"garbage"}`:                           `"sent_at": is "garbage", want a time with its zone`,
		`{"text":"a","sent_at":"2026-01-31 12:00"}`:                  "with its zone",
		`{"text":"a","sent_at_us":"1e3"}`:                            "µs since 1970",
		`{"json":2,"text":"1"}`:                                      "json and text differ",
		`{"text":"a","nmae":null}`:                                   "no such member",
		`{"text":null}`:                                              "exactly one of",
		`{"tombstone":true}`:                                         "needs a key",
		`{"text":"a","galgo_export_end":true}`:                       "export marker",
		`{"text":"a","headers":[{"key":"a"}]}`:                       `needs "key" and "value"`,
		`{"payload":{"text":"a","base64":"YQ=="}}`:                   "either",
		`{"text":"a","partition":0,"partition_id":1}`:                "only one partition",
		`{"text":"a"`:                                                "ends within",
		`{"text":"a",}`:                                              "not JSON",
		`{"text":"","headers":[{"key":"","type":"int8","value":1}]}`: "1 to 255 bytes",
	} {
		if _, err := new(Reader).Read([]byte(line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", line, err, want)
		}
	}
}

// Any message comes back from its line as the same record, and no input makes the reader panic.
func FuzzMessageComesBack(f *testing.F) {
	for kind := byte(1); kind <= 16; kind++ {
		v := galgo.Value{Kind: galgo.ValueKind(kind), Data: bytes.Repeat([]byte{0xff}, max(1, galgo.ValueKind(kind).Width()))}
		f.Add([]byte(` {"a":["\ud83d\ude00"]}`), codec.AppendField(codec.AppendField(nil, v), v), uint64(math.MaxUint64)>>(4*kind))
	}
	var odd record.Writer
	odd.Header([]byte("galgo.null"), nil)
	odd.Null()
	odd.Time(-5)
	odd.Key(make([]byte, 300))
	f.Add([]byte{}, odd.Bytes, uint64(7))
	f.Add([]byte(`{"payload":{"text":"a"},"key":{},"headers":[{"key":"a","kind":"kind 99","value":"01"}],"origin_timestamp":"-"}`), []byte{}, uint64(0))
	f.Fuzz(func(t *testing.T, payload, headers []byte, timestamp uint64) {
		_, _ = new(Reader).Read(payload)
		m := galgo.Message{Payload: payload, UserHeaders: headers, Timestamp: timestamp}
		copy(m.ID[:], payload)
		r := decoded(m)
		for _, encoding := range []Encoding{Auto, Text, Base64} {
			var w Writer
			w.Complete(r, m.ID, Style{Encoding: encoding})
			got := read(t, string(w.Buf)).Message
			if !json.Valid(w.Buf) || bytes.ContainsAny(w.Buf, "\r\n") || got.ID != m.ID {
				t.Fatalf("%s is no line of JSON with the id %x", w.Buf, m.ID)
			}
			if !bytes.Contains(headers, []byte("galgo.")) && (!bytes.Equal(got.UserHeaders, headers) || got.Timestamp != timestamp) {
				t.Fatalf("%s comes back as %+v", w.Buf, got)
			}
			if record.HaveText(r.Headers) && describe(decoded(got)) != describe(r) {
				t.Fatalf("%s\ngot  %s\nwant %s", w.Buf, describe(decoded(got)), describe(r))
			}
		}
	})
}
