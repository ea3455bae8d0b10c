package record

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
)

var golden = "\x02\x01\x00\x00\x00a" + "\x01\x01\x00\x00\x00\xff" +
	"\x02\x0c\x00\x00\x00galgo.name.1" + "\x06\x04\x00\x00\x00\x00\x00\x00\x00" +
	"\x02\x0c\x00\x00\x00galgo.data.2" + "\x06\x04\x00\x00\x00\xff\xff\xff\xff" +
	"\x02\x0a\x00\x00\x00galgo.null" + "\x03\x01\x00\x00\x00\x01" +
	"\x02\x0a\x00\x00\x00galgo.time" + "\x07\x08\x00\x00\x00\xfe\xff\xff\xff\xff\xff\xff\xff" +
	"\x02\x09\x00\x00\x00galgo.key" + "\x06\x04\x00\x00\x00\x00\x01\x00\x00" +
	"\x02\x0c\x00\x00\x00galgo.part.3" + "\x02\xff\x00\x00\x00" + strings.Repeat("k", 255) +
	"\x02\x0c\x00\x00\x00galgo.part.4" + "\x02\x01\x00\x00\x00k"

func written(r Record) []byte {
	var w Writer
	for _, h := range r.Headers {
		w.Header(h.Name, h.Value)
	}
	if r.Null {
		w.Null()
	}
	if r.Timed {
		w.Time(r.Time)
	}
	w.Key(r.Key)
	return w.Bytes
}

func read(b []byte) (r Record) {
	r.Read(b)
	r.scratch = nil
	return r
}

func TestGolden(t *testing.T) {
	r := Record{Key: bytes.Repeat([]byte("k"), 256), Headers: []Header{{[]byte("a"), []byte{0xff}}, {[]byte{}, nil}}, Null: true, Timed: true, Time: -2}
	if got := written(r); string(got) != golden {
		t.Errorf("%q", got)
	}
	if got := read([]byte(golden)); !reflect.DeepEqual(got, r) {
		t.Errorf("%+v", got)
	}
}

// Whatever a client has stored reads as a record, and that can be stored again.
func FuzzRead(f *testing.F) {
	for _, n := range []int{0, 5, 38, 85, 86, len(golden) - 23, len(golden)} {
		f.Add([]byte(golden[:n]))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		CutKey(b)
		r := read(b)
		if IsTombstone(nil, b) != r.Null || IsTombstone([]byte{0}, b) {
			t.Fatalf("IsTombstone disagrees with %+v", r)
		}
		again := written(r)
		if _, key := CutKey(again); !reflect.DeepEqual(read(again), r) || !reflect.DeepEqual(key, r.Key) {
			t.Fatalf("%+v comes back as %+v with key %q", r, read(again), key)
		}
	})
}

func TestNumbersAreText(t *testing.T) {
	for kind := galgo.KindBool; kind.Known(); kind++ {
		v := galgo.Value{Kind: kind, Data: bytes.Repeat([]byte{0xc1}, kind.Width())}
		if got := new(Record).text(v); string(got) != v.String() {
			t.Errorf("%v: %s, want %v", kind, got, v)
		}
	}
}

func TestKeySpoilsNoHeaders(t *testing.T) {
	if got := AppendKeyed([]byte("x"), []byte("opaque"), []byte("k")); string(got) != "xopaque" {
		t.Errorf("%q", got)
	}
}

func TestKeyIsKeptBesideLargeHeaders(t *testing.T) {
	headers := strings.Repeat(golden[:12], codec.UserHeadersMax/12)
	if others, key := CutKey(AppendKeyed(nil, []byte(headers), []byte("k"))); string(others) != headers || string(key) != "k" {
		t.Errorf("%d bytes of headers, and the key %q", len(others), key)
	}
}

func TestTombstoneIsWrittenAsKafkasIs(t *testing.T) {
	want := written(Record{Key: []byte("k"), Headers: []Header{{[]byte("a"), []byte{0xff}}}, Null: true})
	marked, key := CutKey(want)
	for _, headers := range []string{golden[:12], string(marked)} {
		if got, err := AppendTombstone([]byte("x"), []byte(headers), key); err != nil || string(got) != "x"+string(want) {
			t.Errorf("%q: %q, %v", headers, got, err)
		}
	}
	if _, err := AppendTombstone(nil, nil, nil); err != ErrNoKey {
		t.Errorf("without a key: %v", err)
	}
	if _, err := AppendTombstone(nil, []byte("opaque"), key); err != ErrNotList {
		t.Errorf("with opaque headers: %v", err)
	}
}
