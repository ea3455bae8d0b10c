package meta

import (
	"math"
	"testing"
)

// A boot of a node has ended if a later boot has been heard from, or after a silence during which
// this replica was the primary. A delayed message from an earlier boot does not end the silence.
func TestWhichBootsHaveEnded(t *testing.T) {
	const timeout = 100
	var a liveness
	for _, tt := range []struct {
		what    string
		does    func()
		timeout uint64
		want    uint64
	}{
		{"nothing was heard of yet", func() { a.ticks = timeout - 1 }, timeout, 0},
		{"for long enough", func() { a.ticks = timeout }, timeout, math.MaxUint64},
		{"who looks has just begun to lead", func() { a.leadsSince = 1 }, timeout, 0},
		{"it is heard", func() { a.heard(1, 7) }, timeout, 6},
		{"in another life", func() { a.heard(1, 9) }, timeout, 8},
		{"late from the earlier one", func() { a.ticks += timeout - 1; a.heard(1, 7) }, timeout, 8},
		{"of the later one nothing is heard", func() { a.ticks++ }, timeout, math.MaxUint64},
		{"where silence says nothing", func() {}, 0, 8},
		{"a stranger", func() { a.heard(200, 11) }, 0, 8},
	} {
		tt.does()
		if got := a.endedBoot(1, tt.timeout); got != tt.want {
			t.Errorf("%s: lives up to %d are over, want %d", tt.what, got, tt.want)
		}
	}
}
