package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
)

func topicDeleteCommand() *command {
	ifExists := false
	c := destructive(&command{
		use: "delete TOPIC...", short: "Delete topics and everything in them", args: atLeast(1),
		long: `Delete topics and everything in them. If one is missing, none is deleted.
Two arguments of which the first has no dot are STREAM TOPIC. For two topics
with such names, write --topic before each.`,
	}, func(ctx context.Context, e *env, yes bool, args []string) error {
		if ifExists && strings.ContainsAny(strings.Join(args, ""), "*,") {
			return usagef("--if-exists takes no patterns or lists: give each topic as an argument")
		}
		err := topicDelete(ctx, e, yes, ifExists, args)
		if ifExists && isMissing(err) {
			e.say("There is no such topic, and nothing is deleted.")
			return nil
		}
		return err
	})
	return withFlags(c, func(fs *flagSet) { fs.BoolVar(&ifExists, "if-exists", false, "pass over a topic that is missing") })
}

func topicDelete(ctx context.Context, e *env, yes, ifExists bool, args []string) (err error) {
	isOne := len(args) == 1 || len(args) == 2 && !e.namedByFlag
	if isOne && len(args) == 2 {
		isOne, err = e.namesOneTopic(ctx, args)
		if err != nil {
			return err
		}
	}
	if !isOne {
		return deleteTopics(ctx, e, yes, ifExists, args)
	}
	if args, err = e.splitTopicArgument(ctx, &command{use: "delete " + streamAndTopic, args: exactly(2)}, args); err != nil {
		return err
	}
	err = e.confirmOnTopic(ctx, yes, args, "", "Topic %s is deleted.", (*client.Client).DeleteTopic)
	if code, _ := galgo.CodeOf(err); code == galgo.CodeStreamIDNotFound && e.fullName == "" {
		const hint = "To delete two topics, write --topic before each."
		if ifExists { // Success would hide that two topics were meant.
			return usagef("%v. %s", err, hint)
		}
		return withHint(err, hint)
	}
	return err
}

// namesOneTopic reports whether two arguments are STREAM TOPIC, and not two topics.
func (e *env) namesOneTopic(ctx context.Context, args []string) (is bool, err error) {
	is = true
	if strings.Contains(args[0], ".") {
		is, err = e.namesStream(ctx, args, false)
	}
	stream, topic, malformed := parseStreamTopic(args)
	if err != nil || !is || malformed != nil {
		return is, err
	}
	err = e.with(ctx, func(ctx context.Context, c *client.Client) error {
		one, noOne := c.FindTopicIn(ctx, stream, topic)
		first, noFirst := c.FindTopic(ctx, args[0])
		second, noSecond := c.FindTopic(ctx, args[1])
		if noOne != nil || noFirst != nil || noSecond != nil || first.StreamID == second.StreamID && first.TopicID == second.TopicID {
			return nil
		}
		return ambiguous(args,
			meaning{what: "the topic " + one.Name, spelling: shellWords(one.Name)},
			meaning{what: "two topics", spelling: shellWords("--topic", args[0], "--topic", args[1])})
	})
	return true, err
}

func deleteTopics(ctx context.Context, e *env, yes, ifExists bool, names []string) error {
	return e.with(ctx, func(limited context.Context, c *client.Client) error {
		found, err := topicsToDelete(limited, e, c, ifExists, slices.Compact(slices.Sorted(slices.Values(names))))
		if err != nil {
			return err
		}
		loss := func(ctx context.Context) (string, error) {
			lines, err := askEach(ctx, found, func(ctx context.Context, t client.TopicRef) (string, error) {
				d, err := completeTopic(ctx, c, galgo.NamedID(t.Stream), galgo.NamedID(t.Topic))
				return fmt.Sprintf("\n  %s: %s, %s", t.Name, human.Count(d.MessagesCount, "message"), human.Size(d.Size)), err
			})
			if err != nil {
				return "", err
			}
			below := map[string]deletedBelow{}
			for _, t := range found {
				below[t.Name] = partitionsFrom(0)
			}
			queueLosses{e, c}.inTopics(ctx, below)
			return human.Count(uint64(len(found)), "topic") + ":" + strings.Join(lines, ""), nil
		}
		return e.confirmThen(ctx, limited, yes || len(found) == 0, loss, func(ctx context.Context) error {
			return deleteAll(ctx, e, c, found)
		})
	})
}

// deleteAll tries a protected topic first, so that its refusal leaves all topics as they are.
func deleteAll(ctx context.Context, e *env, c *client.Client, topics []client.TopicRef) error {
	deleteOne := func(ctx context.Context, t client.TopicRef) error {
		err := c.DeleteTopic(ctx, galgo.NamedID(t.Stream), galgo.NamedID(t.Topic))
		if isMissing(err) {
			return nil
		}
		return err
	}
	isProtected, _ := askEach(ctx, topics, func(ctx context.Context, t client.TopicRef) (bool, error) {
		d, _ := c.Topic(ctx, galgo.NamedID(t.Stream), galgo.NamedID(t.Topic)) // After an error the server's guard still holds.
		return slices.ContainsFunc(d.Options, func(o galgo.Header) bool {
			return o.Key.String() == galgo.OptionProtected && o.Value.String() == "true"
		}), nil
	})
	first := slices.Index(isProtected, true)
	if first >= 0 {
		err := deleteOne(ctx, topics[first])
		if err != nil {
			return fmt.Errorf("0 of %d topics are deleted: %w", len(topics), err)
		}
	}
	deleted, err := changeEach(ctx, topics, deleteOne)
	for _, t := range deleted.done {
		e.say("Topic %s is deleted.", t.Name)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", deleted.count(len(topics), "topics are deleted"), err)
	}
	return nil
}

// topicsToDelete fails for a missing topic, unless ifExists is set.
func topicsToDelete(ctx context.Context, e *env, c *client.Client, ifExists bool, names []string) ([]client.TopicRef, error) {
	found, err := askEach(ctx, names, func(ctx context.Context, name string) (client.TopicRef, error) {
		ref, err := c.FindTopic(ctx, name)
		switch {
		case err == nil:
			return ref, nil
		case !ifExists || !isMissing(err):
			return ref, fmt.Errorf("nothing is deleted: %w", err)
		}
		_, err = c.Stream(ctx, galgo.NamedID(name))
		if err == nil {
			return ref, usagef("%s is a stream: write each topic as STREAM.TOPIC", name)
		}
		return client.TopicRef{}, nil
	})
	if err != nil {
		return nil, err
	}
	for i, ref := range found {
		if ref.Name == "" {
			e.say("There is no topic %s.", names[i])
		}
	}
	return slices.DeleteFunc(found, func(ref client.TopicRef) bool { return ref.Name == "" }), nil
}
