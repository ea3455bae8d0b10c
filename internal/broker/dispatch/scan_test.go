package dispatch

import (
	"strings"
	"testing"

	"galgo/internal/partition/queue"
)

func TestTimesOfDelivery(t *testing.T) {
	const at = 1_896_080_400_000
	for value, want := range map[string]uint64{
		"": 0, " ": 0, "0": 0, "1969-01-01T00:00:00Z": 0, "9999-12-31T23:59:59-12:00": queue.TimeMax,
		"2030-01-31T09:00:00Z": at, "\"2030-01-31T10:00:00+01:00\"\r\n": at, "2030-01-31 09:00:00.000001+00:00": at + 1, "2030-01-31T09:00Z": at,
		"2030-01-31 09:00 UTC": at, "2030-01-31 10:00+01:00": at, "2030-01-31 10:00 +0100": at,
		"1896080400": at, "1896080400.25": at + 250, "1896080400000": at, "1896080400000.0": at, "1896080400000001": at + 1, "1896080400000000000": at,
	} {
		if got, err := ParseDeliverAt(value); got != want || err != nil {
			t.Errorf("%q gives %d, %v; want %d", value, got, err, want)
		}
	}
	for _, value := range []string{"30", "5m", "-1", ".", "2030-01-31T09:00:00", "31.01.2030", "\x00\x00\x01\xb9wS\xaa\x80", strings.Repeat("\U0010ffff", 999)} {
		if run := runOf([]byte(value)); run.State != queue.Dead || !strings.Contains(run.Reason, "with its zone") || len(run.Reason) > queue.ReasonMax {
			t.Errorf("%q gives %+v", value, run)
		}
	}
}
