package cli

import (
	"context"

	"galgo/client"
	"galgo/internal/api/topicname"
)

// lagSubject returns the whole group that the arguments of group lag name, or else those as [STREAM [TOPIC [GROUP]]].
func lagSubject(ctx context.Context, c *client.Client, args []string) (_ *client.WholeGroup, path []string, err error) {
	switch len(args) {
	case 1:
		return lagOfOneName(ctx, c, args[0])
	case 2:
		path, err = lagOfTwoNames(ctx, c, args)
		return nil, path, err
	}
	return nil, args, nil
}

// lagOfOneName prefers a group to a topic, because a group is often named after the topic that it reads.
func lagOfOneName(ctx context.Context, c *client.Client, name string) (_ *client.WholeGroup, path []string, _ error) {
	streams, topics, err := streamsAndTopicsNamed(ctx, c, name)
	if err != nil && !isMissing(err) && !isDenied(err) {
		return nil, nil, err
	}
	group, noGroup := c.Admin().Group(ctx, name)
	if noGroup != nil && !isMissing(noGroup) && !isDenied(noGroup) {
		return nil, nil, noGroup
	}
	all := append(topics, streams...)
	switch {
	case noGroup == nil && len(streams) == 0:
		return &group, nil, nil
	case noGroup == nil:
		return nil, nil, ambiguous([]string{name}, append([]meaning{{what: "the group " + name, spelling: shellWords("--group", name)}}, all...)...)
	case len(all) > 1:
		return nil, nil, ambiguous([]string{name}, all...)
	case isMissing(err) && isMissing(noGroup):
		return nil, nil, withHint(err, "No group has that name either: galgo group list shows the groups.")
	case err != nil:
		return nil, nil, err
	}
	return nil, all[0].arguments(), nil
}

// lagOfTwoNames tells STREAM TOPIC from the full name of a topic with a group.
func lagOfTwoNames(ctx context.Context, c *client.Client, args []string) (path []string, _ error) {
	stream, topic, ok := topicname.Split(args[0])
	if !ok {
		return args, nil
	}
	withGroup := []string{nameArgument(stream), nameArgument(topic), args[1]}
	_, noTopic := resolvePath(ctx, c, args)
	_, noGroup := resolvePath(ctx, c, withGroup)
	switch {
	case noTopic == nil && noGroup == nil:
		whole := topicname.Join(args[0], args[1])
		return nil, ambiguous(args,
			meaning{what: "the topic " + whole, spelling: shellWords(whole)},
			meaning{what: "the group " + args[1] + " in the topic " + args[0], spelling: shellWords(withGroup...)})
	case !isMissing(noTopic) && !isDenied(noTopic):
		return args, nil
	case noGroup == nil || stream != topicname.DefaultStream:
		return withGroup, nil
	}
	return args, nil
}
