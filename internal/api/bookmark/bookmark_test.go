package bookmark

import (
	"iter"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
)

// partition has a message for each of the times, from an offset on. A time of 0 is a gap.
func partition(base uint64, times ...uint64) Peek {
	return func(from galgo.PollingStrategy) (iter.Seq[galgo.Message], error) {
		var found []galgo.Message
		for i, at := range times {
			offset := base + uint64(i)
			wanted := offset >= from.Value && (from.Kind != galgo.PollLast || i == len(times)-1)
			if from.Kind == galgo.PollFromTimestamp {
				wanted = at >= from.Value
			}
			if wanted && at > 0 {
				found = append(found, galgo.Message{Offset: offset, ServerTimestamp: at})
			}
		}
		return slices.Values(found), nil
	}
}

// The reader has read messages of the times 10, 20 and 30.
func TestCheck(t *testing.T) {
	for name, tt := range map[string]struct {
		peek       Peek
		now, later Verdict
	}{
		"grown":                        {partition(0, 10, 20, 30, 40), Same, Same},
		"expired, and grown":           {partition(4, 50), Same, Same},
		"compacted":                    {partition(0, 10, 0, 0, 40), Same, Same},
		"compacted within its batch":   {partition(0, 10, 0, 0, 30), Same, Same},
		"compacted from the start":     {partition(0, 0, 0, 0, 40), Same, Same},
		"anew, and compacted":          {partition(0, 40, 0, 0, 70), Recreated, Recreated},
		"earlier clock, and compacted": {partition(0, 1, 0, 0, 4), Changed, Changed},
		"restored, and compacted":      {partition(0, 10, 40, 0, 60), Changed, Changed},
		"empty":                        {partition(0), Unsure, Unsure},
		"anew, shorter":                {partition(0, 40), Recreated, Recreated},
		"anew, longer":                 {partition(0, 40, 50, 60, 70), Recreated, Recreated},
		"anew with an earlier clock":   {partition(0, 1, 2, 3, 4), Changed, Changed},
		"restored, or behind":          {partition(0, 10), Unsure, Changed},
		"restored, and a message new":  {partition(0, 10, 40), Changed, Changed},
		"restored, and grown beyond":   {partition(0, 10, 40, 50, 60), Changed, Changed},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := Bookmark{last: mark{present: true, offset: 2, time: 30}}
			for _, want := range []Verdict{tt.now, tt.later} {
				if got, err := b.Check(tt.peek); got != want || err != nil {
					t.Errorf("%s: verdict %d, %v; want %d", name, got, err, want)
				}
				time.Sleep(shortTimeout)
			}
		})
	}
}

func TestNodeThatCatchesUpIsWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := Bookmark{last: mark{present: true, offset: 2, time: 30}}
		for _, peek := range []Peek{partition(0, 10), partition(0, 10, 20)} {
			if got, _ := b.Check(peek); got != Unsure {
				t.Errorf("verdict %d", got)
			}
			time.Sleep(shortTimeout)
		}
	})
}
