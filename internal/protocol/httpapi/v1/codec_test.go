package v1

import (
	"bytes"
	"encoding/json"
	"math"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/codec"
)

const sample = `{"id":"340282366920938463463374607431768211455","key":"k","headers":[{"key":"a","value":"b"},{"key":"n","type":"int64","value":"-7"},` +
	`{"key":"f","type":"float64","value":"1.5"},{"key":"r","type":"raw","value":"00ff"}],"json":{"who":[{"name":"a\nb"}]}}` + "\n" +
	`{"text":"some \"text\""}` + "\n" + `{"base64":"AP8="}`

func (s *sending) decodeLines(body []byte) error {
	return s.eachValue(body, true, func(value []byte) error { s.parser.ResetBytes(value); return s.decodeMessage() })
}

func FuzzMessageComesBack(f *testing.F) {
	for kind := range byte(17) {
		f.Add([]byte(`{"a":["\ud83d\ude00"]}`), kind, bytes.Repeat([]byte{0x80}, max(1, galgo.ValueKind(kind).Width())))
	}
	f.Add([]byte(sample), byte(0), []byte{2, 1, 0, 0, 0})
	f.Fuzz(func(t *testing.T, payload []byte, kind byte, data []byte) {
		var e encoder
		m := galgo.Message{Payload: payload, UserHeaders: data[:min(len(data), galgo.ValueMax)], Timestamp: math.MaxUint64}
		copy(m.ID[:], data)
		if v := (galgo.Value{Kind: galgo.ValueKind(kind), Data: m.UserHeaders}); kind > 0 && len(data) > 0 {
			if m.UserHeaders = codec.AppendField(codec.AppendField(nil, v), v); codec.HasText(v) && string(e.text(v)) != v.String() {
				t.Fatalf("got %s, want %s", e.text(v), v)
			}
		}
		// None of these may panic.
		_ = new(sending).decodeLines(payload)
		parseCursor(string(payload))
		(&filter{fields: []pair{{"a", string(data)}}}).selects(&e, &m)
		(&filter{contains: data}).selects(&e, &m)

		var s sending
		e.message(0, &m, style{preview: math.MaxUint64})
		if err := s.decodeLines(e.Buf); err != nil || !json.Valid(e.Buf) {
			t.Fatalf("%s: %v", e.Buf, err)
		}
		if got := s.messages[0]; got.id != m.ID || !bytes.Equal(got.payload, payload) || !bytes.Equal(got.headers, m.UserHeaders) {
			t.Fatalf("%s comes back as %+v", e.Buf, got)
		}
	})
}

func TestCursorsOfTheFirstVersionAreRead(t *testing.T) {
	got, created := parseCursor("AQCAxqR-jQMAAgcBrAI_ugIO")
	if want := []fetch.Mark{{Partition: 2, Group: 7, Generation: 1, Offset: 300}}; !slices.Equal(got, want) || created != 1e15 {
		t.Errorf("got %v of %d, want %v of 1e15", got, created, want)
	}
}
