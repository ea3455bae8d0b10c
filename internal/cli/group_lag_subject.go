package cli

import (
	"context"

	"galgo"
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

// groupsAt returns the groups that [STREAM [TOPIC [GROUP]]] select.
func groupsAt(ctx context.Context, c *client.Client, path []string) ([]client.WholeGroup, error) {
	ids, err := resolvePath(ctx, c, path)
	if err != nil {
		return nil, err
	}
	filter, err := filterAt(ctx, c, ids)
	if err != nil {
		return nil, err
	}
	groups, err := c.Admin().GroupsWithPartitions(ctx, filter)
	if err != nil || len(groups) > 0 {
		return groups, err
	}
	// The list leaves out what the user may not see. A monitor without permissions must not take that for no lag.
	switch len(path) {
	case 0:
		_, err = c.Streams(ctx)
	case 1:
		_, err = c.Topics(ctx, *ids[0])
	default:
		_, err = c.ConsumerGroups(ctx, *ids[0], *ids[1])
	}
	return nil, err
}

// filterAt finds the names of a stream, a topic and a group, which may be given by ids.
func filterAt(ctx context.Context, c *client.Client, ids [3]*galgo.Identifier) (f client.GroupFilter, err error) {
	switch {
	case ids[0] == nil:
		return f, nil
	case ids[1] == nil:
		s, err := c.Stream(ctx, *ids[0])
		return client.GroupFilter{Stream: s.Name}, err
	}
	f.Stream, f.Topic = ids[0].Name, ids[1].Name
	if f.Stream == "" || f.Topic == "" {
		var ref client.TopicRef
		ref, err = c.FindTopicIn(ctx, *ids[0], *ids[1])
		f.Stream, f.Topic = ref.Stream, ref.Topic
	}
	if err != nil || ids[2] == nil {
		return f, err
	}
	g, err := c.ConsumerGroup(ctx, *ids[0], *ids[1], *ids[2])
	f.Name = g.Name
	return f, err
}
