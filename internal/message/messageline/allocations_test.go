//go:build !race

package messageline

import (
	"strings"
	"testing"

	"github.com/go-faster/jx"

	"galgo"
	"galgo/internal/message/record"
	"galgo/internal/message/search"
)

// The race detector turns off what keeps append(b, make(...)...) from allocating.
func TestNoAllocationForAMessage(t *testing.T) {
	lines := [][]byte{
		[]byte(`{"id":"340282366920938463463374607431768211455","key":"k","sent_at":"2026-01-31T12:00:00.000001Z","headers":[{"key":"a","value":"b"},` +
			`{"key":"n","type":"int64","value":"-7"},{"key":"f","type":"float64","value":"1.5"},{"key":"r","type":"raw","value":"00ff"},{"key":"null","value":null},` +
			`{"key":"long","value":"` + strings.Repeat("x", 900) + `"}],"json":{"who":[{"name":"a\nb"}]}}`),
		[]byte(`{"text":"some \"text\""}`), []byte(`{"base64":"AP8="}`), []byte(`{"text":"{\n}"}`), []byte(`{"key":"k","tombstone":true}`),
	}
	var filters []*search.Filter
	for _, q := range []search.Query{{Texts: []string{"nowhere"}}, {Fields: []string{"who.name=x"}}, {Headers: []string{"r=00fe"}}, {Keys: []string{"x"}}} {
		f, _ := search.New(q)
		filters = append(filters, f)
	}
	var (
		reader  Reader
		parser  jx.Decoder
		decoder record.Decoder
		r       galgo.Record
		w       Writer
		matcher search.Matcher
	)
	if n := testing.AllocsPerRun(20, func() {
		reader.Buf = reader.Buf[:0]
		w.Reset()
		for _, line := range lines {
			parser.ResetBytes(line)
			l, err := reader.Decode(&parser)
			if err != nil {
				t.Fatal(err)
			}
			decoder.Decode(l.Message, &r)
			w.Complete(&r, l.ID, Style{})
			for _, f := range filters {
				matcher.Selects(f, &r, search.Decoded{})
			}
		}
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestBrokenJSONCostsNoErrorForEachLevel(t *testing.T) {
	const levels = 5000
	w, value := new(Writer), []byte(strings.Repeat("[", levels)+"x]")
	if n := testing.AllocsPerRun(20, func() { w.Buf = w.Buf[:0]; w.value(value, Style{}) }); n > levels/50 {
		t.Errorf("%v allocations", n)
	}
}
