package kafka

import (
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/brokertest"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/protocol/kafka/gaps"
)

func TestCommitsInPartitionsAreReadBeforeTheOpOfAPoint(t *testing.T) {
	n := brokertest.NewNode(t)
	n.AsRoot(t, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"})
	n.AsRoot(t, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Name: "t", Partitions: 1})
	n.AsRoot(t, schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t"), Name: "g"})
	// Each commit rests on an op that this node learns only when it catches up, and has the number of that op.
	n.OnFresh = func() {
		n.AsRoot(t, schema.OperationUpdateStream, schema.UpdateStreamRequest{Stream: galgo.NamedID("s"), Name: "s"})
	}
	n.OnOffset = func(done func(partition.OffsetReply)) bool {
		done(partition.OffsetReply{Found: true, Stored: n.View().Op()})
		return true
	}
	hasher, _ := auth.NewHasher(auth.HasherOptions{Params: auth.CheapParams()})
	b := broker.New(broker.Options{Hasher: hasher, Logger: slog.New(slog.DiscardHandler)}, n)
	s := New(b, new(config.Default()), nil, nil)
	root, _ := n.View().User(galgo.NumericID(metadata.RootUser))
	q := &kmsg.OffsetFetchRequest{Version: 8}
	q.UnknownTags.Set(gaps.Tag, nil)
	conn := b.NewRequestConn(broker.TransportTCP, "")
	conn.Begin()
	a := GroupServer{s}.Serve(t.Context(), conn, root.Actor(), "", q).(*kmsg.OffsetFetchResponse)
	var op uint64
	a.UnknownTags.Each(func(_ uint32, field []byte) { op = gaps.DecodeOp(field) })
	if len(a.Groups) != 1 || len(a.Groups[0].Topics) != 1 || uint64(a.Groups[0].Topics[0].Partitions[0].Offset) > op {
		t.Errorf("the point of op %d has %+v", op, a.Groups)
	}
}
