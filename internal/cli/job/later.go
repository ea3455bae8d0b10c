package job

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"galgo/internal/api/units"
)

const (
	// laterMin keeps a job that always asks for no delay from spinning.
	laterMin = time.Second
	// laterMax is the longest delay that a queue takes.
	laterMax = 30 * 24 * time.Hour
)

// Later is a job that is to run again after a delay, and has not failed.
type Later struct {
	Delay time.Duration
	Cause string
	// Throttled means that no other job may start during the delay either.
	Throttled bool
}

func (l *Later) Error() string { return l.Cause }

// parseRetryAfter reads the seconds or the date of RFC 9110, section 10.2.3, and also a time such as 10m.
func parseRetryAfter(text string, now time.Time) (delay time.Duration, ok bool) {
	text = strings.TrimSpace(text)
	date, notDate := http.ParseTime(text)
	switch {
	case notDate == nil:
		delay, ok = date.Sub(now), true
	case strings.Trim(text, "0123456789.") == "":
		seconds, err := strconv.ParseFloat(text, 64)
		delay, ok = time.Duration(min(seconds, laterMax.Seconds())*float64(time.Second)), err == nil
	default:
		span, err := units.ParseDuration(text)
		delay, ok = span, err == nil
	}
	return min(max(delay, laterMin), laterMax).Round(time.Millisecond), ok
}
