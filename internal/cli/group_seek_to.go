package cli

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/api/when"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
)

// secondsOf2001 is the smallest number that is ambiguous between an offset and a Unix time.
const secondsOf2001 = 1_000_000_000

// parseSeekTo translates the value of --to into the equivalent flag.
func parseSeekTo(s string) (f seekFlags, err error) {
	s = human.WithoutCommas(strings.TrimSpace(s))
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
			return f, usagef(`--to %q: want start, end, an offset such as 17, a distance from the next offset such as -100 or +100, or a time such as yesterday, "1h ago" or "2026-01-31 12:00"`, s)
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

// seekParts returns the consumer groups that the arguments name.
func (e *env) seekParts(ctx context.Context, c *client.Client, f *seekFlags, args []string) ([]groupPart, error) {
	if len(args) == 1 {
		return e.partsInTopics(ctx, c, args[0], f)
	}
	args, err := seekArguments(ctx, c, f, args)
	if err != nil {
		return nil, err
	}
	ids, err := resolvePath(ctx, c, args)
	if err != nil {
		return nil, err
	}
	return []groupPart{{stream: *ids[0], topic: *ids[1], group: *ids[2]}}, nil
}

// seekArguments returns STREAM TOPIC GROUP for arguments that with --to may also be GROUP STREAM TOPIC.
func seekArguments(ctx context.Context, c *client.Client, f *seekFlags, args []string) ([]string, error) {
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

// partsInTopics returns the groups with a name in the topics that the flags choose.
func (e *env) partsInTopics(ctx context.Context, c *client.Client, name string, f *seekFlags) ([]groupPart, error) {
	parts, coordinated, err := partsNamed(ctx, c, name)
	if err != nil {
		return nil, err
	}
	topics := f.topics
	if len(topics) == 0 {
		parts = e.withoutUnusedCopies(parts)
	}
	// A script must not begin to move the offsets of another application on the day when that chooses the same name.
	if len(parts) > 1 && len(topics) == 0 && !f.allTopics && !coordinated {
		return nil, errSeveralGroups(name, parts)
	}
	for _, topic := range topics {
		if !slices.ContainsFunc(parts, func(p groupPart) bool { return p.topicName == topic }) {
			return nil, missing(galgo.CodeConsumerGroupIDNotFound, "consumer group", galgo.NamedID(name), "topic", galgo.NamedID(topic))
		}
	}
	parts = slices.DeleteFunc(parts, func(p groupPart) bool { return len(topics) > 0 && !slices.Contains(topics, p.topicName) })
	if len(parts) == 1 {
		p := parts[0]
		e.say("Group %s of topic %s:", escape.Text(name), p.topicName)
	}
	return parts, nil
}

func errSeveralGroups(name string, parts []groupPart) error {
	return usagef("there is a group %s in %s: give STREAM TOPIC GROUP, --topic or --all-topics", escape.Text(name), strings.Join(topicNames(parts), " and in "))
}

func topicNames(parts []groupPart) (names []string) {
	for _, p := range parts {
		names = append(names, escape.Text(p.topicName))
	}
	return names
}

// withoutUnusedCopies leaves out the restored copies in which a group is unused, unless it has no other topic. A seek
// there would wait for the restore, and would make the lag in the copy count.
func (e *env) withoutUnusedCopies(all []groupPart) (used []groupPart) {
	if !slices.ContainsFunc(all, func(p groupPart) bool { return !p.unusedCopy }) {
		return all
	}
	for _, p := range all {
		if p.unusedCopy {
			e.say("%s is left out, because it is a restored copy in which the group has not been used. --topic selects it.", escape.Text(p.topicName))
		} else {
			used = append(used, p)
		}
	}
	return used
}

// partsNamed returns the groups with a name, and whether they are one group of Kafka's protocol.
func partsNamed(ctx context.Context, c *client.Client, name string) (parts []groupPart, coordinated bool, _ error) {
	g, err := c.Admin().Group(ctx, name)
	for _, t := range g.Topics {
		parts = append(parts, groupPart{galgo.NamedID(t.Stream), galgo.NamedID(t.Topic), galgo.NamedID(name), t.Name, t.UnusedCopy})
	}
	return parts, g.Protocol == "kafka", err
}
