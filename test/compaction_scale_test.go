//go:build linux

package test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
)

// versions is the number of records that BenchmarkCompaction sends for each key.
const versions = 20

// BenchmarkCompaction fills one partition of one node, and then turns its compaction on. It reports:
//
//   - s-pass: until one record is left of each key.
//   - MiB: the peak resident memory of the node in that time.
//   - ms-p99-before, ms-p99, ms-max: the latency of a producer that sends single records to that partition.
func BenchmarkCompaction(b *testing.B) {
	for _, keys := range []int{1_000_000, 10_000_000} {
		b.Run(fmt.Sprint("keys=", keys), func(b *testing.B) {
			for b.Loop() {
				measureCompaction(b, keys)
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

func measureCompaction(b *testing.B, keys int) {
	ctx, address := b.Context(), freeAddress(b)
	must := func(err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}
	s := newServer(b, append(defaultLog, "GALGO_KAFKA_ENABLED=true", "GALGO_KAFKA_ADDRESS="+address, "GALGO_KAFKA_ANONYMOUS_USER=iggy", "GALGO_DATA_MAINTENANCE_MESSAGES_INTERVAL=500ms")...)
	s.start()
	dial := func(options ...kgo.Opt) *kgo.Client {
		c, err := kgo.NewClient(append(options, kgo.SeedBrokers(address), kgo.DefaultProduceTopic("t"))...)
		must(err)
		b.Cleanup(c.Close)
		return c
	}
	admin, native := kadm.NewClient(dial()), s.dial()
	_, err := admin.CreateTopic(ctx, 1, 1, map[string]*string{"segment.bytes": new("134217728")}, "t")
	must(err)
	stored := func() client.Partition {
		t, err := native.Topic(ctx, galgo.NamedID("kafka"), galgo.NamedID("t"))
		must(err)
		return t.Partitions[0]
	}
	alter := func(name, value string) {
		altered, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, "t")
		must(err)
		must(altered[0].Err)
	}
	must(sendVersions(ctx, dial(kgo.ProducerBatchCompression(kgo.Lz4Compression()), kgo.MaxBufferedRecords(100_000)), keys))
	filled := stored()
	alter("min.compaction.lag.ms", "86400000") // The pass must wait until the last segment is sealed.
	alter("cleanup.policy", "compact")
	alter("segment.ms", "1000")

	probe, probes := dial(kgo.ProducerLinger(0)), 0
	latencies := func(done func() bool) (p99, most float64) {
		var all []time.Duration
		for ; len(all)%100 != 99 || !done(); probes++ {
			began := time.Now()
			must(probe.ProduceSync(ctx, kgo.KeyStringRecord("probe", "")).FirstErr())
			all = append(all, time.Since(began))
			time.Sleep(time.Millisecond)
		}
		slices.Sort(all)
		return all[len(all)*99/100].Seconds() * 1000, all[len(all)-1].Seconds() * 1000
	}
	before, _ := latencies(func() bool { return probes > 2000 && stored().SegmentsCount > filled.SegmentsCount })

	must(os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", s.cmd.Process.Pid), []byte("5"), 0)) // resets the peak
	memoryBefore, began := peakMemory(s.cmd.Process.Pid), time.Now()
	alter("min.compaction.lag.ms", "0")
	during, most := latencies(func() bool { return stored().MessagesCount <= uint64(keys+probes) })
	b.ReportMetric(time.Since(began).Seconds(), "s-pass")
	b.ReportMetric(float64(peakMemory(s.cmd.Process.Pid)>>20), "MiB")
	b.ReportMetric(before, "ms-p99-before")
	b.ReportMetric(during, "ms-p99")
	b.ReportMetric(most, "ms-max")
	b.Logf("%d records of %d MB have become %d of %d MB; the node had %d MiB before", versions*keys, filled.Size/1e6, keys, stored().Size/1e6, memoryBefore>>20)

	// The last records that were sent are the newest of all keys, so exactly those must be left.
	consumer, next := dial(kgo.ConsumeTopics("t")), (versions-1)*keys
	for next < versions*keys {
		fetches := consumer.PollFetches(ctx)
		must(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			if next == versions*keys {
				return
			}
			if want := versionRecord(next, keys); r.Offset != int64(next) || string(r.Key) != string(want.Key) || string(r.Value) != string(want.Value) {
				b.Fatalf("offset %d has %s=%s, want offset %d with %s=%s", r.Offset, r.Key, r.Value, next, want.Key, want.Value)
			}
			next++
		})
	}
}

func sendVersions(ctx context.Context, c *kgo.Client, keys int) error {
	all := kgo.AbortingFirstErrPromise(c)
	for i := range versions * keys {
		c.Produce(ctx, versionRecord(i, keys), all.Promise())
	}
	return all.Err()
}

// versionRecord returns the record at an offset, of about 100 bytes.
func versionRecord(offset, keys int) *kgo.Record {
	key := strconv.AppendInt(append(make([]byte, 0, 128), "customer-"...), int64(offset%keys), 10)
	value := strconv.AppendInt(append(key[len(key):], `{"status":"active","plan":"standard","country":"ES","currency":"EUR","balance":`...), int64(offset), 10)
	return &kgo.Record{Key: key, Value: append(value, '}')}
}
