package classic

import "galgo"

// GroupRequest names a consumer group: get, delete, join and leave. [ident stream]
// [ident topic][ident group]
type GroupRequest struct {
	Stream galgo.Identifier
	Topic  galgo.Identifier
	Group  galgo.Identifier
}

func DecodeGroupRequest(g Generation, body []byte) (GroupRequest, error) {
	r := read(g, "consumer group", body)
	return result(&r, GroupRequest{
		Stream: r.identifier("stream"),
		Topic:  r.identifier("topic"),
		Group:  r.identifier("group"),
	})
}

// CreateGroupRequest creates a consumer group: [ident stream][ident topic][name].
type CreateGroupRequest struct {
	Stream galgo.Identifier
	Topic  galgo.Identifier
	Name   string
}

func DecodeCreateGroupRequest(g Generation, body []byte) (CreateGroupRequest, error) {
	r := read(g, "create consumer group", body)
	c := CreateGroupRequest{Stream: r.identifier("stream"), Topic: r.identifier("topic")}
	r.wantedID()
	c.Name = r.Name("name")
	return result(&r, c)
}
