package payload

import (
	"strconv"
	"strings"
	"time"

	"github.com/twmb/avro/atype"
)

// avroClock is a logical type that counts units of time from 1970, or from midnight.
type avroClock struct {
	layout string
	unit   time.Duration
}

const (
	day         = 24 * time.Hour
	clockLayout = "15:04:05.999999999"
	localLayout = time.DateOnly + "T" + clockLayout
)

var avroClocks = map[string]*avroClock{
	atype.Date:       {time.DateOnly, day},
	atype.TimeMillis: {clockLayout, time.Millisecond},
	atype.TimeMicros: {clockLayout, time.Microsecond},

	atype.TimestampMillis: {time.RFC3339Nano, time.Millisecond},
	atype.TimestampMicros: {time.RFC3339Nano, time.Microsecond},
	atype.TimestampNanos:  {time.RFC3339Nano, time.Nanosecond},

	atype.LocalTimestampMillis: {localLayout, time.Millisecond},
	atype.LocalTimestampMicros: {localLayout, time.Microsecond},
	atype.LocalTimestampNanos:  {localLayout, time.Nanosecond},
}

// hasText is false for a time of day that no day has.
func (c *avroClock) hasText(n int64) bool {
	return c.layout != clockLayout || n >= 0 && n < int64(day/c.unit)
}

func (c *avroClock) time(n int64) time.Time {
	if c.unit == day {
		return time.Unix(n*int64(day/time.Second), 0).UTC()
	}
	perSecond := int64(time.Second / c.unit)
	return time.Unix(n/perSecond, n%perSecond*int64(c.unit)).UTC()
}

func (c *avroClock) format(n int64) string { return c.time(n).Format(c.layout) }

func (c *avroClock) example() string {
	return time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC).Format(c.layout)
}

// cutFarYear finds a year that package time writes but does not read: one below 0 or above 9999. Programs take the largest
// number for "never".
func cutFarYear(text string) (year int, rest string, isFar bool) {
	const digitsMax = 9
	digits, rest := cutDigits(strings.TrimPrefix(text, "-"))
	written := text[:len(text)-len(rest)]
	if len(written) <= len("9999") || written[0] == '0' || len(digits) > digitsMax || !strings.HasPrefix(rest, "-") {
		return 0, text, false
	}
	year, _ = strconv.Atoi(written) // It has few digits.
	return year, rest, true
}

// parse cuts off what is finer than the unit, and then the fit has a loss.
func (c *avroClock) parse(text string) (n int64, _ fit) {
	const cycle = 400 // years, after which the calendar repeats
	years := 0
	year, rest, isFar := cutFarYear(text)
	if isFar {
		near := 2000 + year%cycle
		text, years = strconv.Itoa(near)+rest, year-near
	}
	at, err := time.Parse(c.layout, strings.Replace(text, " ", "T", 1)) // Spreadsheets and SQL have a space there.
	if c.layout == clockLayout {
		years = 1970
	}
	if years != 0 {
		at = at.AddDate(years, 0, 0)
	}
	if c.unit == day {
		n = at.Unix() / int64(day/time.Second)
	} else {
		n = at.Unix()*int64(time.Second/c.unit) + int64(at.Nanosecond())/int64(c.unit)
	}
	switch stored := c.time(n); {
	case err != nil, stored.Unix() != at.Unix(): // The number has overflowed.
		return 0, noFit
	case !stored.Equal(at):
		return n, withLoss
	}
	return n, exact
}
