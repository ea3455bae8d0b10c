package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
)

// The protocol refuses a topic that is being restored with the code of a busy node, and the client then retries, or
// leaves for another node. So after such a failure the command asks whether one of its topics is being restored.

const hintRestoring = "Sends and reads wait until the restore has ended; galgo restore status shows its progress."

// topicIDs identifies a topic that a command works on.
type topicIDs struct{ stream, topic galgo.Identifier }

// useTopic is findTopic for a command that goes on to send or read.
func useTopic(ctx context.Context, e *env, c *client.Client, name string) (client.TopicRef, error) {
	refs, err := useTopics(ctx, e, c, []string{name})
	return refs[0], err
}

func useTopics(ctx context.Context, e *env, c *client.Client, names []string) ([]client.TopicRef, error) {
	refs, err := askEach(ctx, names, func(ctx context.Context, name string) (client.TopicRef, error) { return findTopic(ctx, c, name) })
	if err != nil {
		return refs, err
	}
	for _, ref := range refs {
		e.topics = append(e.topics, topicIDs{galgo.NamedID(ref.Stream), galgo.NamedID(ref.Topic)})
	}
	return refs, nil
}

// restoreBehind returns the error to report instead of err if a restore is its cause, and otherwise nil.
func restoreBehind(ctx context.Context, e *env, c *client.Client, err error) error {
	if !isStalled(err) && !errors.Is(err, client.ErrDisconnected) || isDial(err) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, diagnoseTimeout)
	defer cancel()
	for _, t := range e.topics {
		d, err := c.Topic(ctx, t.stream, t.topic)
		if err != nil || !d.Restoring {
			continue
		}
		if name, err := fullNameOf(ctx, c, t.stream, d.Topic); err == nil {
			return withHint(fmt.Errorf("the topic %s is being restored from a backup", name), hintRestoring)
		}
	}
	return nil
}

// noteRestoring says which of the topics are being restored, because a table would show them as ordinary ones.
func noteRestoring(e *env, topics ...namedTopic) {
	topics = slices.DeleteFunc(slices.Clone(topics), func(t namedTopic) bool { return !t.Restoring })
	switch {
	case len(topics) == 1:
		e.say("The topic %s is being restored from a backup, and lacks messages. %s", topics[0].fullName, hintRestoring)
	case len(topics) > 1:
		e.say("%s, such as %s, are being restored from a backup, and lack messages. %s", human.Count(uint64(len(topics)), "topic"), topics[0].fullName, hintRestoring)
	}
}

// sayRestart warns of the consumers that a server cannot correct, unless the topics have new names, which none has read.
func sayRestart(e *env, r *client.Restore) {
	if orElse(r.AsStream, r.Stream) == r.Stream && orElse(r.AsTopic, r.Topic) == r.Topic {
		e.say("Restart the consumers that have run since before the restore. If any has read from the restore of an older backup in another cluster, " +
			"also reset the positions that it keeps outside galgo, or it may skip new messages.")
		e.say("If a topic was purged after the backup, or a partition removed and added, its Kafka offsets go back. Seek the Kafka consumers that " +
			"keep their own positions, or they get OFFSET_OUT_OF_RANGE, and by default skip to the end.")
	}
}
