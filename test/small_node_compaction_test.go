//go:build linux

package test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// A node that has lost memory removes deleted keys from batches that it would refuse from a producer, and keeps their other messages.
func TestDeletionsFromBatchesOfALargerNode(t *testing.T) {
	testenv.Long(t)
	const size = 60e6
	r := newSmallNodes(t, 1)
	s := r.fleet[0]
	s.env = append(s.env, "GALGO_DATA_MAINTENANCE_MESSAGES_INTERVAL=1s")
	r.start()
	r.eventually(0, "topic create s.table --partitions 4 --set cleanup.policy=compact --set min.compaction.lag.ms=86400000", "")
	barelyCompressible := append(incompressible(size*0.9), zeros(size*0.1)...)
	batches := []struct {
		codec kgo.CompressionCodec
		value []byte
	}{{kgo.NoCompression(), incompressible(size)}, {kgo.ZstdCompression(), zeros(size)}, {kgo.SnappyCompression(), barelyCompressible}, {kgo.ZstdCompression(), barelyCompressible}}
	for p, b := range batches {
		k, err := kgo.NewClient(kgo.SeedBrokers(r.kafka[0]), kgo.ProducerBatchCompression(b.codec), kgo.ProducerBatchMaxBytes(64<<20),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing(), kgo.DefaultProduceTopic("s.table"))
		r.check(err)
		send := func(records ...*kgo.Record) {
			first := kgo.AbortingFirstErrPromise(k)
			for _, record := range records {
				record.Partition = int32(p)
				k.Produce(t.Context(), record, first.Promise())
			}
			r.check(k.Flush(t.Context()))
			r.check(first.Err())
		}
		send(kgo.KeyStringRecord("newest", "v")) // It is sent alone, while the client connects.
		for _, key := range []string{"a", "b"} {
			send(kgo.KeyStringRecord("deleted "+key, "old"), kgo.KeySliceRecord([]byte(key), b.value))
		}
		send(kgo.KeySliceRecord([]byte("deleted a"), nil), kgo.KeySliceRecord([]byte("deleted b"), nil), kgo.KeyStringRecord("newest", "v"))
		k.Close()
	}
	s.stop()
	s.limitMemory(t, shippedBinary(t), 256<<20)
	s.start()
	r.eventually(0, "topic update s.table --set min.compaction.lag.ms=0 --set segment.ms=1000 --set delete.retention.ms=1s", "")
	c, table := s.dial(), galgo.NamedID("table")
	until(t, "the deleted keys and their tombstones are gone", func() bool {
		s.mustRun()
		got, err := c.Topic(t.Context(), loadStream, table)
		return err == nil && got.MessagesCount == uint64(3*len(batches))
	})
	t.Logf("at most %d MiB were resident", peakMemory(s.cmd.Process.Pid)>>20)
	for p, b := range batches {
		var offsets []uint64
		for next := uint64(0); next < 8; {
			polled, err := c.Poll(t.Context(), client.PollRequest{Stream: loadStream, Topic: table, Partition: uint32(p), Strategy: galgo.FromOffset(next), Count: 1})
			s.mustRun()
			r.check(err)
			for m := range polled.Messages() {
				offsets, next = append(offsets, m.Offset), m.Offset+1
				if m.Offset < 7 && !bytes.Equal(m.Payload, b.value) {
					t.Errorf("message %d of partition %d has changed", m.Offset, p)
				}
			}
		}
		if !slices.Equal(offsets, []uint64{2, 4, 7}) {
			t.Errorf("partition %d has the offsets %v", p, offsets)
		}
	}
	s.mustHaveSurvived(nil)
}
