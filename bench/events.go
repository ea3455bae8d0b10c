package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"
)

// eventLoads are the loads of the E rows: keyed JSON over many partitions.
var eventLoads = []job{
	{kind: publish, clients: 1, count: 1_500_000, partitions: 16, codec: "none"},
	{kind: publish, clients: 1, count: 1_500_000, partitions: 16, codec: "zstd"},
	{kind: publish, clients: 1, count: 1_500_000, partitions: 256, codec: "lz4"},
}

var codecs = map[string]kgo.CompressionCodec{"none": kgo.NoCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression()}

const unsyncedKafka = "Kafka without a sync, galgo with"

// eventStage compares galgo with Apache Kafka at the defaults of both. Its rows are numbered from first.
func eventStage(nodes, first int) stage {
	s := stage{
		name: fmt.Sprint("events, nodes: ", nodes), ours: withEvents(galgoForKafka(nodes)), theirs: withEvents(kafkaNodes(nodes, "")),
		needs: []string{kafkaJars},
	}
	for i, send := range eventLoads {
		s.rows = append(s.rows, eventRows(fmt.Sprint("E", first+i), send, fmt.Sprint("nodes: ", nodes))...)
	}
	s.rows = append(s.rows, latencyRows(nodes)...)
	return s
}

// eventRows returns the rows in which a load is produced and then consumed.
func eventRows(id string, send job, where string) []row {
	read := send
	read.kind = consume
	return []row{
		{id: id + "p", what: fmt.Sprintf("kgo produces keyed JSON, codec %s, %d partitions, %s", send.codec, send.partitions, where), beside: unsyncedKafka, must: 1.2, target: 2, ours: send, theirs: []job{send}},
		{id: id + "c", what: "a group consumes " + id + "p", beside: "Kafka", must: 1, target: 2, ours: read, theirs: []job{read}},
	}
}

// eventCosts returns the derived rows of the E rows, of which the last is that with TLS.
func eventCosts() (rows []derivedRow) {
	megabytes := func(v float64) string { return fmt.Sprintf("%.0f MB", v/1e6) }
	for i := range 2*len(eventLoads) + 1 {
		id := fmt.Sprint("E", i+1)
		rows = append(rows,
			derivedRow{id + "s", id + "p", "stored bytes of " + id + "p", 0, 1.2, func(s sample) float64 { return s.stored }, megabytes, true},
			derivedRow{id + "w", id + "p", "written bytes of " + id + "p", 0, 2.2, func(s sample) float64 { return s.written }, megabytes, true},
			derivedRow{id + "u", id + "p", "CPU seconds a GB of the servers in " + id + "p", 0.8, 0.4, cost, processor, true},
			derivedRow{id + "v", id + "c", "CPU seconds a GB of the servers in " + id + "c", 1.5, 1, cost, processor, true},
			derivedRow{id + "m", id + "p", "peak memory of a server in " + id + "p", 0.5, 0.25, peakOf, mebibytes, true})
	}
	return rows
}

// events are JSON of about 330 bytes, which compresses about as well as logs and clicks do.
var events = sync.OnceValue(func() (all []kgo.Record) {
	r := rand.New(rand.NewPCG(1, 2))
	pick := func(words ...string) string { return words[r.IntN(len(words))] }
	for i := range 50_000 {
		user := r.IntN(100_000)
		value := fmt.Appendf(nil, `{"event":%q,"user_id":%d,"session":"%08x","time":%d,"page":"/products/%s/%d","country":%q,`+
			`"agent":"Mozilla/5.0 (%s) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36","price":%d.%02d,"currency":"EUR","experiment":{"name":"checkout","variant":%q}}`,
			pick("view", "click", "add_to_cart", "purchase"), user, r.Uint32(), 1_790_000_000_000+i*7, pick("shoes", "books", "tools"), r.IntN(5000),
			pick("DE", "FR", "ES", "US"), pick("X11; Linux x86_64", "Windows NT 10.0; Win64; x64"), r.IntN(300), r.IntN(100), pick("a", "b"))
		all = append(all, kgo.Record{Key: fmt.Appendf(nil, "user-%d", user), Value: value})
	}
	return all
})

// eventServer is any server of Kafka's protocol under the loads of the E rows.
type eventServer struct {
	*kafkaServer
	dir    string
	round  int
	unread map[string]*backlog // by topic
}

// backlog is what the group of a topic has yet to read.
type backlog struct {
	records int
	bytes   float64 // of payload
}

func withEvents(start starter) starter {
	return func(ctx context.Context, o *options, dir string) (system, error) {
		s, err := start(ctx, o, dir)
		if err != nil {
			return nil, err
		}
		return &eventServer{kafkaServer: s.(*kafkaServer), dir: dir, unread: map[string]*backlog{}}, nil
	}
}

// topic names the topic of a job. The E rows append to theirs in each round, so that the number of partitions stays the
// same. An L row reads from the start, and so needs a new one.
func (e *eventServer) topic(j job) string {
	if j.kind == sendToRead {
		return fmt.Sprint("latency-", j.rate, "-", e.round)
	}
	return fmt.Sprint(j.codec, "-", j.partitions)
}

// endRound writes back the segments and drops them from the page cache. Otherwise galgo's syncs would wait for Kafka's
// dirty pages, and later rounds would have to reclaim memory.
func (e *eventServer) endRound() (err error) {
	e.round++
	unix.Sync()
	e.eachSegment(func(path string, _ int64) {
		if f, gone := os.Open(path); gone == nil {
			err = errors.Join(err, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
		}
	})
	return err
}

// eachSegment visits the segment files of all nodes, except those that a server removes meanwhile.
func (e *eventServer) eachSegment(visit func(path string, size int64)) {
	filepath.WalkDir(e.dir, func(path string, d fs.DirEntry, _ error) error {
		if filepath.Ext(path) != ".log" || filepath.Dir(path) == e.dir { // The output of the servers is there.
			return nil
		}
		if info, err := d.Info(); err == nil {
			visit(path, info.Size())
		}
		return nil
	})
}

func (e *eventServer) dial(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(e.addresses...), kgo.MetadataMinAge(100*time.Millisecond), kgo.DialTLSConfig(e.tls))...)
}

// prepare creates the topic, and fills it for a consumer.
func (e *eventServer) prepare(ctx context.Context, j job) error {
	if e.unread[e.topic(j)] == nil {
		if err := e.create(ctx, j); err != nil {
			return err
		}
		e.unread[e.topic(j)] = &backlog{records: j.partitions}
	}
	if j.kind != consume || e.unread[e.topic(j)].bytes > 0 {
		return nil
	}
	_, err := e.produce(ctx, j)
	return err
}

// create returns when every partition has taken an empty record, and so has its leader and its files.
func (e *eventServer) create(ctx context.Context, j job) error {
	c, err := e.dial(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1))
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := kadm.NewClient(c).CreateTopic(ctx, int32(j.partitions), int16(len(e.all)), nil, e.topic(j)); err != nil {
		return err
	}
	var empty []*kgo.Record
	for p := range j.partitions {
		empty = append(empty, &kgo.Record{Topic: e.topic(j), Partition: int32(p)})
	}
	return c.ProduceSync(ctx, empty...).FirstErr()
}

func (e *eventServer) run(ctx context.Context, j job) (load, error) {
	switch j.kind {
	case publish:
		return e.produce(ctx, j)
	case sendToRead:
		return e.timeReads(ctx, j)
	}
	return e.consume(ctx, j)
}

func (e *eventServer) producer(j job) (*kgo.Client, error) {
	return e.dial(kgo.DefaultProduceTopic(e.topic(j)), kgo.ProducerBatchCompression(codecs[j.codec]), kgo.ProducerLinger(5*time.Millisecond), kgo.MaxBufferedRecords(50_000))
}

func (e *eventServer) produce(ctx context.Context, j job) (l load, _ error) {
	c, err := e.producer(j)
	if err != nil {
		return l, err
	}
	defer c.Close()
	records, admin := events(), kadm.NewClient(c)
	storedBefore, writtenBefore, err := e.diskUse(ctx, admin)
	if err != nil {
		return l, err
	}
	all, start := kgo.AbortingFirstErrPromise(c), time.Now()
	for i := range j.count {
		r := records[i%len(records)]
		l.bytes += float64(len(r.Key) + len(r.Value))
		c.Produce(ctx, &r, all.Promise())
	}
	if err := errors.Join(c.Flush(ctx), all.Err()); err != nil {
		return l, err
	}
	l.rate = float64(j.count) / time.Since(start).Seconds()
	unread := e.unread[e.topic(j)]
	unread.records += j.count
	unread.bytes += l.bytes
	stored, written, err := e.diskUse(ctx, admin)
	l.stored, l.written = stored-storedBefore, written-writtenBefore
	return l, err
}

// diskUse returns the bytes that all nodes store, and those that they have written. galgo writes segments some time
// after its log, so what its files still lack counts as written.
func (e *eventServer) diskUse(ctx context.Context, admin *kadm.Client) (stored, written float64, _ error) {
	nodes, err := admin.DescribeAllLogDirs(ctx, nil)
	nodes.Each(func(d kadm.DescribedLogDir) { stored += float64(d.Size()) })
	lacking := stored
	e.eachSegment(func(_ string, size int64) { lacking -= float64(size) })
	for _, p := range e.all {
		written += p.written()
	}
	return stored, written + max(lacking, 0), err
}

// consume reads the backlog of a topic in a group. The time that the group takes to form is not counted.
func (e *eventServer) consume(ctx context.Context, j job) (load, error) {
	assigned := make(chan time.Time, 1)
	note := sync.OnceFunc(func() { assigned <- time.Now() })
	c, err := e.dial(kgo.ConsumeTopics(e.topic(j)), kgo.ConsumerGroup(e.topic(j)), kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, got map[string][]int32) {
		if len(got) > 0 {
			note()
		}
	}))
	if err != nil {
		return load{}, err
	}
	defer c.Close()
	unread := e.unread[e.topic(j)]
	for n := 0; n < unread.records; {
		fetches := c.PollFetches(ctx)
		if n += fetches.NumRecords(); fetches.Err() != nil {
			return load{}, fetches.Err()
		}
	}
	l := load{rate: float64(j.count) / time.Since(<-assigned).Seconds(), bytes: unread.bytes}
	*unread = backlog{}
	return l, c.CommitUncommittedOffsets(ctx)
}
