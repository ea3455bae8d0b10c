package clock

import (
	"testing"
	"time"
)

func TestBucketDrainsAndSavesNothingUp(t *testing.T) {
	b := Bucket{Rate: 10}
	for i, step := range []struct {
		second         int64
		amount, before float64
	}{{1, 30, 0}, {1, 5, 30}, {3, 0, 15}, {100, 7, 0}, {100, 0, 7}} {
		if got := b.Add(step.amount, time.Unix(step.second, 0)); got != step.before {
			t.Errorf("step %d finds %v, want %v", i, got, step.before)
		}
	}
}
