package record

import (
	"bytes"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/internal/message/codec"
)

func decoded(m galgo.Message) (r galgo.Record) {
	new(Decoder).Decode(m, &r)
	return r
}

func TestRecordIsStoredUnchanged(t *testing.T) {
	long := strings.Repeat("ü", 400)
	for name, want := range map[string]galgo.Record{
		"nothing":   {},
		"empty key": {Key: []byte{}, Value: []byte("v"), ID: galgo.MessageID{1}, Time: time.UnixMicro(17)},
		"tombstone": {Key: []byte(long), Tombstone: true, Time: time.UnixMilli(-1)},
		"1970":      {Time: time.UnixMilli(0)},
		"last time": {Time: time.UnixMilli(math.MaxInt64)},
		"Kafka's headers": {Headers: []galgo.RecordHeader{{Name: "a", Value: []byte("1")}, {Name: "a"}, {Value: []byte{}},
			{Name: long, Value: []byte(long)}, {Name: "\xff", Value: []byte{0xff}}, {Name: "galgo.key", Value: []byte("no key")}}},
		"Iggy's headers": {Headers: []galgo.RecordHeader{{Name: "n", Value: []byte("-17"), Kind: galgo.KindInt128},
			{Name: "7", NameKind: galgo.KindUint8, Value: []byte("true"), Kind: galgo.KindBool}, {Name: "r", NameKind: galgo.KindRaw, Value: []byte("text"), Kind: galgo.KindRaw},
			{Name: "NaN", Value: []byte("hex:0000c07f"), Kind: galgo.KindFloat32}, {Name: "unknown", Value: []byte{1}, Kind: 200}}},
		"no list": {Headers: []galgo.RecordHeader{{Name: "galgo.headers", NameKind: galgo.KindRaw, Value: []byte("encrypted")}}},
	} {
		m, buf, err := Encode([]byte("before"), &want)
		if got := decoded(m); err != nil || !reflect.DeepEqual(got, want) || string(buf) != "before"+string(m.UserHeaders) {
			t.Errorf("%s: %v\n got %+v\nwant %+v", name, err, got, want)
		}
	}
}

func TestEncodeRefuses(t *testing.T) {
	for want, r := range map[string]galgo.Record{
		"cannot have a value": {Tombstone: true, Value: []byte("v")},
		"valid uint8":         {Headers: []galgo.RecordHeader{{Name: "n", Value: []byte("256"), Kind: galgo.KindUint8}}},
		"1 to 255 bytes":      {Headers: []galgo.RecordHeader{{Name: "n", Kind: galgo.KindString}}},
	} {
		if _, _, err := Encode(nil, &r); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

func TestIDOfAKafkaRecordIsNotShown(t *testing.T) {
	frame := (&Converter{Seed: 7, Codec: 4}).AppendFrame(nil, &Encoded{Value: []byte("v"), headers: cursor{rest: []byte{0}}})
	at := bytes.Index(frame, []byte(idMark)) - atIDMark
	id := galgo.MessageID(frame[at:])
	if got := decoded(galgo.Message{ID: id}).ID; got != (galgo.MessageID{}) {
		t.Errorf("%x", got)
	}
	if id[3] = 1; decoded(galgo.Message{ID: id}).ID != id {
		t.Error("a producer's id is lost")
	}
}

func TestConversionsDoNotAllocate(t *testing.T) {
	r := galgo.Record{Key: bytes.Repeat([]byte("k"), 300), Time: time.Now(),
		Headers: []galgo.RecordHeader{{Name: "a", Value: []byte("1")}, {Name: "null"}, {Name: "n", Value: []byte("1.5"), Kind: galgo.KindFloat64}}}
	var d Decoder
	var back galgo.Record
	var buf []byte
	if n := testing.AllocsPerRun(10, func() {
		var m galgo.Message
		m, buf, _ = Encode(buf[:0], &r)
		d.Decode(m, &back)
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestKeptRecordsSurviveTheNext(t *testing.T) {
	d, got := Decoder{Keep: true}, make([]galgo.Record, 26)
	for i := range got {
		m, _, _ := Encode(nil, &galgo.Record{Key: bytes.Repeat([]byte{'a' + byte(i)}, 300)})
		d.Decode(m, &got[i])
	}
	for i, r := range got {
		if bytes.Count(r.Key, []byte{'a' + byte(i)}) != 300 {
			t.Errorf("record %d has the key %s", i, r.Key)
		}
	}
}

// A copy of any stored message has the same key, and unless it uses reserved names, the same bytes.
func FuzzCopy(f *testing.F) {
	f.Add([]byte(golden))
	f.Add([]byte(golden[:12]))
	f.Add([]byte("opaque"))
	f.Add(codec.AppendField(codec.AppendField(nil, galgo.Float32Value(-0.1)), galgo.Value{Kind: galgo.KindInt64, Data: []byte("12")}))
	f.Fuzz(func(t *testing.T, headers []byte) {
		r := decoded(galgo.Message{UserHeaders: headers})
		m, _, err := Encode(nil, &r)
		if err != nil || !bytes.Contains(headers, []byte(reserved)) && !bytes.Equal(m.UserHeaders, headers) {
			t.Fatalf("%+v is stored as %q: %v", r, m.UserHeaders, err)
		}
		if want, got := read(headers), read(m.UserHeaders); !reflect.DeepEqual(got.Key, want.Key) || got.Null != want.Null || len(got.Headers) != len(want.Headers) {
			t.Fatalf("Kafka reads %+v instead of %+v", got, want)
		}
	})
}
