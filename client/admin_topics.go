package client

import (
	"context"

	"galgo"
	"galgo/internal/api/topicname"
)

// CreateTopic is [Client.CreateTopic] for a spec whose Name is a full name, such as "shop.orders"; see
// [Client.FindTopic]. It creates the stream if that is missing, and the stream stays if the topic is then refused.
func (a Admin) CreateTopic(ctx context.Context, spec TopicSpec) (TopicDetails, error) {
	stream, topic, ok := topicname.Split(spec.Name)
	if !ok {
		return TopicDetails{}, &Error{Call: "create topic", Err: galgo.Errorf(galgo.CodeInvalidTopicName, "the name is %.300q, want STREAM.TOPIC", spec.Name)}
	}
	spec.Name = topic
	created, err := a.c.CreateTopic(ctx, galgo.NamedID(stream), spec)
	if !refused(err, galgo.CodeStreamIDNotFound) {
		return created, err
	}
	if _, err := a.c.CreateStream(ctx, stream); err != nil && !refused(err, galgo.CodeStreamNameAlreadyExists) {
		return TopicDetails{}, err
	}
	return a.c.CreateTopic(ctx, galgo.NamedID(stream), spec)
}
