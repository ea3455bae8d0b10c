//go:build linux

package test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"galgo"
	"galgo/client"
)

const queuePartitions = 4

// outcome is what a producer knows of its transaction.
type outcome int

const (
	aborted outcome = iota // It has not asked for a commit.
	unknown
	committed
)

// write names a value, which is sent once: the transaction, and its place in that.
type write struct{ transaction, index int }

type place struct {
	partition int32
	offset    int64
}

// queueHistory records what real clients have done and seen, for the checks of Jepsen's queue test.
type queueHistory struct {
	t       *testing.T
	c       *cuttable
	commits atomic.Int64

	mu       sync.Mutex
	outcomes []outcome // by transaction
	sizes    []int
	acked    map[write]place
	polled   [][]placedWrite // by consumer
	failures map[string]int
}

type placedWrite struct {
	write
	place
}

func (h *queueHistory) connect(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(h.c.kafka...), kgo.Dialer(h.c.connect), kgo.MetadataMinAge(100*time.Millisecond))...)
	check(h.t, err)
	return c
}

// produce runs transactions until ctx ends. After an error it starts a new instance, as programs do. Its requests time out
// soon, so that copies of them arrive late.
func (h *queueHistory) produce(ctx context.Context, id int) {
	options := []kgo.Opt{
		kgo.TransactionalID(fmt.Sprint("producer-", id)), kgo.TransactionTimeout(5 * time.Second), kgo.RequestTimeoutOverhead(time.Second),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DefaultProduceTopic("s.queue"), kgo.ProducerLinger(0),
	}
	if id%2 == 1 { // This one speaks version 1.
		options = append(options, kgo.MaxVersions(kversion.V3_9_0()))
	}
	for ctx.Err() == nil {
		c := h.connect(options...)
		var err error
		for err == nil && ctx.Err() == nil {
			err = h.transact(c)
		}
		c.Close()
		if err != nil {
			h.mu.Lock()
			h.failures[fmt.Sprintf("%.60v", err)]++
			h.mu.Unlock()
		}
	}
}

func (h *queueHistory) transact(c *kgo.Client) error {
	ctx, cancel := context.WithTimeout(h.t.Context(), 20*time.Second)
	defer cancel()
	if err := c.BeginTransaction(); err != nil {
		return err
	}
	records := make([]*kgo.Record, 1+rand.IntN(6))
	h.mu.Lock()
	number := len(h.outcomes)
	h.outcomes, h.sizes = append(h.outcomes, aborted), append(h.sizes, len(records))
	h.mu.Unlock()
	for i := range records {
		records[i] = &kgo.Record{Partition: rand.Int32N(queuePartitions), Value: fmt.Append(nil, number, i)}
	}
	if err := c.ProduceSync(ctx, records...).FirstErr(); err != nil || rand.IntN(5) == 0 {
		return errors.Join(err, c.EndTransaction(ctx, kgo.TryAbort))
	}
	h.record(number, unknown, records)
	err := c.EndTransaction(ctx, kgo.TryCommit)
	if err == nil {
		h.record(number, committed, nil)
		h.commits.Add(1)
	}
	return err
}

func (h *queueHistory) record(number int, o outcome, acked []*kgo.Record) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.outcomes[number] = o
	for i, r := range acked {
		h.acked[write{number, i}] = place{r.Partition, r.Offset}
	}
}

func placed(t *testing.T, value []byte, partition int32, offset int64) (w placedWrite) {
	if _, err := fmt.Sscan(string(value), &w.transaction, &w.index); err != nil {
		t.Errorf("the value %q was never sent", value)
	}
	w.place = place{partition, offset}
	return w
}

// consume polls during the faults.
func (h *queueHistory) consume(ctx context.Context) {
	c := h.connect(kgo.ConsumeTopics("s.queue"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(time.Second))
	defer c.Close()
	var seen []placedWrite
	for ctx.Err() == nil {
		c.PollFetches(ctx).EachRecord(func(r *kgo.Record) { seen = append(seen, placed(h.t, r.Value, r.Partition, r.Offset)) })
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.polled = append(h.polled, seen)
}

// checkLog reads the topic in Iggy's protocol, and checks it for doubled, aborted and torn writes. It returns how many
// writes of each transaction it has, and the writes of each partition.
func (h *queueHistory) checkLog(c *client.Client) (counts map[int]int, log [queuePartitions][]placedWrite) {
	counts, seen := map[int]int{}, map[write]bool{}
	for _, r := range recordsOf(h.t, c, "s.queue") {
		w := placed(h.t, r.Value, int32(r.Partition), int64(r.Offset))
		if seen[w.write] || h.outcomes[w.transaction] == aborted || h.acked[w.write] != w.place {
			h.t.Fatalf("%+v is doubled (%v), aborted (%v), or was acknowledged at %+v", w, seen[w.write], h.outcomes[w.transaction] == aborted, h.acked[w.write])
		}
		seen[w.write], log[w.partition] = true, append(log[w.partition], w)
		counts[w.transaction]++
	}
	for number, n := range counts {
		if n != h.sizes[number] {
			h.t.Fatalf("transaction %d is torn: the topic has %d of its %d writes", number, n, h.sizes[number])
		}
	}
	return counts, log
}

// check compares the final topic with what the producers were told and with what the consumers have seen.
func (h *queueHistory) check(c *client.Client) {
	counts, log := h.checkLog(c)
	var outcomes [3]int
	for number, o := range h.outcomes {
		if outcomes[o]++; o == committed && counts[number] == 0 {
			h.t.Fatalf("transaction %d is committed, but lost", number)
		}
	}
	polled := 0
	for _, seen := range h.polled {
		var next [queuePartitions]int
		for _, w := range seen {
			if i := next[w.partition]; i >= len(log[w.partition]) || log[w.partition][i] != w {
				h.t.Fatalf("a consumer has got %+v as record %d of its partition, which is a skip, a repeat or an aborted read", w, i)
			}
			next[w.partition]++
		}
		if polled += len(seen); len(seen) == 0 {
			h.t.Error("a consumer has got nothing")
		}
	}
	h.t.Logf("%d committed, %d aborted, %d unknown, %d records polled; errors: %v", outcomes[committed], outcomes[aborted], outcomes[unknown], polled, h.failures)
}

func (h *queueHistory) awaitCommits(n int64) {
	for want := h.commits.Load() + n; h.commits.Load() < want; time.Sleep(10 * time.Millisecond) {
	}
}

// disturb kills, pauses or cuts off a node while transactions commit, and for long enough that requests time out.
func (h *queueHistory) disturb(round int) {
	i := rand.IntN(len(h.c.fleet))
	s, links := h.c.fleet[i], func(change func(from, to int)) {
		for other := range h.c.fleet {
			if other != i {
				change(i, other)
				change(other, i)
			}
		}
	}
	faults := [...]struct{ begin, end func() }{
		{s.kill, s.start},
		{func() { s.cmd.Process.Signal(syscall.SIGSTOP) }, func() { s.cmd.Process.Signal(syscall.SIGCONT) }},
		{func() { links(h.c.cut) }, func() { links(h.c.heal) }},
	}
	fault := faults[round%len(faults)]
	fault.begin()
	time.Sleep(time.Second + rand.N(3*time.Second))
	fault.end()
	h.awaitCommits(100)
}

// TEST_TRANSACTIONS=10m makes the faults go on for that long.
func TestTransactionsUnderFaults(t *testing.T) {
	t.Parallel()
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("TEST_TRANSACTIONS"), "0s"))
	check(t, err)
	store := directoryStore(t)
	c := newCuttableOn(t, nil, 3, store.onRequest("GALGO_KAFKA_ANONYMOUS_USER=iggy")...)
	c.start()
	admin := c.dial(0)
	_, err = admin.CreateStream(t.Context(), "s")
	check(t, err)
	_, err = admin.CreateTopic(t.Context(), galgo.NamedID("s"), client.TopicSpec{Name: "queue", Partitions: queuePartitions})
	check(t, err)

	h := &queueHistory{t: t, c: c, acked: map[write]place{}, failures: map[string]int{}}
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	for id := range 6 {
		running.Go(func() { h.produce(ctx, id) })
	}
	for range 2 {
		running.Go(func() { h.consume(ctx) })
	}
	h.awaitCommits(100)
	before := h.commits.Load()
	awaitBackup(t, admin, requestBackup(t, admin), true)
	for round, end := 0, time.Now().Add(duration); round < 3 || time.Now().Before(end); round++ {
		h.disturb(round)
	}
	stop()
	running.Wait()
	for open := []client.Transaction{{}}; len(open) > 0; time.Sleep(10 * time.Millisecond) {
		open, err = admin.Admin().Transactions(t.Context())
		check(t, err)
	}
	h.check(admin)

	restored := newFleetOn(t, nil, 1, store.env...)
	restored.start()
	second := restored.dial(0)
	_, err = second.Admin().StartRestore(t.Context(), client.RestoreRequest{URL: store.url})
	check(t, err)
	awaitRestore(t, second)
	if counts, _ := h.checkLog(second); int64(len(counts)) < before {
		t.Errorf("the backup has %d transactions, but %d were committed before it", len(counts), before)
	}
}
