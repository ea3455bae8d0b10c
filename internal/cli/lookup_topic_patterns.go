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

// topicPatterns lets a command whose arguments are topics take patterns for them.
type topicPatterns struct {
	isRegex  bool
	matchers []*regexp.Regexp // of the arguments that are not the name of a topic
	all      []namedTopic     // nil until it is needed
}

func (p *topicPatterns) register(fs *flagSet) {
	fs.BoolVarP(&p.isRegex, "regex", "r", false, "each TOPIC is a regular expression; otherwise * stands for any text, as in 'shop.*'")
}

// expand replaces the patterns among the topics of a reader by the topics that match, and lets it follow later ones.
func (p *topicPatterns) expand(ctx context.Context, e *env, c *client.Client, cfg *client.ReaderConfig) error {
	var topics []string
	for _, arg := range cfg.Topics {
		found, err := p.topicsFor(ctx, c, arg)
		if err != nil {
			return err
		}
		topics = append(topics, found...)
	}
	if p.matchers == nil {
		return nil
	}
	cfg.Topics, cfg.Match = slices.Compact(slices.Sorted(slices.Values(topics))), p.match
	e.say("Reading %s.", human.Count(uint64(len(cfg.Topics)), "topic"))
	return nil
}

func (p *topicPatterns) match(name string) bool {
	return slices.ContainsFunc(p.matchers, func(m *regexp.Regexp) bool { return m.MatchString(name) })
}

func (p *topicPatterns) topicsFor(ctx context.Context, c *client.Client, arg string) (names []string, _ error) {
	expression := arg
	if !p.isRegex {
		if !strings.Contains(arg, "*") || exists(ctx, c, arg) { // A name may have a star.
			return []string{arg}, nil
		}
		expression = "^" + strings.ReplaceAll(regexp.QuoteMeta(arg), `\*`, ".*") + "$"
	}
	matcher, err := regexp.Compile(expression)
	if err != nil {
		return nil, usagef("--regex: %v", err)
	}
	p.matchers = append(p.matchers, matcher)
	candidates, err := p.candidates(ctx, c, arg)
	for _, t := range candidates {
		if matcher.MatchString(t.fullName) {
			names = append(names, t.fullName)
		}
	}
	if err == nil && names == nil {
		err = withHint(galgo.Errorf(galgo.CodeTopicIDNotFound, "no topic matches %s", arg), "galgo topic list shows the topics.")
	}
	return names, err
}

func exists(ctx context.Context, c *client.Client, topic string) bool {
	_, err := c.FindTopic(ctx, topic)
	return err == nil
}

// candidates returns all topics, or for a user who may not list them those of the stream that a pattern names.
func (p *topicPatterns) candidates(ctx context.Context, c *client.Client, pattern string) (_ []namedTopic, err error) {
	if p.all == nil {
		p.all, err = allTopics(ctx, c)
	}
	stream, _, _ := strings.Cut(pattern, ".")
	if isDenied(err) && !p.isRegex && !strings.Contains(stream, "*") {
		return topicsIn(ctx, c, galgo.NamedID(stream))
	}
	return p.all, err
}
