package schema

import (
	"math"
	"strconv"
	"strings"

	"galgo"
)

// PlainConfig returns the number that Kafka's clients would give for an age or a size in the words of galgo's options, such
// as 7d, 10GiB or unlimited. It returns any other value as it is, for the usual checks.
func PlainConfig(name, value string) string {
	text := strings.TrimSpace(value)
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		return value
	}
	parse, unit := ParseTopicSize, uint64(1)
	if strings.HasSuffix(name, ".ms") {
		parse, unit = ParseExpiry, 1000
	} else if !strings.HasSuffix(name, ".bytes") {
		return value
	}
	n, err := parse(text)
	switch {
	case err != nil || n == galgo.ServerDefault:
		return value
	case n != galgo.Never: // A limit is rounded up, so that it deletes no more than was asked for.
		return strconv.FormatUint((n-1)/unit+1, 10)
	case name == ConfigRetentionMs || name == ConfigRetentionBytes || strings.HasPrefix(name, "local.retention."):
		return "-1"
	}
	return strconv.FormatInt(math.MaxInt64, 10)
}
