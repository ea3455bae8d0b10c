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
	r.makeTopic(1)
	c, _ := r.connect()
	s, poll := r.signedIn(c, galgo.ClientID{1}), first(0, 1)
	r.node.AsRoot(t, schema.OperationPurgeTopic, schema.TopicRequest{Stream: poll.Stream, Topic: poll.Topic})
	r.send(s, galgo.ToPartition(0), 1, "m")
	var stored partition.WriteHeader
	r.node.OnStore = func(req partition.WriteHeader, _ partition.StoreOffset, done func(partition.OffsetReply)) bool {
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
	isRefused := func(l limits.Limit) bool { return l.Name == groups.LimitStoredOffsetsPerUser && l.Refusals == 1 }
	if all := r.broker.Limits().Read(); !slices.ContainsFunc(all, isRefused) {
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

// Otherwise a purge that the metadata shows could delete a later send, whatever its protocol.
func TestEverySendNamesThePurgeThatItFollows(t *testing.T) {
	r := newRig(t)
	r.makeTopic(1)
	c, _ := r.connect()
	s, poll := r.signedIn(c, galgo.ClientID{1}), first(0, 1)
	r.node.AsRoot(t, schema.OperationPurgeTopic, schema.TopicRequest{Stream: poll.Stream, Topic: poll.Topic})
	var named []uint32
	r.node.OnSend = func(req partition.SendRequest, _ func(partition.SendReply)) bool {
		named = append(named, req.Generation)
		return false
	}
	r.send(s, galgo.ToPartition(0), 1, "m")
	if !slices.Equal(named, []uint32{1}) {
		t.Errorf("the send names the purges %v, want 1", named)
	}
}
