package cli

import (
	"time"

	"galgo/internal/when"
)

// parseWhen calls when.Parse, and turns its error into a usage error.
func parseWhen(what, s string, now time.Time) (uint64, error) {
	µs, err := when.Parse(what, s, now)
	if err != nil {
		return 0, usagef("%v", err)
	}
	return µs, nil
}
