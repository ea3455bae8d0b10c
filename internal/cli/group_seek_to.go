package cli

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/when"
)

// secondsOf2001 is the smallest number that is ambiguous between an offset and a Unix time.
const secondsOf2001 = 1_000_000_000

// parseSeekTo translates the value of --to into the equivalent flag.
func parseSeekTo(s string) (f seekFlags, err error) {
	s = withoutCommas(strings.TrimSpace(s))
	n, notNumber := strconv.ParseInt(s, 10, 64)
	switch word := strings.ToLower(s); {
	case word == "start" || word == "first":
		f.first = true
	case word == "end":
		f.end = true
	case notNumber != nil:
		f.timestamp = s
		if _, isAge := when.ParseAge(strings.TrimPrefix(s, "-")); isAge {
			f.timestamp = strings.TrimPrefix(s, "-")
		}
		if _, err := parseWhen("--to", f.timestamp, time.Now()); err != nil {
			return f, usagef(`--to %q: want start, end, an offset such as 17, a distance from the current offset such as -100 or +100, or a time such as yesterday, "1h ago" or "2026-01-31 12:00"`, s)
		}
	case s[0] == '-' || s[0] == '+':
		f.by = s
	case n >= secondsOf2001:
		return f, usagef("--to %s can be an offset or a time: write --offset %[1]s or --timestamp %[1]s", s)
	default:
		f.offset = s
	}
	return f, nil
}

// seekArguments returns STREAM TOPIC GROUP for arguments that may begin with the name of the group: GROUP alone,
// or with --to also GROUP STREAM TOPIC.
func (e *env) seekArguments(ctx context.Context, c *client.Client, f *seekFlags, args []string) ([]string, error) {
	if len(args) == 1 {
		return e.onlyGroupNamed(ctx, c, args[0])
	}
	if f.to == "" || args[0] == args[1] && args[1] == args[2] {
		return args, nil
	}
	switch _, err := c.ConsumerGroup(ctx, galgo.NamedID(args[1]), galgo.NamedID(args[2]), galgo.NamedID(args[0])); {
	case isStalled(err):
		return nil, err
	case err != nil:
		return args, nil
	}
	switch _, err := resolvePath(ctx, c, args); {
	case isMissing(err):
		return []string{args[1], args[2], args[0]}, nil
	case err != nil:
		return nil, err
	}
	return nil, usagef("%s names one group as STREAM TOPIC GROUP and another as GROUP STREAM TOPIC: write name:STREAM TOPIC GROUP", escape.Text(strings.Join(args, " ")))
}

// onlyGroupNamed finds the one group of this name among those of all topics.
func (e *env) onlyGroupNamed(ctx context.Context, c *client.Client, name string) (args []string, err error) {
	var topics []string
	err = eachGroup(ctx, c, [3]*galgo.Identifier{}, func(g groupRef) error {
		if g.group.Name == name {
			args = []string{namePrefix + g.stream.Name, namePrefix + g.topic.Name, namePrefix + name}
			topics = append(topics, escape.Text(fmt.Sprintf("topic %s of stream %s", g.topic.Name, g.stream.Name)))
		}
		return nil
	})
	switch {
	case err != nil:
		return nil, fmt.Errorf("look for group %s in all topics, as STREAM and TOPIC are not given: %w", escape.Text(name), err)
	case len(topics) == 0:
		return nil, missing(galgo.CodeConsumerGroupIDNotFound, "consumer group", galgo.NamedID(name))
	case len(topics) > 1:
		return nil, usagef("there is a group %s in %s: give STREAM TOPIC GROUP", escape.Text(name), strings.Join(topics, " and in "))
	}
	e.say("Group %s of %s:", escape.Text(name), topics[0])
	return args, nil
}
