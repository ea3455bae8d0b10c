//go:build linux

package test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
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
	cluster []kgo.Opt // how clients reach it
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
	c, err := kgo.NewClient(slices.Concat(options, h.cluster, []kgo.Opt{kgo.MetadataMinAge(100 * time.Millisecond)})...)
	check(h.t, err)
	return c
}

// produce runs transactions until ctx ends. After an error it starts a new instance, as programs do. Its requests time out
// soon, so that copies of them arrive late.
func (h *queueHistory) produce(ctx context.Context, id int) {
	rng := rand.New(rand.NewPCG(testenv.Seed(), uint64(id)))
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
			err = h.transact(c, rng)
		}
		c.Close()
		if err != nil {
			h.mu.Lock()
			h.failures[fmt.Sprintf("%.60v", err)]++
			h.mu.Unlock()
		}
	}
}

func (h *queueHistory) transact(c *kgo.Client, rng *rand.Rand) error {
	ctx, cancel := context.WithTimeout(h.t.Context(), 20*time.Second)
	defer cancel()
	if err := c.BeginTransaction(); err != nil {
		return err
	}
	records := make([]*kgo.Record, 1+rng.IntN(6))
	h.mu.Lock()
	number := len(h.outcomes)
	h.outcomes, h.sizes = append(h.outcomes, aborted), append(h.sizes, len(records))
	h.mu.Unlock()
	for i := range records {
		records[i] = &kgo.Record{Partition: rng.Int32N(queuePartitions), Value: fmt.Append(nil, number, i)}
	}
	if err := c.ProduceSync(ctx, records...).FirstErr(); err != nil || rng.IntN(5) == 0 {
		return errors.Join(err, c.EndTransaction(ctx, kgo.TryAbort))
	}
	if h.record(number, unknown, records); rng.IntN(100) == 0 { // The program gives up at some point of its commit.
		defer time.AfterFunc(time.Duration(rng.IntN(3000))*time.Microsecond, cancel).Stop()
	}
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
func (h *queueHistory) disturb(c *cuttable, round int) {
	rng := rand.New(rand.NewPCG(testenv.Seed(), uint64(round)))
	i := rng.IntN(len(c.fleet))
	s, links := c.fleet[i], func(change func(from, to int)) {
		for other := range c.fleet {
			if other != i {
				change(i, other)
				change(other, i)
			}
		}
	}
	faults := [...]struct{ begin, end func() }{
		{s.kill, s.start},
		{func() { s.cmd.Process.Signal(syscall.SIGSTOP) }, func() { s.cmd.Process.Signal(syscall.SIGCONT) }},
		{func() { links(c.cut) }, func() { links(c.heal) }},
	}
	fault := faults[round%len(faults)]
	fault.begin()
	time.Sleep(time.Second + time.Duration(rng.IntN(3000))*time.Millisecond)
	fault.end()
	h.awaitCommits(100)
}

// recordQueue creates the topic, and runs producers and consumers while during does. It then checks their history.
func recordQueue(t *testing.T, admin *client.Client, cluster []kgo.Opt, during func(*queueHistory)) *queueHistory {
	_, err := admin.CreateStream(t.Context(), "s")
	check(t, err)
	_, err = admin.CreateTopic(t.Context(), galgo.NamedID("s"), client.TopicSpec{Name: "queue", Partitions: queuePartitions})
	check(t, err)

	h := &queueHistory{t: t, cluster: cluster, acked: map[write]place{}, failures: map[string]int{}}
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
	during(h)
	stop()
	running.Wait()
	for open := []client.Transaction{{}}; len(open) > 0; time.Sleep(10 * time.Millisecond) {
		open, err = admin.Admin().Transactions(t.Context())
		check(t, err)
	}
	h.check(admin)
	return h
}

// inRounds calls round at least three times, and with TEST_TRANSACTIONS=10m for that long.
func inRounds(t *testing.T, round func(int)) {
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("TEST_TRANSACTIONS"), "0s"))
	check(t, err)
	for i, end := 0, time.Now().Add(duration); i < 3 || time.Now().Before(end); i++ {
		round(i)
	}
}

func TestTransactionsUnderFaults(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	store := directoryStore(t)
	c := newCuttableOn(t, nil, 3, store.onRequest("GALGO_KAFKA_ANONYMOUS_USER=iggy")...)
	c.start()
	admin, before := c.dial(0), int64(0)
	h := recordQueue(t, admin, []kgo.Opt{kgo.SeedBrokers(c.kafka...), kgo.Dialer(c.connect)}, func(h *queueHistory) {
		before = h.commits.Load()
		awaitBackup(t, admin, requestBackup(t, admin), true)
		inRounds(t, func(round int) { h.disturb(c, round) })
	})

	restored := newFleetOn(t, nil, 1, store.env...)
	restored.start()
	second := restored.dial(0)
	_, err := second.Admin().StartRestore(t.Context(), client.RestoreRequest{URL: store.url})
	check(t, err)
	awaitRestore(t, second)
	if counts, _ := h.checkLog(second); int64(len(counts)) < before {
		t.Errorf("the backup has %d transactions, but %d were committed before it", len(counts), before)
	}
}

// withKafka gives a node a listener for Kafka's clients, which need not sign in, and returns its address.
func withKafka(s *server) string {
	address := freeAddress(s.t)
	s.env = append(s.env, "GALGO_KAFKA_ENABLED=true", "IGGY_KAFKA_ADDRESS="+address, "GALGO_KAFKA_ANONYMOUS_USER=iggy")
	return address
}

// The cluster grows from one node to four under the load, and then each round moves a partition away from its primary.
func TestTransactionsWhilePartitionsMove(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newElastic(t, 4)
	var addresses []string
	for i := range c.nodes {
		addresses = append(addresses, withKafka(c.link(i)))
	}
	c.nodes[0].start()
	admin, stream, topic := c.nodes[0].dial(), galgo.NamedID("s"), galgo.NamedID("queue")
	placeOf := func(partition int) client.PartitionReplicas {
		r, err := admin.Admin().TopicReplicas(t.Context(), stream, topic)
		check(t, err)
		return r.Partitions[partition]
	}
	recordQueue(t, admin, []kgo.Opt{kgo.SeedBrokers(addresses[0])}, func(h *queueHistory) {
		for _, s := range c.nodes[1:] {
			startWith(s, "--join", c.peers[0])
		}
		settles(c.t, admin, 4, 3, 3*queuePartitions)
		inRounds(t, func(round int) {
			partition := round % queuePartitions
			leaving := cmp.Or(placeOf(partition).Primary, "n0")
			others := slices.DeleteFunc([]string{"n0", "n1", "n2", "n3"}, func(name string) bool { return name == leaving })
			until(t, "the move has begun", func() bool {
				err := admin.Admin().MovePartition(t.Context(), client.PartitionMove{Stream: stream, Topic: topic, Partition: uint32(partition), Nodes: others})
				if code, _ := galgo.CodeOf(err); code == galgo.CodeLifecycleBusy { // On a slow machine, the cluster's own move outlasts the server's wait.
					return false
				}
				check(t, err)
				return true
			})
			until(t, "the move has ended", func() bool { return !slices.Contains(placeOf(partition).Replicas, leaving) })
			h.awaitCommits(100)
		})
	})
}

func TestCommandsShowAndAbortATransaction(t *testing.T) {
	t.Parallel()
	c := newElastic(t, 1)
	address := withKafka(c.nodes[0])
	c.nodes[0].start()
	c.command(0, "stream create s", 0, "")
	c.command(0, "topic create s queue 1", 0, "")
	send := func(value string, options ...kgo.Opt) *kgo.Client {
		k, err := kgo.NewClient(append(options, kgo.SeedBrokers(address))...)
		check(t, err)
		if t.Cleanup(k.Close); len(options) > 0 {
			check(t, k.BeginTransaction())
		}
		check(t, k.ProduceSync(t.Context(), &kgo.Record{Topic: "s.queue", Value: []byte(value)}).FirstErr())
		return k
	}
	stuck := send("never", kgo.TransactionalID("stuck"), kgo.TransactionTimeout(time.Hour))
	send("later")
	const read = "consume s.queue --from start --to end"
	c.command(0, read, 0, `Later messages wait for the open transaction of "stuck"`)
	c.command(0, "transaction list -o json", 0, `"held_messages":2`)
	c.command(0, "transaction abort other --yes", 3, "no open transaction")
	c.command(0, "transaction abort stuck --yes", 0, "Aborted")
	if err := stuck.EndTransaction(t.Context(), kgo.TryCommit); err == nil {
		t.Error("the aborted transaction commits")
	}
	c.nodes.eventually(0, read, "later")
	if out, _ := c.nodes.run(0, read); strings.Contains(out, "never") || strings.Contains(out, "wait") {
		t.Error(out)
	}
}
