//go:build linux

package test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

const kills = 20

// The server is killed under load, 20 times. galgo's own clients are idempotent and see no
// error: each message is stored exactly once, in order. A message of a stock client, which is not
// idempotent, is stored exactly once and at the acknowledged offset if it was acknowledged, and at most
// once if not.
func TestKilledAgainAndAgain(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s := newServer(t)
	s.start()
	ctx := context.Background()
	admin := s.dial(client.WithRetryBudget(5 * time.Minute))
	if _, err := admin.CreateStream(ctx, "s"); err != nil {
		t.Fatal(err)
	}
	if _, err := admin.CreateTopic(ctx, loadStream, client.TopicSpec{Name: "t", Partitions: 2, Options: []galgo.Header{
		client.TopicOption(galgo.OptionSegmentSize, galgo.Uint64Value(1<<20)),
	}}); err != nil {
		t.Fatal(err)
	}
	l := newLoad(t, s)
	// Dialing is not repeated, so all clients connect before the first kill.
	patient := client.WithRetryBudget(5 * time.Minute)
	for i := range 3 {
		c := s.dial(patient)
		l.wg.Go(func() { l.produce(c, i) })
		l.wg.Go(func() { l.produceRaw(i) })
	}
	creator := s.dial(patient)
	l.wg.Go(func() { l.createStreams(creator) })
	for range kills {
		l.awaitMore(150)
		s.kill()
		s.start()
	}
	l.awaitMore(150)
	l.end()
	if t.Failed() {
		t.Fatalf("%s", s.output)
	}
	l.verify(ctx, admin)
	l.verifyStreams(ctx, admin)
}

// load runs producers, and records their acknowledgements.
type load struct {
	t    *testing.T
	s    *server
	stop chan struct{}
	wg   sync.WaitGroup

	total atomic.Int64 // acknowledged messages, of both kinds

	mu        sync.Mutex
	numbers   [3]int            // acknowledged messages of each idempotent producer
	streams   int               // created one after the other
	acked     map[string]uint64 // raw: payload to offset
	uncertain map[string]bool   // raw: the outcome is unknown
}

// loadStream and loadTopic are where the producers send to. The topic needs two partitions.
var loadStream, loadTopic = galgo.NamedID("s"), galgo.NamedID("t")

// newLoad prepares a load. The server is for raw producers, and may be nil without them.
func newLoad(t *testing.T, s *server) *load {
	return &load{t: t, s: s, stop: make(chan struct{})}
}

// end stops the producers, and waits for their last answers.
func (l *load) end() {
	close(l.stop)
	l.wg.Wait()
}

func (l *load) stopped() bool {
	select {
	case <-l.stop:
		return true
	default:
		return false
	}
}

// awaitMore waits for n more acknowledgements, so that a kill comes under load.
func (l *load) awaitMore(n int64) {
	for start := l.total.Load(); l.total.Load() < start+n && !l.t.Failed(); {
		time.Sleep(time.Millisecond)
	}
}

// produce sends batches with galgo's client, which retries them idempotently.
func (l *load) produce(c *client.Client, producer int) {
	for next := 0; !l.stopped(); {
		batch := make([]galgo.Message, 1+next%7)
		for i := range batch {
			batch[i].Payload = fmt.Appendf(nil, "numbered %d %d", producer, next+i)
		}
		if _, err := c.SendMessages(context.Background(), loadStream, loadTopic, galgo.ToPartition(0), batch); err != nil {
			l.t.Errorf("numbered producer %d, message %d: %v", producer, next, err)
			return
		}
		next += len(batch)
		l.total.Add(int64(len(batch)))
		l.mu.Lock()
		l.numbers[producer] = next
		l.mu.Unlock()
	}
}

// createStreams creates one stream after the other. A request that is retried after a restart gets its
// first response. If it ran twice, it would fail, as the name is taken.
func (l *load) createStreams(c *client.Client) {
	for n := 0; !l.stopped(); n++ {
		if _, err := c.CreateStream(context.Background(), fmt.Sprint("created ", n)); err != nil {
			l.t.Errorf("stream %d: %v", n, err)
			return
		}
		l.mu.Lock()
		l.streams = n + 1
		l.mu.Unlock()
	}
}

// produceRaw sends single messages as a stock client does, and never retries.
func (l *load) produceRaw(producer int) {
	var c *rawClient
	for next := 0; !l.stopped(); {
		if c == nil {
			var err error
			if c, err = dialRaw(l.s.address); err != nil {
				time.Sleep(time.Millisecond)
				continue
			}
		}
		payload := fmt.Sprintf("raw %d %d", producer, next)
		next++
		offset, err := c.send("s", "t", 1, payload)
		l.mu.Lock()
		if l.acked == nil {
			l.acked, l.uncertain = map[string]uint64{}, map[string]bool{}
		}
		if err == nil {
			l.acked[payload] = offset
			l.total.Add(1)
		} else {
			l.uncertain[payload] = true
		}
		l.mu.Unlock()
		if err != nil && !errors.Is(err, &galgo.Error{Code: galgo.CodeTransientNotAccepted}) {
			c.conn.Close()
			c = nil
		}
	}
	if c != nil {
		c.conn.Close()
	}
}

func (l *load) verifyStreams(ctx context.Context, c *client.Client) {
	all, err := c.Streams(ctx)
	if err != nil {
		l.t.Fatal(err)
	}
	found := map[string]int{}
	for _, s := range all {
		found[s.Name]++
	}
	for n := range l.streams {
		if found[fmt.Sprint("created ", n)] != 1 {
			l.t.Errorf("stream %d is there %d times", n, found[fmt.Sprint("created ", n)])
		}
	}
	l.t.Logf("%d streams created once each", l.streams)
}

func (l *load) verify(ctx context.Context, c *client.Client) {
	seen := [3]int{}
	readAll(ctx, l.t, c, loadStream, loadTopic, 0, func(offset uint64, payload string) {
		var producer, number int
		if _, err := fmt.Sscanf(payload, "numbered %d %d", &producer, &number); err != nil {
			l.t.Fatalf("offset %d holds %q, which nobody sent", offset, payload)
		}
		if number != seen[producer] {
			l.t.Fatalf("offset %d: message %d of producer %d where %d was due: lost, repeated or out of order", offset, number, producer, seen[producer])
		}
		seen[producer]++
	})
	for p, n := range l.numbers {
		if seen[p] < n {
			l.t.Errorf("producer %d: %d messages are there, %d were acknowledged", p, seen[p], n)
		}
	}
	found := map[string]uint64{}
	readAll(ctx, l.t, c, loadStream, loadTopic, 1, func(offset uint64, payload string) {
		if at, twice := found[payload]; twice {
			l.t.Fatalf("%q is at offset %d and again at %d", payload, at, offset)
		}
		if _, ok := l.acked[payload]; !ok && !l.uncertain[payload] {
			l.t.Fatalf("offset %d holds %q, which nobody sent", offset, payload)
		}
		found[payload] = offset
	})
	for payload, offset := range l.acked {
		if at, ok := found[payload]; !ok || at != offset {
			l.t.Fatalf("%q was acknowledged at offset %d, found %v at %d", payload, offset, ok, at)
		}
	}
	l.t.Logf("%v numbered messages exactly once, %d of %d raw ones acknowledged, %d in doubt", l.numbers, len(l.acked), len(found), len(l.uncertain))
}

// readAll reads a partition from offset 0 to its end, and fails if an offset is missing.
func readAll(ctx context.Context, t *testing.T, c *client.Client, stream, topic galgo.Identifier, partition uint32, see func(uint64, string)) {
	t.Helper()
	for next := uint64(0); ; {
		b, err := c.Poll(ctx, client.PollRequest{
			Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: stream, Topic: topic,
			Partition: partition, Strategy: galgo.FromOffset(next), Count: 1000,
		})
		if err != nil {
			t.Fatal(err)
		}
		if b.Len() == 0 {
			return
		}
		if err := b.Verify(); err != nil {
			t.Fatal(err)
		}
		for m := range b.Messages() {
			if m.Offset != next {
				t.Fatalf("partition %d: offset %d where %d was due", partition, m.Offset, next)
			}
			see(m.Offset, string(m.Payload))
			next++
		}
	}
}
