package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// allowedSkips match "PACKAGE TEST: REASON".
type allowedSkips []*regexp.Regexp

// readAllowedSkips allows every skip if there is no file name.
func readAllowedSkips(file string) (allowed allowedSkips, _ error) {
	if file == "" {
		return allowedSkips{regexp.MustCompile("")}, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("the list of allowed skips: %w", err)
	}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		pattern, err := regexp.Compile(line)
		if err != nil {
			return nil, fmt.Errorf("the list of allowed skips: %w", err)
		}
		allowed = append(allowed, pattern)
	}
	return allowed, nil
}

func (a allowedSkips) has(t testID, reason string) bool {
	return slices.ContainsFunc(a, func(pattern *regexp.Regexp) bool { return pattern.MatchString(t.String() + ": " + reason) })
}

var logLine = regexp.MustCompile(`^\s+\S+\.go:\d+: (.*)`)

// skipReason returns the last message of a test that was skipped.
func skipReason(output []string) string {
	for _, line := range slices.Backward(output) {
		if found := logLine.FindStringSubmatch(line); found != nil && found[1] != "" {
			return found[1]
		}
	}
	return "no reason given"
}
