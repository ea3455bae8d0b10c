package schema

import (
	"galgo"
	"galgo/internal/message/codec"
)

// GroupRequest names a consumer group: get, delete, join, leave and sync.
// [ident stream][ident topic][ident group]
type GroupRequest struct {
	Stream galgo.Identifier
	Topic  galgo.Identifier
	Group  galgo.Identifier
}

func (r GroupRequest) Append(b []byte) []byte {
	b = codec.AppendIdentifier(codec.AppendIdentifier(b, r.Stream), r.Topic)
	return codec.AppendIdentifier(b, r.Group)
}

func DecodeGroupRequest(body []byte) (GroupRequest, error) {
	c := codec.NewReader("consumer group", body)
	r := GroupRequest{Stream: c.Identifier("stream"), Topic: c.Identifier("topic"), Group: c.Identifier("group")}
	if c.Err() != nil {
		return GroupRequest{}, c.Err()
	}
	return r, nil
}

// CreateGroupRequest makes a consumer group: [ident stream][ident topic][name].
type CreateGroupRequest struct {
	Stream galgo.Identifier
	Topic  galgo.Identifier
	Name   string
}

func (r CreateGroupRequest) Append(b []byte) []byte {
	return codec.AppendBytes8(codec.AppendIdentifier(codec.AppendIdentifier(b, r.Stream), r.Topic), r.Name)
}

func DecodeCreateGroupRequest(body []byte) (CreateGroupRequest, error) {
	c := codec.NewReader("create consumer group", body)
	r := CreateGroupRequest{Stream: c.Identifier("stream"), Topic: c.Identifier("topic"), Name: c.Name("name")}
	if c.Err() != nil {
		return CreateGroupRequest{}, c.Err()
	}
	return r, nil
}
