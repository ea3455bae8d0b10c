package cli

import (
	"context"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
)

// hiddenNotesTime limits what the notes add to a list, because each topic takes a request of its own.
const hiddenNotesTime = time.Second

// noteHidden names the topics whose number of messages includes some that readers do not get.
func noteHidden(ctx context.Context, e *env, c *client.Client, topics []namedTopic) {
	end := time.Now().Add(hiddenNotesTime)
	for _, t := range topics {
		if t.MessagesCount == 0 || t.isIncomplete() {
			continue
		}
		if time.Now().After(end) {
			e.say("The numbers include any messages of aborted and open transactions; galgo topic get tells them apart.")
			return
		}
		// After an error the list is right without the note.
		if r, err := c.TopicRetention(ctx, t.stream, galgo.NumericID(t.ID)); err == nil && r.Hidden != nil {
			e.say("%s counts %s that readers do not get, because of aborted or open transactions.", t.fullName, human.Count(r.Hidden.Aborted+r.Hidden.Pending, "message"))
		}
	}
}
