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
		var found []client.TopicRef
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			switch ref, err := c.FindTopic(limited, name); {
			case err == nil:
				found = append(found, ref)
			case !ifExists || !isMissing(err):
				return fmt.Errorf("nothing is deleted: %w", err)
			default:
				if _, err := c.Stream(limited, galgo.NamedID(name)); err == nil {
					return usagef("%s is a stream: write each topic as STREAM.TOPIC", name)
				}
				e.say("There is no topic %s.", name)
			}
		}
		loss := func(ctx context.Context) (string, error) {
			text := human.Count(uint64(len(found)), "topic") + ":"
			for _, t := range found {
				d, err := completeTopic(ctx, c, galgo.NamedID(t.Stream), galgo.NamedID(t.Topic))
				if err != nil {
					return "", err
				}
				text += fmt.Sprintf("\n  %s: %s, %s", t.Name, human.Count(d.MessagesCount, "message"), human.Size(d.Size))
			}
			for _, t := range found {
				queueLosses{e, c}.inTopic(ctx, galgo.NamedID(t.Stream), galgo.NamedID(t.Topic), partitionsFrom(0))
			}
			return text, nil
		}
		return e.confirmThen(ctx, limited, yes || len(found) == 0, loss, func(ctx context.Context) error {
			for i, t := range found {
				if err := c.DeleteTopic(ctx, galgo.NamedID(t.Stream), galgo.NamedID(t.Topic)); err != nil && !isMissing(err) {
					return fmt.Errorf("%d of %d topics are deleted: %w", i, len(found), err)
				}
				e.say("Topic %s is deleted.", t.Name)
			}
			return nil
		})
	})
}
