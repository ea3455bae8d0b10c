package cli

import (
	"strings"
	"time"

	"galgo/internal/api/position"
	"galgo/internal/api/units"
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
	fs.Var(clock, "clock", "what a time means: producer for the message's own, as in Kafka, or server for when it was stored")
}

// parseSpan reads a length of time, which may have days and weeks.
func parseSpan(what, s string) (time.Duration, error) {
	if text := strings.TrimSpace(s); text == "0" || strings.EqualFold(text, "none") {
		return 0, nil
	}
	d, err := units.ParseDuration(s)
	if err != nil {
		return 0, usagef("%s %q: %v", what, s, err)
	}
	return d, nil
}

// spanValue is a flag with a length of time, and a default that the help shows.
type spanValue time.Duration

func (v *spanValue) String() string { return time.Duration(*v).String() }
func (v *spanValue) Type() string   { return "duration" }

func (v *spanValue) Set(text string) error {
	if text == "0" {
		text = "0s"
	}
	d, err := units.ParseDuration(text)
	*v = spanValue(d)
	return err
}

func spanVar(fs *flagSet, to *time.Duration, name string, byDefault time.Duration, usage string) {
	*to = byDefault
	fs.Var((*spanValue)(to), name, usage)
}

func registerSpan(fs *flagSet, to *time.Duration, name, usage string) {
	fs.Func(name, usage, func(s string) (err error) {
		*to, err = parseSpan("--"+name, s)
		return err
	})
}
