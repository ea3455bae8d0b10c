package payload

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// This file has the strings that stand for a Timestamp, a Duration and a FieldMask in Protobuf's standard JSON. The functions that
// append one append nothing for a value that has none.

// The ranges are those of timestamp.proto and duration.proto.
const (
	firstSecond    = -62_135_596_800 // of the year 1
	lastSecond     = 253_402_300_799 // of the year 9999
	spanSecondsMax = 315_576_000_000
	nanosMax       = 999_999_999
	nanosDigits    = 9
)

var textExamples = map[jsonForm]string{formTimestamp: "2026-01-31T12:00:00Z", formDuration: "1.5s", formFieldMask: "user.displayName,photo"}

func appendTimestamp(to []byte, seconds int64, nanos int32) (_ []byte, ok bool) {
	if seconds < firstSecond || seconds > lastSecond || nanos < 0 || nanos > nanosMax {
		return to, false
	}
	to = time.Unix(seconds, 0).UTC().AppendFormat(append(to, '"'), time.RFC3339)
	return append(appendNanos(to[:len(to)-len("Z")], nanos), `Z"`...), true
}

// appendSpan appends a Duration.
func appendSpan(to []byte, seconds int64, nanos int32) (_ []byte, ok bool) {
	isNegative, isPositive := seconds < 0 || nanos < 0, seconds > 0 || nanos > 0
	if seconds < -spanSecondsMax || seconds > spanSecondsMax || nanos < -nanosMax || nanos > nanosMax || isNegative && isPositive {
		return to, false
	}
	to = append(to, '"')
	if isNegative {
		to, seconds, nanos = append(to, '-'), -seconds, -nanos
	}
	return append(appendNanos(strconv.AppendInt(to, seconds, 10), nanos), `s"`...), true
}

// appendNanos appends 0, 3, 6 or 9 places.
func appendNanos(to []byte, nanos int32) []byte {
	if nanos == 0 {
		return to
	}
	point := len(to)
	to = strconv.AppendInt(to, 1e9+int64(nanos), 10) // The leading 1 keeps the zeros, and holds the place of the point.
	to[point] = '.'
	for ; nanos%1000 == 0; nanos /= 1000 {
		to = to[:len(to)-len("000")]
	}
	return to
}

func parseTimestamp(text string) (seconds int64, nanos int32, ok bool) {
	at, err := time.Parse(time.RFC3339Nano, text)
	_, fraction, _ := strings.Cut(text, ".")
	places, _ := cutDigits(fraction)
	return at.Unix(), int32(at.Nanosecond()), err == nil && len(places) <= nanosDigits && at.Unix() >= firstSecond && at.Unix() <= lastSecond
}

func parseSpan(text string) (seconds int64, nanos int32, ok bool) {
	number, hasUnit := strings.CutSuffix(text, "s")
	isNegative, number := cutSign(number)
	whole, places, _ := strings.Cut(number, ".")
	if !hasUnit || number == "" || !isDigits(whole) || !isDigits(places) || len(places) > nanosDigits || len(whole) > 1 && whole[0] == '0' {
		return 0, 0, false
	}
	seconds, err := strconv.ParseInt(cmp.Or(whole, "0"), 10, 64)
	if err != nil || seconds > spanSecondsMax {
		return 0, 0, false
	}
	for i := range nanosDigits {
		nanos *= 10
		if i < len(places) {
			nanos += int32(places[i] - '0')
		}
	}
	if isNegative {
		return -seconds, -nanos, true
	}
	return seconds, nanos, true
}

// appendFieldMask writes the paths in lowerCamelCase, if snakeCase gives each of them back.
func appendFieldMask(to []byte, paths []foundField) (_ []byte, ok bool) {
	names := make([]string, len(paths))
	for i := range paths {
		path := string(paths[i].data)
		names[i] = usualJSONName(path)
		again, isPath := snakeCase(names[i])
		if !isPath || again != path {
			return to, false
		}
	}
	return append(to, quoted(strings.Join(names, ","))...), true
}

// snakeCase returns the path of a FieldMask for its form in JSON.
func snakeCase(name string) (path string, isPath bool) {
	var b []byte
	for _, c := range []byte(name) {
		if 'A' <= c && c <= 'Z' {
			b, c = append(b, '_'), c-'A'+'a'
		}
		b = append(b, c)
	}
	path = string(b)
	return path, !strings.Contains(name, "_") && protoreflect.FullName(path).IsValid()
}
