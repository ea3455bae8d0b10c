package client

import (
	"context"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/message/codec"
)

// TopicChange is all that one call changes in a topic. What it leaves out stays as it is.
type TopicChange struct {
	Options []galgo.Header
	// Configs sets Kafka's configs, and returns those that are nil to their defaults. Ages and sizes may have units. An age that
	// would delete stored messages must have one, as in "30d".
	Configs    map[string]*string
	Name       string // the new name within its stream
	Partitions uint32 // how many the topic has afterwards; it cannot be fewer
}

func (c TopicChange) request(call, topic string) (adminapi.TopicChange, error) {
	options, err := codec.NewOptions(c.Options)
	if err != nil {
		return adminapi.TopicChange{}, &Error{Call: call, Err: err}
	}
	return adminapi.TopicChange{Topic: topic, Options: options, Configs: c.Configs, Name: c.Name, Partitions: c.Partitions}, nil
}

// ChangeTopic makes all of a change of the topic with a full name, or nothing.
func (a Admin) ChangeTopic(ctx context.Context, topic string, change TopicChange) error {
	call := describe("change topic", topic)
	request, err := change.request(call, topic)
	if err != nil {
		return err
	}
	row := adminapi.ChangeTopic
	if change.Name != "" { // A repetition would not find the topic.
		row.Call = new(*row.Call)
		row.NoRetry = true
	}
	return explainRename(tell(ctx, a.c, call, row, request), change.Name)
}

// PreviewTopicChange checks a change as [Admin.ChangeTopic] does, and says how many stored messages it would delete. It changes nothing.
func (a Admin) PreviewTopicChange(ctx context.Context, topic string, change TopicChange) (TopicChangeEffect, error) {
	call := describe("change topic", topic)
	request, err := change.request(call, topic)
	if err != nil {
		return TopicChangeEffect{}, err
	}
	return ask[TopicChangeEffect](ctx, a.c, call, adminapi.PreviewTopicChange, request)
}
