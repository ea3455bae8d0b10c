//go:build linux

package test

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo"
	"galgo/client"
)

// These benchmarks measure the Go client at one node with default settings. They have no limits to pass.
// Run: go test ./test -run '^$' -bench GoClient -benchtime 1x

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// How long an idle consumer takes to get a message. A client cannot see the commit, so this reports the time since the
// acknowledgement, which leaves at the commit, and the time since the send, which is an upper bound.
func BenchmarkGoClientIdleConsumer(b *testing.B) {
	s := benchServer(b)
	admin := s.connect(b)
	createTopic(b, admin, 16)
	b.Run("Reader", func(b *testing.B) {
		r, err := client.NewReader(s.connect(b), client.ReaderConfig{Topics: []string{"s.t"}, Group: "reader"})
		check(b, err)
		defer r.Close(b.Context())
		measureWaking(b, admin, func() error { _, err := r.Next(b.Context()); return err })
	})
}

func measureWaking(b *testing.B, c *client.Client, next func() error) {
	check(b, c.PurgeTopic(b.Context(), galgo.NamedID("s"), galgo.NamedID("t")))
	w := client.NewWriter(c, client.WriterConfig{Topic: "s.t"})
	defer w.Close(b.Context())
	var sinceAck, sinceSend []float64
	for i := range 101 {
		var received time.Time
		done := make(chan error)
		go func() { err := next(); received = time.Now(); done <- err }()
		time.Sleep(20*time.Millisecond + rand.N(20*time.Millisecond))
		sent := time.Now()
		check(b, w.Write(b.Context(), galgo.Record{Key: fmt.Append(nil, i), Value: []byte("v")}))
		acknowledged := time.Now()
		check(b, <-done)
		sinceAck, sinceSend = append(sinceAck, received.Sub(acknowledged).Seconds()*1e3), append(sinceSend, received.Sub(sent).Seconds()*1e3)
	}
	b.ReportMetric(medianOf(sinceAck), "ms-since-ack")
	b.ReportMetric(medianOf(sinceSend), "ms-since-send")
	b.ReportMetric(0, "ns/op")
}

func medianOf(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }

// Writer and Reader against franz-go, in turns. Each client sends keyed JSON to a topic of its own, and reads it in a
// group. franz-go has its defaults but for the codec. The Go client does not compress. A ratio above 1 means that the Go
// client is faster, or needs less CPU time, which includes that of the node.
func BenchmarkGoClientAgainstFranzGo(b *testing.B) {
	for _, l := range []struct {
		name       string
		partitions uint32
		codec      kgo.CompressionCodec
	}{{"16-plain", 16, kgo.NoCompression()}, {"16-zstd", 16, kgo.ZstdCompression()}, {"256-lz4", 256, kgo.Lz4Compression()}} {
		b.Run(l.name, func(b *testing.B) {
			e := newEventLoad(b, l.partitions)
			var write, read comparison
			for range pairs {
				e.inNewTopic(func() { write.ours(e.write()); read.ours(e.read()) })
				e.inNewTopic(func() { write.theirs(e.produce(l.codec)); read.theirs(e.consume()) })
			}
			write.report(b, "write")
			read.report(b, "read")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// cost is a point or a span of wall time and CPU time, in seconds.
type cost struct{ wall, cpu float64 }

type comparison struct{ our, their []cost }

func (c *comparison) ours(x cost)   { c.our = append(c.our, x) }
func (c *comparison) theirs(x cost) { c.their = append(c.their, x) }

func (c *comparison) report(b *testing.B, name string) {
	var ours, theirs, speed, cpu []float64
	for i, our := range c.our {
		their := c.their[i]
		ours, theirs = append(ours, eventCount/our.wall), append(theirs, eventCount/their.wall)
		speed, cpu = append(speed, their.wall/our.wall), append(cpu, their.cpu/our.cpu)
	}
	b.ReportMetric(medianOf(ours), name+"-galgo/s")
	b.ReportMetric(medianOf(theirs), name+"-franz/s")
	b.ReportMetric(medianOf(speed), name+"-ratio")
	b.ReportMetric(medianOf(cpu), name+"-ratio-cpu")
}

const eventCount = 500_000

// eventLoad is a node, and JSON events of about 330 bytes that compress as logs and clicks do.
type eventLoad struct {
	*testing.B
	node         *benchProcess
	admin        *client.Client
	kafka        string
	partitions   uint32
	keys, values [][]byte
}

func newEventLoad(b *testing.B, partitions uint32) *eventLoad {
	e := &eventLoad{B: b, kafka: freeAddress(b), partitions: partitions}
	e.node = benchServer(b, "GALGO_KAFKA_ADDRESS="+e.kafka, "GALGO_HTTP_ENABLED=false")
	e.admin = e.node.connect(b)
	_, err := e.admin.CreateStream(b.Context(), "s")
	check(b, err)
	r := rand.New(rand.NewPCG(1, 2))
	pick := func(words ...string) string { return words[r.IntN(len(words))] }
	for i := range 50_000 {
		user := r.IntN(100_000)
		e.keys = append(e.keys, fmt.Appendf(nil, "user-%d", user))
		e.values = append(e.values, fmt.Appendf(nil, `{"event":%q,"user_id":%d,"session":"%08x","time":%d,"page":"/products/%s/%d","country":%q,`+
			`"agent":"Mozilla/5.0 (%s) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36","price":%d.%02d,"currency":"EUR",`+
			`"experiment":{"name":"checkout","variant":%q}}`,
			pick("view", "click", "add_to_cart", "purchase"), user, r.Uint32(), 1_790_000_000_000+int64(i)*7, pick("shoes", "books", "tools"), r.IntN(5000),
			pick("DE", "FR", "ES", "US"), pick("X11; Linux x86_64", "Windows NT 10.0; Win64; x64"), r.IntN(300), r.IntN(100), pick("a", "b")))
	}
	return e
}

// inNewTopic runs a function with the topic s.t, each of whose partitions has taken one empty record.
func (e *eventLoad) inNewTopic(run func()) {
	ctx, stream := e.Context(), galgo.NamedID("s")
	_, err := e.admin.CreateTopic(ctx, stream, client.TopicSpec{Name: "t", Partitions: e.partitions})
	check(e, err)
	w := client.NewWriter(e.admin, client.WriterConfig{Topic: "s.t", ManualPartitions: true})
	for p := range e.partitions {
		check(e, w.Send(ctx, galgo.Record{Partition: p}, nil))
	}
	check(e, w.Close(ctx))
	run()
	check(e, e.admin.DeleteTopic(ctx, stream, galgo.NamedID("t")))
}

func (e *eventLoad) now() cost {
	var own syscall.Rusage
	check(e, syscall.Getrusage(syscall.RUSAGE_SELF, &own))
	cpu := time.Duration(own.Utime.Nano()+own.Stime.Nano()) + cpuTime(e.B, e.node.cmd)
	return cost{float64(time.Now().UnixMicro()) / 1e6, cpu.Seconds()}
}

func (e *eventLoad) since(start cost) cost {
	now := e.now()
	return cost{now.wall - start.wall, now.cpu - start.cpu}
}

func (e *eventLoad) write() cost {
	ctx, w := e.Context(), client.NewWriter(e.node.connect(e.B), client.WriterConfig{Topic: "s.t"})
	start := e.now()
	for i := range eventCount {
		if err := w.Send(ctx, galgo.Record{Key: e.keys[i%len(e.keys)], Value: e.values[i%len(e.values)]}, nil); err != nil {
			e.Fatal(err)
		}
	}
	check(e, w.Close(ctx))
	return e.since(start)
}

func (e *eventLoad) franz(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(e.kafka), kgo.SASL(plain.Auth{User: "iggy", Pass: "iggy"}.AsMechanism()))...)
	check(e, err)
	return c
}

func (e *eventLoad) produce(codec kgo.CompressionCodec) cost {
	ctx := e.Context()
	c := e.franz(kgo.DefaultProduceTopic("s.t"), kgo.ProducerBatchCompression(codec))
	defer c.Close()
	check(e, c.Ping(ctx))
	var failure error
	start, stored := e.now(), func(_ *kgo.Record, err error) { failure = cmp.Or(failure, err) }
	for i := range eventCount {
		c.Produce(ctx, &kgo.Record{Key: e.keys[i%len(e.keys)], Value: e.values[i%len(e.values)]}, stored)
	}
	check(e, c.Flush(ctx))
	check(e, failure)
	return e.since(start)
}

// read counts the time that the group takes to form, which consume does not.
func (e *eventLoad) read() cost {
	ctx := e.Context()
	r, err := client.NewReader(e.node.connect(e.B), client.ReaderConfig{Topics: []string{"s.t"}, Group: "reader"})
	check(e, err)
	defer r.Close(ctx)
	start := e.now()
	for range eventCount + e.partitions {
		if _, err := r.Next(ctx); err != nil {
			e.Fatal(err)
		}
	}
	return e.since(start)
}

func (e *eventLoad) consume() cost {
	assigned := make(chan cost, 1)
	note := sync.OnceFunc(func() { assigned <- e.now() })
	c := e.franz(kgo.ConsumeTopics("s.t"), kgo.ConsumerGroup(fmt.Sprint("g", rand.Uint64())),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, got map[string][]int32) {
			if len(got) > 0 {
				note()
			}
		}))
	defer c.Close()
	for read := 0; read < eventCount+int(e.partitions); {
		fetches := c.PollFetches(e.Context())
		check(e, fetches.Err())
		read += fetches.NumRecords()
	}
	return e.since(<-assigned)
}
