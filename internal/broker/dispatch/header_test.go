package dispatch

import (
	"testing"

	"galgo"
	"galgo/internal/message/record"
)

func TestTheHeaderIsFoundInAnyCase(t *testing.T) {
	var f HeaderFinder
	for want, names := range map[string][]string{
		"":                 {"trace-id", "x-galgo-deliver-at", "galgo-deliver-a"},
		"Galgo-Deliver-At": {"-", "Galgo-Deliver-At", "x-galgo-deliver-at"},
		"galgo-deliver-at": {"Galgo-deliver-at", "galgo-deliver-at", "GALGO-DELIVER-AT"},
	} {
		var r galgo.Record
		for _, name := range names {
			r.Headers = append(r.Headers, galgo.RecordHeader{Name: name, Value: []byte(name)})
		}
		m, _, err := record.Encode(nil, &r)
		if got := f.In(m.UserHeaders); string(got) != want || err != nil {
			t.Errorf("%q gives %q, %v", names, got, err)
		}
		if n := testing.AllocsPerRun(10, func() { f.In(m.UserHeaders) }); n > 0 {
			t.Errorf("%q takes %v allocations", names, n)
		}
	}
}
