package when

import (
	"testing"
	"time"
)

func TestTimesOfDayAndTheOutputOfDate(t *testing.T) {
	now := time.Date(2026, 3, 1, 9, 0, 0, 0, time.FixedZone("", 3600))
	for typed, want := range map[string]string{
		"08:54":                        "2026-03-01T07:54:00.000000Z",
		"today 08:54:30":               "2026-03-01T07:54:30.000000Z",
		"Yesterday 14:00":              "2026-02-28T13:00:00.000000Z",
		"2026-02-28 08:54:00 +0000":    "2026-02-28T08:54:00.000000Z",
		"Sun Mar  1 07:54:00 UTC 2026": "2026-03-01T07:54:00.000000Z",
		"25:00":                        Unset,
	} {
		if got, err := Parse("--at", typed, now); Timestamp(got) != want {
			t.Errorf("%q: got %s, %v; want %s", typed, Timestamp(got), err, want)
		}
	}
}
