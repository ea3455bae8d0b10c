package cli

import (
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
