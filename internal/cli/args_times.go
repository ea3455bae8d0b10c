package cli

import (
	"strings"
	"time"

	"galgo/internal/api/position"
	"galgo/internal/api/when"
)

// parseWhen calls when.Parse, and turns its error into a usage error.
func parseWhen(what, s string, now time.Time) (uint64, error) {
	µs, err := when.Parse(what, s, now)
	if err != nil {
		return 0, usagef("%v", err)
	}
	return µs, nil
}

func timeOfMicros(µs uint64) time.Time { return time.UnixMicro(int64(min(µs, 1<<63-1))) }

func registerClock(fs *flagSet, clock *position.Clock) {
	*clock = position.ProducerClock
	fs.Var(clock, "clock", "what a time means: producer for the message's own, as in Kafka, exact for that without sampling, or server for when it was stored")
}

// parseSpan reads a length of time, which may have days and weeks.
func parseSpan(what, s string) (time.Duration, error) {
	if err := when.CheckUnits(s); err != nil {
		return 0, usagef("%s %q: %v", what, s, err)
	}
	text := strings.ToLower(strings.TrimSpace(s))
	if d, ok := when.ParseAge(text); text == "0" || text == "none" || ok && !strings.HasSuffix(text, "ago") {
		return d, nil
	}
	return 0, usagef("%s %q: want a time with its unit, such as 500ms, 30s, 1h30m or 2d", what, s)
}

func registerSpan(fs *flagSet, to *time.Duration, name, usage string) {
	fs.Func(name, usage, func(s string) (err error) {
		*to, err = parseSpan("--"+name, s)
		return err
	})
}
