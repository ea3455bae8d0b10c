package replica

import (
	"slices"
	"testing"

	"galgo/internal/vsr"
)

// Readers run when their op is applied, in the order in which they came, or give up after a
// bounded time.
func TestReaders(t *testing.T) {
	var r Readers
	var read []vsr.Op
	var gaveUp []vsr.Op
	wait := func(op vsr.Op) {
		r.Add(op, func(found bool) {
			if found {
				read = append(read, op)
			} else {
				gaveUp = append(gaveUp, op)
			}
		})
	}
	wait(5)
	wait(3)
	wait(9)
	r.RunApplied(2)
	if len(read) != 0 {
		t.Errorf("read %v before it is there", read)
	}
	r.RunApplied(5)
	if !slices.Equal(read, []vsr.Op{5, 3}) || len(r) != 1 {
		t.Errorf("read %v, %d wait", read, len(r))
	}
	for range ReaderTicksMax {
		if len(gaveUp) != 0 {
			t.Errorf("gave up %v too early", gaveUp)
		}
		r.Tick()
	}
	if !slices.Equal(gaveUp, []vsr.Op{9}) || len(r) != 0 || len(read) != 2 {
		t.Errorf("gave up %v, read %v, %d wait", gaveUp, read, len(r))
	}
}
