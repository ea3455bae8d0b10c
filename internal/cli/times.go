package cli

import (
	"time"

	"galgo/internal/when"
)

// parseWhen is when.Parse, whose refusal is a mistake of usage.
func parseWhen(what, s string, now time.Time) (uint64, error) {
	µs, err := when.Parse(what, s, now)
	if err != nil {
		return 0, usagef("%v", err)
	}
	return µs, nil
}
