package iggy

import (
	"bytes"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

func TestAbilitiesAreOffered(t *testing.T) {
	got, err := wire.DecodeAbilities(newRig(t).signedIn().mustRead(wire.CommandGetAbilities, nil))
	if err != nil || got != wire.AbilityBundles|wire.AbilityCompressedSends|wire.AbilityBundledMembers {
		t.Errorf("abilities %b, %v", got, err)
	}
}

func TestBundleTellsAllOfANewTopic(t *testing.T) {
	p := newRig(t).signedIn()
	stream := galgo.NamedID("s")
	_, payload, err := wire.ParseReply(p.ask(p.header(wire.OperationBundle), schema.Bundle{
		{Operation: schema.OperationCreateStream, Body: schema.CreateStreamRequest{Name: "s"}.Append(nil)},
		{Operation: schema.OperationCreateTopic, Body: schema.CreateTopicRequest{Stream: stream, Partitions: 3, Name: "t"}.Append(nil)},
	}.Append(nil)))
	answers, _ := schema.DecodeBundle(payload)
	if err != nil || len(answers) != 2 {
		t.Fatalf("%v, %v", answers, err)
	}
	got, err := schema.DecodeTopicDetails(answers[1].Body)
	want, _ := schema.DecodeTopicDetails(p.mustRead(wire.CommandGetTopic, schema.TopicRequest{Stream: stream, Topic: galgo.NamedID("t")}.Append(nil)))
	if err != nil || len(got.Partitions) != 3 || !bytes.Equal(got.TopicInfo.Append(nil), want.TopicInfo.Append(nil)) {
		t.Errorf("created as %+v, %v; read as %+v", got, err, want)
	}
}
