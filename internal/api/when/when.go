// Package when parses the times that users type, and formats times for them.
package when

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"galgo/internal/api/units"
)

// Forms lists the formats that Parse accepts, for help texts and errors.
const Forms = `2026-01-31, "2026-01-31 12:00:00" or 2026-01-31T12:00 (local time), RFC 3339, "1h ago", 2d, today, yesterday, or a number of s, ms, µs or ns since 1970`

// localLayouts have no time zone. Go accepts fractional seconds with any layout.
var localLayouts = []string{
	"2006-01-02", "2006-01-02 15:04", "2006-01-02 15:04:05", "2006-01-02T15:04", "2006-01-02T15:04:05",
}

var zonedLayouts = []string{time.RFC3339, "2006-01-02 15:04:05 UTC", "2006-01-02T15:04:05Z0700", "2006-01-02 15:04:05Z07:00", "2006-01-02T15:04Z07:00",
	"2006-01-02 15:04:05 -0700", "2006-01-02 15:04 UTC", "2006-01-02 15:04Z07:00", "2006-01-02 15:04 -0700", "Mon Jan _2 15:04:05 UTC 2006"}

// Parse parses a time that a user has typed, and returns µs since the epoch. A time without a zone
// is in the location of now.
func Parse(what, s string, now time.Time) (uint64, error) {
	s = strings.TrimSpace(s)
	if s != "" && strings.Trim(s, "0123456789") == "" {
		return parseEpoch(what, s)
	}
	t, ok := parseMoment(s, now)
	_, noAge := units.ParseDuration(withoutAgo(s))
	switch {
	case errors.Is(noAge, units.ErrCapitalM):
		return 0, fmt.Errorf("%s %q: %w", what, s, noAge)
	case !ok:
		return 0, fmt.Errorf("%s %q: want a time: %s", what, s, Forms)
	case t.Unix() < 0:
		return 0, fmt.Errorf("%s %q: is before 1970", what, s)
	}
	return uint64(t.UnixMicro()), nil
}

// ParseZoned parses a time that includes its zone.
func ParseZoned(s string) (time.Time, bool) {
	for _, layout := range zonedLayouts {
		if t, err := time.Parse(layout, s); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

func parseMoment(s string, now time.Time) (time.Time, bool) {
	if t, ok := ParseZoned(s); ok {
		return t, true
	}
	for _, layout := range localLayouts {
		if t, err := time.ParseInLocation(layout, s, now.Location()); err == nil {
			return t, true
		}
	}
	year, month, day := now.Date()
	switch strings.ToLower(s) {
	case "now":
		return now, true
	case "today":
		return time.Date(year, month, day, 0, 0, 0, 0, now.Location()), true
	case "yesterday":
		return time.Date(year, month, day-1, 0, 0, 0, 0, now.Location()), true
	}
	clock, yesterday := strings.CutPrefix(strings.TrimPrefix(strings.ToLower(s), "today "), "yesterday ")
	if yesterday {
		day--
	}
	for _, layout := range []string{"15:04", "15:04:05"} {
		if t, err := time.Parse(layout, clock); err == nil {
			return time.Date(year, month, day, t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), now.Location()), true
		}
	}
	age, ok := ParseAge(s)
	return now.Add(-age), ok
}

// parseEpoch parses a number of s, ms, µs or ns since the epoch. The magnitude determines the
// unit: for the years 1973 to 5138 their ranges do not overlap. 0 is 1970 in any unit.
func parseEpoch(what, s string) (uint64, error) {
	n, err := strconv.ParseUint(s, 10, 63)
	switch {
	case err != nil || n != 0 && n < 1e8:
		return 0, fmt.Errorf("%s %s: is not a time in s, ms, µs or ns since 1970; want %s", what, s, Forms)
	case n < 1e11:
		return n * 1e6, nil
	case n < 1e14:
		return n * 1e3, nil
	case n < 1e17:
		return n, nil
	}
	return n / 1e3, nil
}

var (
	// ageMax is more than the time since 1970, and far from where a time.Duration overflows.
	ageMax = 100 * 365 * 24 * time.Hour
)

// ParseAge reads how long ago something was: 1h, 1h30m, 2 days ago.
func ParseAge(s string) (age time.Duration, ok bool) {
	age, err := units.ParseDuration(withoutAgo(s))
	return age, err == nil && age <= ageMax
}

func withoutAgo(s string) string {
	if at := len(s) - len(" ago"); at >= 0 && strings.EqualFold(s[at:], " ago") {
		return s[:at]
	}
	return s
}

// Unset is the formatted form of a time that is not set.
const Unset = "-"

// Timestamp formats a time, given in µs since the epoch, in RFC 3339 with microseconds.
func Timestamp(µs uint64) string { return Format(µs, "2006-01-02T15:04:05.000000Z") }

// Format formats a time, given in µs since the epoch, in UTC. It returns Unset for 0 and for values
// that are too large to be a time.
func Format(µs uint64, layout string) string {
	if µs == 0 || µs > 1<<62 {
		return Unset
	}
	return time.UnixMicro(int64(µs)).UTC().Format(layout)
}
