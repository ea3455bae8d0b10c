// Package units reads the sizes and times that people write in flags, settings and HTTP requests, and writes them exactly
// in a form that it reads back.
package units

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"galgo"
)

// Limit formats a configured size, such as "10 GiB". It is exact, so that it can be used as
// input.
func Limit(bytes uint64) string {
	if bytes == galgo.Never {
		return "unlimited"
	}
	number, unit := bytes, "B"
	for _, name := range []string{"kB", "KiB", "MB", "MiB", "GB", "GiB", "TB", "TiB", "PB", "PiB"} {
		if size, _ := galgo.ParseByteSize("1" + name); bytes >= size && bytes%size == 0 {
			number, unit = bytes/size, name
		}
	}
	return fmt.Sprint(number, " ", unit)
}

var durationUnits = []struct {
	length    time.Duration
	one, many string
}{
	{24 * time.Hour, "day", "days"}, {time.Hour, "hour", "hours"}, {time.Minute, "minute", "minutes"},
	{time.Second, "second", "seconds"}, {time.Millisecond, "ms", "ms"}, {time.Microsecond, "µs", "µs"},
}

// Duration is an exact duration, such as "1 day 12 hours".
func Duration(µs uint64) string {
	var parts []string
	for _, unit := range durationUnits {
		length := uint64(unit.length.Microseconds())
		switch n := µs / length; {
		case n == 1:
			parts = append(parts, "1 "+unit.one)
		case n > 1:
			parts = append(parts, fmt.Sprint(n, " ", unit.many))
		}
		µs %= length
	}
	return cmp.Or(strings.Join(parts, " "), "0 seconds")
}

type shortUnit struct {
	size uint64
	name string
}

// ShortAge writes a limit in µs with one unit, such as "36h".
func ShortAge(µs uint64) string {
	return inOneUnit(µs, []shortUnit{{86400e6, "d"}, {3600e6, "h"}, {60e6, "m"}, {1e6, "s"}, {1, "us"}})
}

// ShortSize writes a limit in bytes with one binary unit, such as "10 GiB".
func ShortSize(bytes uint64) string {
	return inOneUnit(bytes, []shortUnit{{1 << 30, " GiB"}, {1 << 20, " MiB"}, {1, " B"}})
}

func inOneUnit(n uint64, units []shortUnit) string {
	if n == galgo.Never {
		return "unlimited"
	}
	u := units[slices.IndexFunc(units, func(u shortUnit) bool { return n%u.size == 0 })]
	return fmt.Sprint(n/u.size, u.name)
}
