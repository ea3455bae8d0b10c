package cli

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestParseWhen(t *testing.T) {
	zone := time.FixedZone("", 2*3600)
	now := time.Date(2026, 3, 1, 10, 30, 0, 0, zone)
	at := func(month time.Month, day, hour, minute, second int) time.Time {
		return time.Date(2026, month, day, hour, minute, second, 0, zone)
	}
	noon := at(1, 31, 12, 0, 0)
	cases := map[string]time.Time{
		"2026-01-31T12:00:00+02:00": noon,
		"2026-01-31T10:00:00Z":      noon,
		"2026-01-31T10:00:00.5Z":    noon.Add(time.Second / 2),
		"2026-01-31 10:00:00Z":      noon,
		"2026-01-31":                at(1, 31, 0, 0, 0),
		"2026-01-31 12:00":          noon,
		"2026-01-31 12:00:00":       noon,
		"2026-01-31 12:00:00.25":    noon.Add(time.Second / 4),
		"2026-01-31T12:00":          noon,
		" 2026-01-31T12:00:00 ":     noon,
		"now":                       now,
		"today":                     at(3, 1, 0, 0, 0),
		"Yesterday":                 at(2, 28, 0, 0, 0),
		"1h":                        at(3, 1, 9, 30, 0),
		"1h ago":                    at(3, 1, 9, 30, 0),
		"1h30m":                     at(3, 1, 9, 0, 0),
		"1.5 hours ago":             at(3, 1, 9, 0, 0),
		"2 days ago":                at(2, 27, 10, 30, 0),
		"1 hour 30 minutes ago":     at(3, 1, 9, 0, 0),
		"1w":                        at(2, 22, 10, 30, 0),
		"500ms":                     now.Add(-time.Second / 2),
		"1769853600":                noon,
		"1769853600000":             noon,
		"1769853600000000":          noon,
		"1769853600000000000":       noon,
		"0":                         time.Unix(0, 0),
	}
	for s, want := range cases {
		if got, err := parseWhen("--timestamp", s, now); err != nil || got != uint64(want.UnixMicro()) {
			t.Errorf("%q is %d (%v), want %d", s, got, err, want.UnixMicro())
		}
	}
}

func TestParseWhenRefuses(t *testing.T) {
	for _, s := range []string{
		"", " ", "nonsense", "20260131", "5", "99999999999999999999", "9300000000000000000", "-5", "ago", "1", "1x", "h", "1h nonsense", "2026-13-01", "2026-02-30",
		"1969-12-31T00:00:00Z", "90 years ago", "999999999w", "99w99999999w", "25:00", "31.01.2026",
	} {
		got, err := parseWhen("--timestamp", s, time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC))
		if !errors.Is(err, errUsage) || !strings.Contains(err.Error(), "1970") {
			t.Errorf("%q is %d (%v), want an error with the forms that are taken", s, got, err)
		}
	}
}
