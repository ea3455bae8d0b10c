package cli

import (
	"context"
	"fmt"
	"strings"

	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
)

func groupDeleteCommand() *command {
	allTopics := false
	return withFlags(destructive(&command{
		use: "delete [STREAM TOPIC] GROUP", short: "Delete a consumer group and its offsets", args: between(1, 3),
		long: "Delete a consumer group and its offsets. It must have no members.",
	}, func(ctx context.Context, e *env, yes bool, args []string) (err error) {
		switch {
		case len(args) == 1 && e.namedByFlag:
			return usagef("GROUP is missing beside --topic")
		case len(args) == 1:
			return deleteWholeGroup(ctx, e, yes, allTopics, args[0])
		case allTopics:
			return usagef("--all-topics needs GROUP alone")
		}
		if args, err = splitGroupArguments(ctx, e, args); err != nil {
			return err
		}
		return groupDelete(ctx, e, yes, args)
	}), func(fs *flagSet) {
		fs.BoolVar(&allTopics, "all-topics", false, "with GROUP alone: in every topic that has a group of this name")
	})
}

func deleteWholeGroup(ctx context.Context, e *env, yes, allTopics bool, name string) error {
	return e.with(ctx, func(limited context.Context, c *client.Client) error {
		parts, coordinated, err := partsNamed(limited, c, name)
		switch {
		case err != nil:
			return err
		case len(parts) == 0:
			return fmt.Errorf("group %s has no offsets in any topic; Kafka's tools delete such a group", escape.Text(name))
		case len(parts) > 1 && !allTopics && !coordinated:
			return errSeveralGroups(name, parts)
		}
		loss := func(context.Context) (string, error) {
			return fmt.Sprintf("consumer group %s and its offsets in %s", escape.Text(name), strings.Join(topicNames(parts), ", ")), nil
		}
		return e.confirmThen(ctx, limited, yes, loss, func(ctx context.Context) error {
			err := refuseRunningGroup(ctx, c, escape.Text(name), parts...)
			if err != nil {
				return err
			}
			topics := make([]client.WholeGroupTopic, len(parts))
			for i, p := range parts {
				topics[i] = client.WholeGroupTopic{Stream: p.stream.Name, Topic: p.topic.Name}
			}
			err = c.Admin().DeleteGroup(ctx, name, topics)
			if err != nil && len(parts) > 1 {
				return fmt.Errorf("%w\nthe group may be gone from some topics; galgo group get %s shows the others", err, shellWords(name))
			} else if err != nil {
				return err
			}
			for _, p := range parts {
				e.say("Consumer group %s of %s is deleted.", escape.Text(name), escape.Text(p.topicName))
			}
			return nil
		})
	})
}

// refuseRunningGroup is needed because the commands speak Iggy's protocol, in which a server must delete a group with its members.
func refuseRunningGroup(ctx context.Context, c *client.Client, name string, parts ...groupPart) error {
	members, err := mostMembers(ctx, c, parts)
	switch {
	case isDenied(err) || isMissing(err): // The deletion is sent all the same, so that the audit log records it.
		return nil
	case members > 0:
		return fmt.Errorf("nothing is deleted: group %s has %s; stop them first", name, human.Count(uint64(members), "member"))
	}
	return err
}
