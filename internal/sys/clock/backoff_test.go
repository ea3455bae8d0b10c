package clock

import (
	"testing"
	"time"
)

func TestBackoffDoublesWithinItsBounds(t *testing.T) {
	var b Backoff
	for range 2 {
		for i, want := range []time.Duration{3, 6, 12, 20, 20} {
			if got := b.Next(3, 20); got != want || b.Last() != want {
				t.Errorf("pause %d is %d, and Last %d, want %d", i, got, b.Last(), want)
			}
		}
		b.Reset()
	}
	if got := b.Next(3, 2); got != 2 {
		t.Errorf("the pause is %d, want the upper bound 2", got)
	}
}
