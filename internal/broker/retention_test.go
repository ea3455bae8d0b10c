package broker_test

import (
	"slices"
	"testing"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

func TestAutoCommitNamesWhatWasRead(t *testing.T) {
	r := newRig(t)
	r.node.Apply(metadata.Input{Operation: schema.OperationRaiseLevel, Body: metadata.RaiseLevel{Level: schema.Level3, ID: metadata.ClusterID{1}}.Encode()})
	r.makeTopic(1)
	c, _ := r.connect()
	s, poll := r.signedIn(c, galgo.ClientID{1}), first(0, 1)
	r.node.AsRoot(t, schema.OperationPurgeTopic, schema.TopicRequest{Stream: poll.Stream, Topic: poll.Topic})
	r.send(s, galgo.ToPartition(0), 1, "m")
	var stored partition.OffsetRequest
	r.node.OnStore = func(req partition.OffsetRequest, done func(partition.OffsetReply)) bool {
		stored = req
		done(partition.OffsetReply{Code: galgo.CodeTooManyConsumerOffsets})
		return true
	}
	poll.Commit = true
	m, _ := c.Poll(t.Context(), s.Caller(2), poll)
	m.Release()
	if !stored.HasGeneration || stored.Generation != 1 {
		t.Errorf("the store is %+v, want generation 1", stored)
	}
	if limits := r.broker.Limits().Read(); !slices.Contains(limits, broker.Limit{Name: broker.LimitStoredOffsets, Max: partition.ConsumersMax, Refusals: 1}) {
		t.Errorf("limits %+v, want the refusal of the offset", limits)
	}
}
