package config

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"galgo/internal/api/units"
)

const durationWant = "want a time with its unit, such as 500ms, 10 s, 1h 30m or 7 days"

// ParseDuration is units.ParseDuration, except that "0", "unlimited", "disabled" and "none" are 0.
func ParseDuration(text string) (time.Duration, error) {
	s := strings.TrimSpace(text)
	if isWord(s, "0", "unlimited", "disabled", "none") {
		return 0, nil
	}
	return units.ParseDuration(s)
}

// FormatDuration returns text such as "1h 30m", which ParseDuration reads back. It does not use
// years and months, as their length is not obvious.
func FormatDuration(d time.Duration) string {
	if d <= 0 {
		return "0s"
	}
	var parts []string
	for _, name := range []string{"d", "h", "m", "s", "ms", "us", "ns"} {
		length, _ := units.ParseDuration("1" + name)
		if d >= length {
			parts = append(parts, strconv.FormatInt(int64(d/length), 10)+name)
			d %= length
		}
	}
	return strings.Join(parts, " ")
}

// The two special values of an expiry in the protocol.
const (
	ExpiryServerDefault uint64 = 0
	ExpiryNever         uint64 = math.MaxUint64
)

// expiryMax is the longest expiry: 2^32-1 seconds, some 136 years.
const expiryMax = math.MaxUint32 * time.Second

// ParseExpiry parses an expiry into µs, as in the protocol. "none", "unlimited" and "never_expire"
// are ExpiryNever; "0", "default" and "server_default" are ExpiryServerDefault; anything else is a
// duration of 1 µs to 2^32-1 seconds.
func ParseExpiry(text string) (uint64, error) {
	s := strings.TrimSpace(text)
	switch {
	case isWord(s, "none", "unlimited", "never_expire"):
		return ExpiryNever, nil
	case isWord(s, "0", "default", "server_default"):
		return ExpiryServerDefault, nil
	case isWord(s, "disabled"):
		return 0, errWant(durationWant + ", never_expire or server_default")
	}
	d, err := ParseDuration(s)
	switch {
	case err != nil:
		return 0, fmt.Errorf("%w, never_expire or server_default", err)
	case d > expiryMax:
		return 0, errWant(fmt.Sprintf("want at most %d seconds", uint32(math.MaxUint32)))
	case d > 0 && d < time.Microsecond:
		return 0, errWant("want at least 1us")
	}
	return uint64(d / time.Microsecond), nil
}

// Expiry is the time after which something expires, in µs.
type Expiry uint64

// String returns the form that ParseExpiry reads back.
func (e Expiry) String() string {
	switch uint64(e) {
	case ExpiryNever:
		return "never_expire"
	case ExpiryServerDefault:
		return "server_default"
	}
	if uint64(e) > math.MaxInt64/1000 {
		return strconv.FormatUint(uint64(e), 10) + "us"
	}
	return FormatDuration(time.Duration(e) * time.Microsecond)
}
