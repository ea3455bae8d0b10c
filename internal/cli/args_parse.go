package cli

import (
	"strconv"
	"strings"

	"galgo"
)

const (
	uint32Forms = "a whole number from 0 to about 4 billion"
	uint64Forms = "a whole number, 0 or more"
)

func parseUint32(what, s string) (uint32, error) {
	n, err := strconv.ParseUint(s, 10, 32)
	if err != nil {
		return 0, usagef("%s %q: want %s", what, s, uint32Forms)
	}
	return uint32(n), nil
}

func parseUint64(what, s string) (uint64, error) {
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return 0, usagef("%s %q: want %s", what, s, uint64Forms)
	}
	return n, nil
}

// parseOption reads an option of a topic, KEY=VALUE.
func parseOption(s string) (galgo.Header, error) {
	key, value, ok := strings.Cut(s, "=")
	if !ok || key == "" || value == "" {
		return galgo.Header{}, usagef("option %q: want KEY=VALUE; galgo options topic lists the keys", s)
	}
	return optionOf(key, value)
}
