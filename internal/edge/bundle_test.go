package edge

import (
	"bytes"
	"testing"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata/schema"
	"galgo/internal/wire"
)

func TestBundlesNeedNodesThatApplyThem(t *testing.T) {
	bundle := schema.Bundle{{Operation: schema.OperationCreateStream, Body: schema.CreateStreamRequest{Name: "s"}.Append(nil)}}.Append(nil)
	for name, c := range map[string]struct {
		other   broker.Bundling
		offered wire.Abilities
		status  galgo.Code
	}{
		"all do":         {broker.BundlesApplied, wire.AbilityBundles, galgo.CodeOK},
		"one is not met": {broker.BundlesUnknown, 0, galgo.CodeOK},
		"one does not":   {broker.BundlesRefused, 0, galgo.CodeFeatureUnavailable},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.node.Others = []broker.Node{{}, {Bundles: c.other}}
			p := r.signedIn()
			if got, err := wire.DecodeAbilities(p.mustRead(wire.CommandGetAbilities, nil)); err != nil || got != c.offered {
				t.Errorf("abilities %b, %v; want %b", got, err, c.offered)
			}
			h, _, _ := wire.ParseReply(p.ask(p.header(wire.OperationBundle), bundle))
			if _, made := r.node.View().Stream(galgo.NamedID("s")); h.Status != c.status || made != (c.status == galgo.CodeOK) {
				t.Errorf("status %v, want %v; the stream is made: %v", h.Status, c.status, made)
			}
		})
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
