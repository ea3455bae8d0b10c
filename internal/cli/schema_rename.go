package cli

import (
	"context"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/subjects"
)

// Subjects do not follow a rename, because serializers and other schemas know them by name. These functions look up the
// old name, and return the warning for afterwards. A failed lookup costs only that warning.

func subjectsLeftByTopic(ctx context.Context, e *env, c *client.Client, stream, topic galgo.Identifier, newName string) (warn func()) {
	if newName == "" {
		return func() {}
	}
	old, err := c.FindTopicIn(ctx, stream, topic)
	if _, name, _ := topicname.Split(old.Name); err != nil || name == newName {
		return func() {}
	}
	return func() { warnOfSubjects(ctx, e, c, old.Name, func(topic string) bool { return topic == old.Name }) }
}

func subjectsLeftByStream(ctx context.Context, e *env, c *client.Client, stream galgo.Identifier, newName string) (warn func()) {
	old, err := c.Stream(ctx, stream)
	if err != nil || old.Name == newName {
		return func() {}
	}
	return func() {
		warnOfSubjects(ctx, e, c, "", func(topic string) bool {
			of, _, _ := topicname.Split(topic)
			return of == old.Name
		})
	}
}

func warnOfSubjects(ctx context.Context, e *env, c *client.Client, contains string, isRenamed func(topic string) bool) {
	all, _ := c.Admin().Schemas().Subjects(ctx, contains, false)
	var left []string
	for _, s := range all {
		if topic, ok := subjects.ParseName(s.Subject).Topic(); ok && isRenamed(topic) {
			left = append(left, s.Subject)
		}
	}
	if len(left) > 0 {
		e.say("Warning: these subjects keep the old name: %.500s. Until you register their versions under the new one, galgo neither encodes nor decodes "+
			"the messages, and a topic that demands a schema refuses them. See galgo schema show and galgo schema register.", strings.Join(left, ", "))
	}
}
