package cli

import (
	"context"
	"errors"
	"slices"

	"galgo"
	"galgo/client"
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/schema"
)

// topicChange is a change of a topic that may delete messages.
type topicChange struct {
	e     *env
	c     *client.Client
	topic client.TopicRef
	client.TopicChange
	inSteps bool // The cluster is not upgraded yet, and has no op for the whole change.
}

func (t *topicChange) ids() (stream, topic galgo.Identifier) {
	return galgo.NumericID(t.topic.StreamID), galgo.NumericID(t.topic.TopicID)
}

func (t *topicChange) added() uint32 {
	return max(t.Partitions, t.topic.Partitions) - t.topic.Partitions
}

// check has the server check the change, and say what it would delete.
func (t *topicChange) check(ctx context.Context) (client.TopicChangeEffect, error) {
	return t.c.Admin().PreviewTopicChange(ctx, t.topic.Name, t.TopicChange)
}

// explain adds what an option accepts, and the reason of a refusal that has come as a code alone.
func (t *topicChange) explain(err error) error {
	refusal, refused := errors.AsType[*client.Error](err)
	cause, coded := errors.AsType[*galgo.Error](err)
	if !refused || !coded {
		return err
	}
	switch invalid := checkOptions(t.Options, schema.CheckTopicUpdate); {
	case errors.Is(invalid, cause):
		err = &client.Error{Call: refusal.Call, Err: galgo.Errorf(cause.Code, "")} // The explanation would repeat the server's.
	case cause.Code == galgo.CodeInvalidOptionValue && !t.inSteps:
		return err
	}
	return explainOptions(err, t.Options, schema.CheckTopicUpdate)
}

// lossOf returns what follows "deletes", or "" if no stored message goes.
func (t *topicChange) lossOf(effect client.TopicChangeEffect) string {
	loss := adminapi.TopicChangeEffect(effect)
	if !loss.Deletes() {
		return ""
	}
	return loss.Describe(" of " + t.topic.Name)
}

func (t *topicChange) preview(ctx context.Context) error {
	effect, err := t.check(ctx)
	if code, _ := galgo.CodeOf(err); code == galgo.CodeInvalidCommand {
		return errors.New("the server cannot say what a change would delete, so nothing is changed; upgrade it first")
	}
	if err != nil {
		return t.explain(err)
	}
	t.e.say("The change would delete %s. Nothing is changed.", orElse(t.lossOf(effect), "no stored message"))
	return printIfJSON(t.e, effect)
}

// confirmAndMake calls done after the change. The contexts are those of confirmThen.
func (t *topicChange) confirmAndMake(ctx, limited context.Context, yes bool, done func(context.Context)) error {
	effect, err := t.check(limited)
	code, _ := galgo.CodeOf(err)
	t.inSteps = code == galgo.CodeInvalidCommand || code == galgo.CodeFeatureUnavailable && (t.Name != "" || len(t.Configs) == 0)
	if err != nil && !t.inSteps {
		return t.explain(err)
	}
	if t.inSteps && t.Name != "" { // Only the new name may have been in the way of a forecast.
		unnamed := *t
		unnamed.Name = ""
		effect, _ = unnamed.check(limited)
	}
	return t.confirm(ctx, limited, yes, effect, func(ctx context.Context) error {
		if t.inSteps {
			err = t.makeInSteps(ctx)
		} else {
			err = t.c.Admin().ChangeTopic(ctx, t.topic.Name, t.TopicChange)
		}
		if err == nil {
			done(ctx)
		}
		return explainTier(ctx, t.c, t.explain(err))
	})
}

// confirm is confirmThen, but asks only if stored messages would go. A script is told of them too.
func (t *topicChange) confirm(ctx, limited context.Context, yes bool, effect client.TopicChangeEffect, change func(context.Context) error) error {
	loss := t.lossOf(effect)
	if loss != "" && !t.e.asks(yes) {
		t.e.say("This deletes %s.", loss)
	}
	return t.e.confirmThen(ctx, limited, yes || loss == "", func(context.Context) (string, error) { return loss, nil }, change)
}

func (t *topicChange) makeInSteps(ctx context.Context) (err error) {
	stream, topic := t.ids()
	if len(t.Configs) > 0 {
		err = t.c.Admin().AlterConfigs(ctx, t.topic.Name, t.Configs)
	}
	if err == nil && (len(t.Options) > 0 || t.Name != "") {
		err = t.c.UpdateTopic(ctx, stream, topic, orElse(t.Name, t.topic.Topic), t.Options...)
	}
	if err == nil && t.added() > 0 {
		err = t.c.CreatePartitions(ctx, stream, topic, t.added())
	}
	return err
}

// setsLimit reports whether the change sets a limit of retention, under Kafka's name or Iggy's.
func (t *topicChange) setsLimit() bool {
	return t.Configs[schema.ConfigRetentionMs] != nil || t.Configs[schema.ConfigRetentionBytes] != nil ||
		slices.ContainsFunc(t.Options, func(o galgo.Header) bool {
			return o.Key.String() == galgo.OptionMessageExpiry || o.Key.String() == galgo.OptionMaxTopicSize
		})
}

// warn says where a change that was made has less effect than it seems, or more.
func (t *topicChange) warn(ctx context.Context) {
	stream, topic := t.ids()
	limited, cancel := context.WithTimeout(ctx, diagnoseTimeout)
	defer cancel()
	stored, _ := t.c.TopicRetention(limited, stream, topic) // The change has succeeded in any case.
	warnOfConfigsWithoutEffect(t.e, stored, t.Configs)
	if t.setsLimit() {
		warnOfHolders(ctx, t.e, t.c, stream, topic, stored)
	}
	if t.Name == "" {
		all, _ := queuesOfTopic(ctx, t.c, stream, topic)
		for _, q := range all {
			warnOfCompaction(t.e, &q)
		}
	}
}
