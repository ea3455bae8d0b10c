//go:build !race

package v1

import (
	"math"
	"strings"
	"testing"

	"galgo"
)

// The race detector turns off what keeps append(b, make(...)...) from allocating.
func TestNoAllocationForAMessage(t *testing.T) {
	s, e, body := new(sending), new(encoder), []byte(sample)
	filters := []filter{{contains: []byte("nowhere")}, {fields: []pair{{"who.name", "x"}}}, {headers: []pair{{"n", "8"}}}}
	if n := testing.AllocsPerRun(20, func() {
		s.messages, s.arena, e.Buf = s.messages[:0], s.arena[:0], e.Buf[:0]
		if err := s.decodeLines(body); err != nil {
			t.Fatal(err)
		}
		for i, out := range s.messages {
			m := galgo.Message{ID: out.id, Payload: out.payload, UserHeaders: out.headers, Timestamp: uint64(i)}
			e.message(0, &m, style{preview: math.MaxUint64})
			for i := range filters {
				filters[i].selects(e, &m)
			}
		}
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestBrokenJSONCostsNoErrorForEachLevel(t *testing.T) {
	e, payload := new(encoder), []byte(strings.Repeat("[", 1000)+"x]")
	if n := testing.AllocsPerRun(20, func() { e.Buf = e.Buf[:0]; e.payload(payload, style{preview: math.MaxUint64}) }); n > 20 {
		t.Errorf("%v allocations", n)
	}
}
