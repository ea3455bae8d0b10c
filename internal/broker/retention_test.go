package broker_test

import (
	"slices"
	"testing"
	"time"

	"galgo"
	"galgo/internal/broker/groups"
	"galgo/internal/broker/limits"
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
	m, _ := c.Consumer().Poll(t.Context(), s.Caller(2), poll)
	m.Release()
	if !stored.HasGeneration || stored.Generation != 1 {
		t.Errorf("the store is %+v, want generation 1", stored)
	}
	if all := r.broker.Limits().Read(); !slices.Contains(all, limits.Limit{Name: groups.LimitStoredOffsets, Max: partition.ConsumersMax, Refusals: 1}) {
		t.Errorf("limits %+v, want the refusal of the offset", all)
	}
}

func TestAbandonedGroupIsNotMeasured(t *testing.T) {
	r := newRig(t)
	r.makeTopic(1)
	commit := func(group string) {
		for p := range r.node.View().AllPartitions() {
			w := metadata.GroupWrite{Name: group, Commits: []metadata.Commit{metadata.CommitIn(p, 0, 0, "")}}
			r.node.Apply(metadata.Input{Operation: schema.OperationGroupWrite, Body: w.Encode()})
		}
	}
	commit("abandoned") // the node's clock is years behind
	r.node.Advance(uint64(time.Now().UnixMicro()) - r.node.Now())
	commit("used")
	var measured []string
	for e := range r.broker.Lags(t.Context(), new(groups.LagMeter)) {
		measured = append(measured, e.Group.Name)
	}
	if groups := r.node.View().Counts().ConsumerGroups; groups != 3 || !slices.Equal(measured, []string{"g", "used"}) {
		t.Errorf("of %d groups %v are measured, want all but the abandoned one", groups, measured)
	}
}
