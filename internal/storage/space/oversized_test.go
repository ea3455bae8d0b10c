package space

import (
	"fmt"
	"strings"
	"testing"
)

// A batch needs room in the log and in its segment.
func TestBatchThatDoesNotFitTwiceIsRefused(t *testing.T) {
	r := newRig(t)
	r.raw.LeaveFree(2 * mark)
	r.Tend()
	larger, half := r.Admit(mark+1), r.Admit(mark)
	if r.Tend(); larger || !half || !strings.Contains(fmt.Sprint(r.notes), "too large") {
		t.Errorf("half of the free space is admitted: %t, and more: %t; the notes are %q", half, larger, r.notes)
	}
}
