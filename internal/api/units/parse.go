package units

import (
	"errors"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"galgo"
)

var leadingPoint = regexp.MustCompile(`^ *\.([0-9])`)

// ParseSize reads a number of bytes with or without a unit: K, KB, M, MB and so on are powers of 1000, and Ki, KiB, Mi, MiB
// and so on of 1024. Iggy's requests have the same syntax.
func ParseSize(text string) (uint64, error) {
	bytes, err := galgo.ParseByteSize(leadingPoint.ReplaceAllString(text, "0.$1"))
	if err != nil {
		return 0, errors.New("want bytes or a size such as 64 MiB; KB, MB, GB and TB are powers of 1000, and KiB, MiB, GiB and TiB of 1024")
	}
	return bytes, nil
}

var (
	// ErrCapitalM refuses a unit that is a month to some people and programs, and a minute to others.
	ErrCapitalM = errors.New("the unit M could be minutes or months; write m for minutes, or months, or days such as 30d")

	errNoTime  = errors.New("want a time with its unit, such as 500ms, 10 s, 1h 30m or 7 days")
	errTooLong = errors.New("the time is too long")
)

var timeUnits = []struct {
	length time.Duration
	names  []string
}{
	{31_557_600 * time.Second, []string{"y", "yr", "yrs", "year", "years"}}, // 365.25 days
	{2_630_016 * time.Second, []string{"month", "months"}},                  // 30.44 days
	{7 * 24 * time.Hour, []string{"w", "wk", "wks", "week", "weeks"}},
	{24 * time.Hour, []string{"d", "day", "days"}},
	{time.Hour, []string{"h", "hr", "hrs", "hour", "hours"}},
	{time.Minute, []string{"m", "min", "mins", "minute", "minutes"}},
	{time.Second, []string{"s", "sec", "secs", "second", "seconds"}},
	{time.Millisecond, []string{"ms", "msec", "millis", "millisecond", "milliseconds"}},
	{time.Microsecond, []string{"us", "µs", "μs", "usec", "micros", "microsecond", "microseconds"}},
	{time.Nanosecond, []string{"ns", "nsec", "nanos", "nanosecond", "nanoseconds"}},
}

var timePart = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^([0-9]{1,20}(?:\.[0-9]{0,18})?|\.[0-9]{1,18}) *(\pL+) *`)
})

// ParseDuration reads numbers with units, and adds them: "500ms", "1.5 h", "1h30m", "7 Days".
func ParseDuration(text string) (time.Duration, error) {
	ns, err := parseTime(text, time.Nanosecond)
	if err != nil {
		return 0, err
	}
	if !ns.IsInt64() {
		return 0, errTooLong
	}
	return time.Duration(ns.Int64()), nil
}

// ParseMicros is ParseDuration for the ages of topics, which count µs and may be longer than any time.Duration.
func ParseMicros(text string) (uint64, error) {
	µs, err := parseTime(text, time.Microsecond)
	if err != nil {
		return 0, err
	}
	if !µs.IsUint64() {
		return 0, errTooLong
	}
	return µs.Uint64(), nil
}

// parseTime returns a time in some unit. It rounds up, so that a limit keeps no less than was asked for.
func parseTime(text string, in time.Duration) (*big.Int, error) {
	rest, total := strings.TrimSpace(text), new(big.Rat)
	for first := true; first || rest != ""; first = false {
		part := timePart().FindStringSubmatch(rest)
		if part == nil {
			return nil, errNoTime
		}
		length, err := lengthOf(part[2])
		if err != nil {
			return nil, err
		}
		number, _ := new(big.Rat).SetString(part[1]) // The pattern has only decimal numbers.
		total.Add(total, number.Mul(number, big.NewRat(int64(length), int64(in))))
		rest = rest[len(part[0]):]
	}
	whole, remainder := new(big.Int).QuoRem(total.Num(), total.Denom(), new(big.Int))
	return whole.Add(whole, big.NewInt(int64(remainder.Sign()))), nil
}

func lengthOf(name string) (time.Duration, error) {
	if name == "M" {
		return 0, ErrCapitalM
	}
	for _, unit := range timeUnits {
		if slices.Contains(unit.names, strings.ToLower(name)) {
			return unit.length, nil
		}
	}
	return 0, errNoTime
}
