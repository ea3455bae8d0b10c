package share

import (
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"galgo/internal/metadata/queues"
)

var byDuration = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^by_duration:(?i:P(?:(\d{1,9})D)?(?:T(?:(\d{1,9})H)?(?:(\d{1,9})M)?(?:(\d{1,12}(?:\.\d{0,9})?)S)?)?)$`)
})

// ParseStart returns the start of a queue for a value of share.auto.offset.reset.
func ParseStart(value string, now time.Time) (_ queues.Start, ok bool) {
	parts := byDuration().FindStringSubmatch(value)
	if parts == nil || strings.ContainsAny(value[len(value)-1:], "PpTt") {
		return queues.Start{Latest: value != "earliest"}, value == "earliest" || value == "latest"
	}
	µs := float64(now.UnixMicro())
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		n, _ := strconv.ParseFloat(parts[1+i], 64) // A missing part is 0.
		µs -= n * float64(unit.Microseconds())
	}
	return queues.Start{Time: uint64(max(µs, 0))}, true
}
