package broker_test

import (
	"slices"
	"testing"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

func TestANodeThatMayBeBehindClearsNoPartition(t *testing.T) {
	r := newRig(t)
	r.node.Apply(metadata.Input{Operation: schema.OperationRaiseLevel, Body: metadata.RaiseLevel{Level: schema.Level3, ID: metadata.ClusterID{1}}.Encode()})
	options, err := codec.NewOptions([]galgo.Header{{Key: galgo.StringValue(galgo.OptionCompaction), Value: galgo.StringValue("true")}})
	if err != nil {
		t.Fatal(err)
	}
	r.node.AsRoot(t, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"})
	r.node.AsRoot(t, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: stream, Name: "t", Partitions: 3, Options: options})
	barriers := 0
	r.node.OnBarrier = func(_ partition.OffsetRequest, done func(partition.OffsetReply)) bool {
		if barriers++; barriers == 2 {
			done(partition.OffsetReply{Code: galgo.CodeTransientNotAccepted})
		}
		return barriers == 2
	}
	q := r.conn.QueryNode(t.Context(), r.signedIn(r.conn, galgo.ClientID{1}))
	if check, code := broker.FindSuspects(q, stream, topic); !slices.Equal(check.Suspects, []uint32{1}) || !check.Pending {
		t.Errorf("after a failed barrier: %+v, %v", check, code)
	}
	r.node.Stale.Store(true)
	if _, code := broker.FindSuspects(q, stream, topic); !code.Retriable() {
		t.Errorf("with outdated metadata: %v", code)
	}
}
