package config

import (
	"slices"
	"strings"
)

const defaultLevel = "info"

// levels are the values of system.logging.level, least output first.
var levels = []string{"off", "error", "warn", defaultLevel, "debug", "trace"}

// splitFilter splits a filter such as "info,server=debug" into its bare word, which should be a
// level, and its other parts. Of several bare words the last one counts.
func splitFilter(text string) (level string, rest []string) {
	for part := range strings.SplitSeq(text, ",") {
		switch part = strings.TrimSpace(part); {
		case strings.Contains(part, "="):
			rest = append(rest, part)
		case part != "":
			if level != "" {
				rest = append(rest, level)
			}
			level = strings.ToLower(part)
		}
	}
	if level == "none" {
		level = "off"
	}
	return level, rest
}

// simpleLevel returns the one level that galgo takes from a filter, and the parts that it leaves
// out. A filter that only gives levels to targets is valid, and means the default level.
func simpleLevel(text string) (level, dropped string) {
	level, rest := splitFilter(text)
	if level == "" && len(rest) > 0 && !slices.ContainsFunc(rest, lacksLevel) {
		level = defaultLevel
	}
	return level, strings.Join(rest, ",")
}

// lacksLevel reports whether a part such as "server=debug" ends with something else than a level.
func lacksLevel(part string) bool {
	level, _ := splitFilter(part[strings.LastIndexByte(part, '=')+1:])
	return !slices.Contains(levels, level)
}
