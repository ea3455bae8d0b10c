package cli

import (
	"context"
	"slices"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
)

// noteHidden names the topics whose number of messages includes some that readers do not get.
func noteHidden(ctx context.Context, e *env, c *client.Client, topics []namedTopic) {
	topics = slices.DeleteFunc(slices.Clone(topics), func(t namedTopic) bool { return !t.MayHideMessages || t.isIncomplete() })
	for i, r := range retentionOfEach(ctx, c, topics) {
		if r.Hidden != nil {
			e.say("%s counts %s that readers do not get, because of aborted or open transactions.", topics[i].fullName, human.Count(r.Hidden.Aborted+r.Hidden.Pending, "message"))
		}
	}
}

// retentionOfEach gives the zero value for a topic whose request fails, because a list is right without these details.
func retentionOfEach(ctx context.Context, c *client.Client, topics []namedTopic) []client.TopicRetention {
	all, _ := askEach(ctx, topics, func(ctx context.Context, t namedTopic) (client.TopicRetention, error) {
		r, _ := c.TopicRetention(ctx, t.stream, galgo.NumericID(t.ID))
		return r, nil
	})
	return all
}
