package meta

import (
	"math"
	"testing"
)

// A life of a replica is over when a later one was heard of, or when nothing was heard for
// long enough by a primary that has led for as long. A late message of an earlier life is no
// sign of the later one.
func TestWhichLivesAreOver(t *testing.T) {
	const patience = 100
	var a liveness
	for _, tt := range []struct {
		what     string
		does     func()
		patience uint64
		want     uint64
	}{
		{"nothing was heard of yet", func() { a.ticks = patience - 1 }, patience, 0},
		{"for long enough", func() { a.ticks = patience }, patience, math.MaxUint64},
		{"who looks has just begun to lead", func() { a.leadsSince = 1 }, patience, 0},
		{"it is heard", func() { a.heard(1, 7) }, patience, 6},
		{"in another life", func() { a.heard(1, 9) }, patience, 8},
		{"late from the earlier one", func() { a.ticks += patience - 1; a.heard(1, 7) }, patience, 8},
		{"of the later one nothing is heard", func() { a.ticks++ }, patience, math.MaxUint64},
		{"where silence says nothing", func() {}, 0, 8},
		{"a stranger", func() { a.heard(200, 11) }, 0, 8},
	} {
		tt.does()
		if got := a.endedLife(1, tt.patience); got != tt.want {
			t.Errorf("%s: lives up to %d are over, want %d", tt.what, got, tt.want)
		}
	}
}
