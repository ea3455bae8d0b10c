package groups_test

import (
	"testing"

	"galgo"
	"galgo/internal/broker/brokertest"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// A session forgets fences of consumer groups that it is no longer a member of, so their number is bounded.
func TestFencesOfFormerMembersAreDropped(t *testing.T) {
	node := brokertest.NewNode(t)
	member := galgo.ClientID{7}
	stream, topic, group := galgo.NamedID("s"), galgo.NamedID("t"), galgo.NamedID("g")
	node.AsRoot(t, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"})
	node.AsRoot(t, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: stream, Name: "t", Partitions: 1})
	node.AsRoot(t, schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: stream, Topic: topic, Name: "g"})
	root, _ := node.View().User(galgo.NumericID(0))
	session := node.Apply(metadata.Input{Operation: schema.OperationRegister, Client: member, Body: metadata.PasswordOf(root).Append(nil)}).Session
	node.Decide(metadata.Request{
		Operation: schema.OperationJoinConsumerGroup, Client: member, Session: session, Request: 1,
		Body: schema.GroupRequest{Stream: stream, Topic: topic, Group: group}.Append(nil),
	})
	view := node.View()
	g, _ := view.ConsumerGroupAt(0, 0, 0)
	p, _ := view.PartitionAt(0, 0, 0)
	var all groups.Fences
	all.Record(view, g, member, p, 1)
	for id := range uint32(1000) {
		gone := metadata.ConsumerGroup{ID: 1 + id}
		all.Record(view, &gone, member, p, 1)
	}
	if all.Kept() > 16 {
		t.Errorf("%d fences are kept, of one group that is there", all.Kept())
	}
	if since, needed := all.Needed(g, member, p); needed {
		t.Errorf("the fence of epoch %d is forgotten", since)
	}
}
