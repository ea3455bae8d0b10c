package broker_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// newCompactedRig has a compacted topic of three partitions.
func newCompactedRig(t *testing.T) *rig {
	r := newRig(t)
	options, err := codec.NewOptions([]galgo.Header{{Key: galgo.StringValue(galgo.OptionCompaction), Value: galgo.StringValue("true")}})
	if err != nil {
		t.Fatal(err)
	}
	r.node.AsRoot(t, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"})
	r.node.AsRoot(t, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: stream, Name: "t", Partitions: 3, Options: options})
	return r
}

func TestANodeThatMayBeBehindClearsNoPartition(t *testing.T) { synctest.Test(t, failBarriers) }

func failBarriers(t *testing.T) {
	r := newCompactedRig(t)
	barriers, failUntil := 0, 4
	r.node.OnBarrier = func(_ partition.WriteHeader, done func(partition.OffsetReply)) bool {
		barriers++
		fails := barriers >= 3 && barriers <= failUntil
		if fails {
			done(partition.OffsetReply{Code: galgo.CodeTransientNotAccepted})
		}
		return fails
	}
	q := r.conn.QueryNode(t.Context(), r.signedIn(r.conn, galgo.ClientID{1}))
	find := func() (fetch.KeyCheck, galgo.Code) {
		r.conn.Begin()
		return q.FindSuspects(stream, topic, fetch.KeySearch{})
	}
	if check, code := find(); !check.Complete || barriers != 5 {
		t.Errorf("after %d barriers, of which two have failed: %+v, %v", barriers, check, code)
	}
	failUntil = 1 << 30
	if check, code := find(); !code.Retriable() {
		t.Errorf("while barriers fail: %+v, %v", check, code)
	}
	failUntil = 0
	r.node.Stale.Store(true)
	if _, code := find(); !code.Retriable() {
		t.Errorf("with outdated metadata: %v", code)
	}
}

func TestASearchGoesOnAfterAPartitionHasUsedUpItsBytes(t *testing.T) {
	r, barriers := newCompactedRig(t), 0
	s := r.signedIn(r.conn, galgo.ClientID{1})
	r.send(s, galgo.ToPartition(0), 0, strings.Repeat("x", 16<<20)) // One check reads 16 MiB.
	r.send(s, galgo.ToPartition(1), 0, "a")
	r.node.OnBarrier = func(partition.WriteHeader, func(partition.OffsetReply)) bool { barriers++; return false }
	q := r.conn.QueryNode(t.Context(), s)
	check, code := q.FindSuspects(stream, topic, fetch.KeySearch{Ends: []uint64{1, 1, 0}})
	if !check.More || !slices.Equal(check.Ends, []uint64{0, 1, 0}) {
		t.Fatalf("after the first partition: %+v, %v", check, code)
	}
	barriers = 0
	if check, code = q.FindSuspects(stream, topic, fetch.KeySearch{Ends: check.Ends}); !check.Complete || barriers != 1 {
		t.Errorf("after %d barriers for the one partition that is left: %+v, %v", barriers, check, code)
	}
}
