package client

import (
	"context"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/schema"
)

// CreateTopic is [Admin.CreateTopicIn] for a spec whose Name is a full name, such as "shop.orders"; see
// [Client.FindTopic]. It creates the stream if that is missing, and the stream stays if the topic is then refused.
func (a Admin) CreateTopic(ctx context.Context, spec TopicSpec) (TopicDetails, error) {
	stream, topic, ok := topicname.Split(spec.Name)
	if !ok {
		return TopicDetails{}, &Error{Call: "create topic", Err: galgo.Errorf(galgo.CodeInvalidTopicName, "the name is %.300q, want STREAM.TOPIC", spec.Name)}
	}
	spec.Name = topic
	created, err := a.CreateTopicIn(ctx, galgo.NamedID(stream), spec)
	if !refused(err, galgo.CodeStreamIDNotFound) {
		return created, err
	}
	if _, err := a.c.CreateStream(ctx, stream); err != nil && !refused(err, galgo.CodeStreamNameAlreadyExists) {
		return TopicDetails{}, err
	}
	return a.CreateTopicIn(ctx, galgo.NamedID(stream), spec)
}

// CreateTopicIn is [Client.CreateTopic] with the default of all of galgo's tools: unless the options choose a
// [galgo.KeyHash], the topic gets Kafka's. Apache Iggy has no such option, so there the topic gets none.
func (a Admin) CreateTopicIn(ctx context.Context, stream galgo.Identifier, spec TopicSpec) (TopicDetails, error) {
	shared := spec
	shared.Options = schema.WithSharedKeyHash(spec.Options)
	created, err := a.c.CreateTopic(ctx, stream, shared)
	if len(shared.Options) > len(spec.Options) && refused(err, galgo.CodeUnsupportedOptionKey) {
		return a.c.CreateTopic(ctx, stream, spec)
	}
	return created, err
}
