package client

import (
	"context"
	"slices"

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

// CreateTopicIn is [Client.CreateTopic] with the defaults of all of galgo's tools: unless the options say otherwise, the
// topic gets Kafka's [galgo.KeyHash], and its limits delete unread messages; see [galgo.OptionKeepUnread]. A server that
// lacks one of these options applies its own default.
func (a Admin) CreateTopicIn(ctx context.Context, stream galgo.Identifier, spec TopicSpec) (created TopicDetails, err error) {
	shared := schema.WithSharedKeyHash(spec.Options)
	// A cluster knows the first from its upgrade on, and Apache Iggy only the last.
	tries := slices.CompactFunc([][]galgo.Header{schema.WithoutKeepUnread(shared), shared, spec.Options}, func(a, b []galgo.Header) bool { return len(a) == len(b) })
	for _, spec.Options = range tries {
		created, err = a.c.CreateTopic(ctx, stream, spec)
		if !refused(err, galgo.CodeUnsupportedOptionKey) {
			break
		}
	}
	return created, err
}
