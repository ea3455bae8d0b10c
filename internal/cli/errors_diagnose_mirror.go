package cli

import (
	"context"
	"fmt"
	"slices"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
)

// withMirrorHint names the mirror behind a refusal, which the protocol has no place for.
func withMirrorHint(ctx context.Context, e *env, c *client.Client, err error) error {
	if code, _ := galgo.CodeOf(err); code != galgo.CodeTopicMirrored {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, diagnoseTimeout)
	defer cancel()
	for _, t := range e.topics {
		if d, failed := c.Topic(ctx, t.stream, t.topic); failed == nil && d.Mirror != "" {
			return withHint(err, fmt.Sprintf("The mirror %s copies the topic. Use its source, or run galgo mirror promote %[1]s.", d.Mirror))
		}
	}
	return err
}

// noteMirrored says which of the topics are read-only.
func noteMirrored(e *env, topics ...namedTopic) {
	topics = slices.DeleteFunc(slices.Clone(topics), func(t namedTopic) bool { return t.Mirror == "" })
	switch {
	case len(topics) == 1:
		e.say("The mirror %s copies the topic %s, which is read-only until galgo mirror promote %[1]s.", topics[0].Mirror, topics[0].fullName)
	case len(topics) > 1:
		e.say("%s, such as %s, are mirrored and read-only; see galgo mirror list.", human.Count(uint64(len(topics)), "topic"), topics[0].fullName)
	}
}
