package cli

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
)

// withTopicPatterns lets a command whose arguments are topics take patterns for them.
func withTopicPatterns(c *command) *command {
	run, isRegex := c.run, false
	c.run = func(ctx context.Context, e *env, args []string) error {
		if !isRegex && !strings.Contains(strings.Join(args, ""), "*") {
			return run(ctx, e, args)
		}
		var topics []string
		err := e.with(ctx, func(ctx context.Context, c *client.Client) error {
			for _, pattern := range args {
				found, err := matchTopics(ctx, c, pattern, isRegex)
				if err != nil {
					return err
				}
				topics = append(topics, found...)
			}
			return nil
		})
		if err != nil {
			return err
		}
		topics = slices.Compact(slices.Sorted(slices.Values(topics)))
		e.say("Reading %s; none that is created later is added.", human.Count(uint64(len(topics)), "topic"))
		return run(ctx, e, topics)
	}
	return withFlags(c, func(fs *flagSet) {
		fs.BoolVarP(&isRegex, "regex", "r", false, "each TOPIC is a regular expression; otherwise * stands for any text, as in 'shop.*'")
	})
}

func matchTopics(ctx context.Context, c *client.Client, pattern string, isRegex bool) (names []string, _ error) {
	expression := pattern
	if !isRegex {
		if _, err := findTopic(ctx, c, pattern); err == nil || !strings.Contains(pattern, "*") { // A name may have a star.
			return []string{pattern}, err
		}
		expression = "^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*") + "$"
	}
	matcher, err := regexp.Compile(expression)
	if err != nil {
		return nil, usagef("--regex: %v", err)
	}
	all, err := allTopics(ctx, c)
	if stream, _, _ := strings.Cut(pattern, "."); isDenied(err) && !isRegex && !strings.Contains(stream, "*") {
		all, err = topicsIn(ctx, c, galgo.NamedID(stream))
	}
	for _, t := range all {
		if matcher.MatchString(t.fullName) {
			names = append(names, t.fullName)
		}
	}
	if err == nil && names == nil {
		err = withHint(galgo.Errorf(galgo.CodeTopicIDNotFound, "no topic matches %s", pattern), "galgo topic list shows the topics.")
	}
	return names, err
}
