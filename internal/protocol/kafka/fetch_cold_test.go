package kafka

import (
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/broker"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/brokertest"
	"galgo/internal/broker/fetch"
	"galgo/internal/config"
)

type framePipe struct{ net.Conn }

func (framePipe) Drop() bool { return false }

func (p framePipe) WriteFrames(pieces *net.Buffers) error {
	_, err := pieces.WriteTo(p.Conn)
	return err
}

// connectTo returns a function that makes a request of a version without tagged fields.
func connectTo(t *testing.T, node *brokertest.Node) func(kmsg.Request) kmsg.Response {
	cfg, log := config.Default(), slog.New(slog.DiscardHandler)
	cfg.Kafka.AnonymousUser = auth.WellKnown
	hasher, _ := auth.NewHasher(auth.HasherOptions{Params: auth.CheapParams()})
	b := broker.New(broker.Options{Hasher: hasher, Logger: log}, node)
	client, server := net.Pipe()
	go New(b, &cfg, nil, log).Serve(t.Context(), b.NewID(), framePipe{server})
	return func(q kmsg.Request) kmsg.Response {
		_ = client.SetDeadline(time.Now().Add(fetch.ColdWait))
		_, err := client.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1))
		var head struct{ Length, Correlation uint32 }
		if err = errors.Join(err, binary.Read(client, binary.BigEndian, &head)); err != nil {
			t.Fatal(err)
		}
		body, response := make([]byte, head.Length-4), q.ResponseKind()
		if _, err := io.ReadFull(client, body); err != nil || response.ReadFrom(body) != nil {
			t.Fatalf("response %x, %v", body, err)
		}
		return response
	}
}

func TestListOffsetsOverlapsColdPartitions(t *testing.T) {
	node, q := brokertest.NewNode(t), kmsg.NewPtrListOffsetsRequest()
	node.AddTopic(t, 8, 1)
	node.MakeColdUntilAllAsk(8)
	q.Version, q.Topics = 2, []kmsg.ListOffsetsRequestTopic{{Topic: "s.t"}}
	for i := range int32(8) {
		q.Topics[0].Partitions = append(q.Topics[0].Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: i})
	}
	for i, p := range connectTo(t, node)(q).(*kmsg.ListOffsetsResponse).Topics[0].Partitions {
		if int(p.Partition) != i || p.ErrorCode != 0 || p.Offset != 0 {
			t.Errorf("partition %d: %+v", i, p)
		}
	}
}

func TestFetchOfAColdPartition(t *testing.T) {
	node := brokertest.NewNode(t)
	node.AddTopic(t, 2, 1)
	away, call := node.MakeCold(1, 1), connectTo(t, node)
	ask := func(partitions, wait int32) []kmsg.FetchResponseTopicPartition {
		q := kmsg.NewPtrFetchRequest()
		q.Version, q.MinBytes, q.MaxWaitMillis, q.Topics = 4, 1, wait, []kmsg.FetchRequestTopic{{Topic: "s.t"}}
		for i := range partitions {
			q.Topics[0].Partitions = append(q.Topics[0].Partitions, kmsg.FetchRequestTopicPartition{Partition: i, PartitionMaxBytes: 1 << 20})
		}
		return call(q).(*kmsg.FetchResponse).Topics[0].Partitions
	}
	if got := ask(2, 60_000); got[0].ErrorCode != 0 || got[0].HighWatermark != 1 || len(got[0].RecordBatches) > 0 || len(got[1].RecordBatches) == 0 {
		t.Errorf("beside a hot partition: %+v", got)
	}
	began := time.Now()
	if got := ask(1, 0); got[0].ErrorCode != 0 || time.Since(began) < fetch.BriefWait {
		t.Errorf("a consumer that allows no wait can ask again after %v: %+v", time.Since(began), got)
	}
	time.AfterFunc(50*time.Millisecond, func() { away.Store(false) })
	if got := ask(1, 60_000); len(got[0].RecordBatches) == 0 {
		t.Errorf("after the load: %+v", got)
	}
}
