package messageline

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strconv"
	"time"

	"galgo/internal/api/when"
)

// timeLayout has a fixed width, so that times sort as text.
const timeLayout = "2006-01-02T15:04:05.000000Z"

var (
	// epoch is written for a message without a time, where the member is required.
	epoch = time.Unix(0, 0)
	// RFC 3339 has only the years from earliest to latest, and some parsers lack the year 0.
	earliest = time.Date(1, 1, 1, 0, 0, 1, 0, time.UTC)
	latest   = time.Date(9999, 12, 31, 23, 59, 59, 999_999_000, time.UTC)
)

// needsMicros reports whether a time cannot be written as a date, or would then be taken for no time.
func needsMicros(t time.Time) bool {
	return !t.IsZero() && (t.Before(earliest) || t.After(latest) || t.Equal(epoch))
}

// appendDate appends the nearest time that RFC 3339 has.
func appendDate(b []byte, t time.Time) []byte {
	switch {
	case t.IsZero():
		t = epoch
	case t.Before(earliest):
		t = earliest
	case t.After(latest):
		t = latest
	}
	return t.UTC().AppendFormat(b, timeLayout)
}

// dateCache holds the last formatted time, which the messages of a batch share.
type dateCache struct {
	time time.Time
	text []byte
}

func (c *dateCache) of(t time.Time) []byte {
	if c.text == nil || !c.time.Equal(t) {
		c.time, c.text = t, appendDate(c.text[:0], t)
	}
	return c.text
}

func parseDate(text []byte) (time.Time, error) {
	var t time.Time
	ok := t.UnmarshalText(text) == nil // The usual form is parsed without an allocation.
	if !ok {
		t, ok = when.ParseZoned(string(text))
	}
	switch {
	case !ok && string(text) != when.Unset:
		return t, errors.New("want a time with its zone, such as 2026-01-31T12:00:00Z")
	case !ok || t.Equal(epoch):
		return time.Time{}, nil
	}
	return t, nil
}

// appendMicros appends the µs since 1970. They can exceed 64 bits, because Kafka's times are 64 bits of ms.
func appendMicros(b []byte, t time.Time) []byte {
	seconds, µs := t.Unix(), int64(t.Nanosecond()/1000)
	if seconds < 0 {
		b, seconds = append(b, '-'), -seconds
		if µs > 0 {
			seconds, µs = seconds-1, 1e6-µs
		}
	}
	if seconds == 0 {
		return strconv.AppendInt(b, µs, 10)
	}
	b = strconv.AppendInt(b, seconds, 10)
	return slices.Delete(strconv.AppendInt(b, 1e6+µs, 10), len(b), len(b)+1) // The 1 keeps the leading zeros.
}

func parseMicros(text []byte) (time.Time, error) {
	digits, negative := bytes.CutPrefix(text, []byte("-"))
	cut := max(0, len(digits)-6)
	seconds, err := strconv.ParseUint("0"+string(digits[:cut]), 10, 62)
	µs, errLow := strconv.ParseUint(string(digits[cut:]), 10, 62)
	t := time.Unix(int64(seconds), int64(µs)*1000)
	if negative {
		t = time.Unix(-int64(seconds), -int64(µs)*1000)
	}
	if err != nil || errLow != nil || t.Before(time.UnixMilli(math.MinInt64)) || t.After(time.UnixMilli(math.MaxInt64)) {
		return time.Time{}, errors.New("want a whole number of µs since 1970")
	}
	return t, nil
}

// timestampOf returns a time as the timestamp of a message, if that can hold it.
func timestampOf(t time.Time) (µs uint64, ok bool) {
	seconds, rest := t.Unix(), uint64(t.Nanosecond()/1000)
	if seconds < 0 || uint64(seconds) > (math.MaxUint64-rest)/1e6 {
		return 0, false
	}
	µs = uint64(seconds)*1e6 + rest
	return µs, µs > 0
}
