package wire

import (
	"reflect"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/message/codec/codectest"
	"galgo/internal/metadata/schema"
)

// TestStableBodies: bodies that the Rust SDK 0.11.0 wrote to a cluster of three nodes decode
// to what it was asked for, and encode to the same bytes.
func TestStableBodies(t *testing.T) {
	const stream = "021172313739383133333731323833373336370201 74 0100000000"
	me := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NamedID("me")}
	s, topic, partition := galgo.NamedID("r1798133712837367"), galgo.NamedID("t"), codec.Partition(0)
	poll := PollMessagesRequest{Consumer: me, Stream: s, Topic: topic, Partition: partition, Strategy: galgo.FromNext(), Count: 10, AutoCommit: true}
	client := galgo.ClientID(unhex(t, "15a1ba8eb7544f84985f4d6f37243987"))
	for _, c := range []struct {
		command Command
		decode  func([]byte) (schema.Body, error)
		body    string
		want    schema.Body
	}{
		{CommandGetPollRouting, as(DecodePollMessagesRequest), "0102026d65" + stream + "050000000000000000 0a000000 01", poll},
		{CommandPollOnPrimary, as(DecodePollMessagesRequest), "0102026d65" + stream + "050000000000000000 0a000000 01", poll},
		{CommandGetOffsetRouting, as(DecodeGetOffsetRequest), "0102026d65" + stream, GetOffsetRequest{me, s, topic, partition}},
		{CommandStoreConsumerOffset, as(DecodeStoreOffsetRequest), "0102026d65" + stream + "0000000000000000 01", StoreOffsetRequest{me, s, topic, partition, 0, galgo.AckQuorum}},
		{CommandAttachSession, as(DecodeSessionRef), "15a1ba8eb7544f84985f4d6f37243987 0200000000000000 0500000000000000", SessionRef{client, 2, 5}},
		{CommandCreateTopic, as(schema.DecodeCreateTopicRequest), `021172313739383133333731323833373336 37 01000000 0174
			021a000000 636f6e73756d65725f6f66667365745f6475726162696c697479 020a000000 7265706c696361746564
			020a000000 6475726162696c697479 0209000000 706572736973746564`,
			schema.CreateTopicRequest{Stream: s, Partitions: 1, Name: "t", Options: codectest.Options(t,
				codectest.Option("consumer_offset_durability", galgo.StringValue("replicated")), codectest.Option("durability", galgo.StringValue("persisted")))}},
	} {
		body := unhex(t, c.body)
		got, err := c.decode(body)
		if err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%v: %+v, %v, want %+v", c.command, got, err, c.want)
			continue
		}
		diff(t, c.command.String(), got.Append(nil), body)
	}
}

// TestRoutingReply pins the response that the Rust SDK 0.11.0 was seen to follow.
func TestRoutingReply(t *testing.T) {
	r := Routing{SessionRef{galgo.ClientID{1}, 2, 5}, ClusterNode{Name: "n0", Address: "::1", TCP: 8090, WebSocket: 8092, Role: RoleFollower}}
	body := unhex(t, `01000000000000000000000000000000 0200000000000000 0500000000000000
		02000000 6e30 03000000 3a3a31 9a1f 0000 0000 9c1f 01 00`)
	diff(t, "routing", r.Append(nil), body)
	if got, err := DecodeRouting(body); err != nil || got != r {
		t.Errorf("%+v, %v", got, err)
	}
}
