package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"galgo"
	"galgo/client"
)

// pool is a group of workers whose results are reported together: the producers or the consumers.
type pool struct {
	name    string
	workers []worker
	took    time.Duration
}

func (b *bench) newPool(name string, workers int) *pool {
	s := &pool{name: name, workers: make([]worker, workers)}
	for i := range s.workers {
		s.workers[i].progress = b.progress
	}
	return s
}

// run runs all workers at once, until all have ended or one fails.
func (s *pool) run(ctx context.Context, work func(ctx context.Context, i int, w *worker) error) error {
	g, ctx := errgroup.WithContext(ctx)
	start := time.Now()
	for i := range s.workers {
		g.Go(func() error { return work(ctx, i, &s.workers[i]) })
	}
	err := g.Wait()
	s.took = time.Since(start)
	return err
}

// worker holds the measurements of one goroutine. Only that goroutine writes to it.
type worker struct {
	latency  histogram
	messages uint64
	progress *progress
	_        [64]byte // keeps the next worker's counts off this cache line
}

func (w *worker) record(start time.Time, messages uint64) {
	w.latency.add(time.Since(start))
	w.messages += messages
	if w.progress != nil {
		w.progress.done.Add(messages)
	}
}

// quota is a number of messages or operations that workers share.
type quota struct{ left atomic.Int64 }

func newQuota(n uint64) *quota {
	q := &quota{}
	q.left.Store(int64(min(n, 1<<62)))
	return q
}

// take takes up to n from the quota, and returns how many it got.
func (q *quota) take(n int) int {
	left := q.left.Add(-int64(n))
	return int(max(0, int64(n)+min(left, 0)))
}

// pacer limits the combined rate of workers; nil means no limit. Its schedule is fixed from the
// start, so workers that fall behind catch up.
type pacer struct {
	start    time.Time
	interval float64 // ns from one message to the next
	messages atomic.Int64
}

func (b *bench) newPacer() *pacer {
	if b.f.rate == 0 {
		return nil
	}
	return &pacer{start: time.Now(), interval: float64(b.f.size) / float64(b.f.rate) * 1e9}
}

// due counts n more messages, and returns when the rate allows for them: the zero time without a limit.
func (p *pacer) due(n int) time.Time {
	if p == nil {
		return time.Time{}
	}
	return p.start.Add(time.Duration(min(float64(p.messages.Add(int64(n)))*p.interval, 1<<62)))
}

// awaitTime waits until due. It sleeps in steps, because a timer would allocate for each batch.
func awaitTime(ctx context.Context, due time.Time) error {
	for !due.IsZero() && time.Now().Before(due) {
		if err := ctx.Err(); err != nil {
			return err
		}
		time.Sleep(min(time.Until(due), 50*time.Millisecond))
	}
	return nil
}

// benchSender sends the batches of one worker. It reuses the same messages, so that building them
// is not measured.
type benchSender struct {
	b        *bench
	client   *client.Client
	own      []uint32
	turn     int
	messages []galgo.Message
	stamp    bool // put the send time into each message, for the end-to-end latency
}

// senders makes a sender for each batch that the connections have in flight.
func (b *bench) senders(connections []*client.Client, stamp bool) (all []*benchSender) {
	messages := b.messages()
	for number, c := range connections {
		for range b.f.inFlight {
			if stamp {
				messages = slices.Clone(messages)
			}
			all = append(all, &benchSender{b: b, client: c, own: b.partitionsOf(number), messages: messages, stamp: stamp})
		}
	}
	return all
}

// send sends a batch of n messages.
func (s *benchSender) send(ctx context.Context, w *worker, n int) error {
	to := galgo.Balanced()
	if !s.b.f.balanced {
		to = galgo.ToPartition(s.own[s.turn%len(s.own)])
		s.turn++
	}
	start := time.Now()
	if s.stamp {
		now := uint64(start.UnixMicro())
		for i := range n {
			s.messages[i].Timestamp = now
		}
	}
	if _, err := s.client.SendMessages(ctx, s.b.stream, s.b.topic, to, s.messages[:n]); err != nil {
		return err
	}
	w.record(start, uint64(n))
	return nil
}

func benchProduce(ctx context.Context, b *bench) ([]*pool, error) {
	if b.f.balanced {
		if err := b.readTopic(ctx); err != nil {
			return nil, err
		}
	}
	connections, err := b.connections(ctx, b.f.clients)
	defer closeClients(connections)
	if err != nil {
		return nil, err
	}
	s, err := b.produce(ctx, b.senders(connections, false))
	return []*pool{s}, err
}

// produce sends all messages.
func (b *bench) produce(ctx context.Context, senders []*benchSender) (*pool, error) {
	s, quota, pace := b.newPool("producers", len(senders)), newQuota(b.f.count), b.newPacer()
	return s, s.run(ctx, func(ctx context.Context, i int, w *worker) error {
		for n := quota.take(b.f.batch); n > 0; n = quota.take(b.f.batch) {
			if err := awaitTime(ctx, pace.due(n)); err != nil {
				return err
			}
			if err := senders[i].send(ctx, w, n); err != nil {
				return err
			}
		}
		return nil
	})
}

func (b *bench) messages() []galgo.Message {
	payload := make([]byte, b.f.size)
	rand.Read(payload) // never fails; random, so that nothing compresses it
	messages := make([]galgo.Message, b.f.batch)
	for i := range messages {
		messages[i] = galgo.Message{Payload: payload, Timestamp: uint64(time.Now().UnixMicro())}
		rand.Read(messages[i].ID[:])
	}
	return messages
}

func benchConsume(ctx context.Context, b *bench) (pools []*pool, err error) {
	if err := b.readTopic(ctx); err != nil {
		return nil, fmt.Errorf("nothing to consume: run galgo bench producer --keep first: %w", err)
	}
	b.f.partitions = b.found.PartitionsCount
	if b.f.count = min(b.f.count, b.found.MessagesCount); b.f.count == 0 {
		return nil, fmt.Errorf("topic %s of stream %s is empty: run galgo bench producer --keep first", b.f.topic, b.f.stream)
	}
	connections, err := b.connections(ctx, b.consumers())
	defer closeClients(connections)
	if err != nil {
		return nil, err
	}
	err = b.withReaders(ctx, connections, false, func(readers *benchReaders) error {
		pools, readers.pace = []*pool{readers.polls}, b.newPacer()
		return readers.run(ctx)
	})
	return pools, err
}

// consumers is the number of consumers that have a partition to poll.
func (b *bench) consumers() int { return min(cmp.Or(b.f.consumers, b.f.clients), int(b.f.partitions)) }

// benchBoth runs producers and consumers on separate connections. A rate limit applies to the
// producers.
func benchBoth(ctx context.Context, b *bench) (pools []*pool, err error) {
	if err := b.readTopic(ctx); err != nil {
		return nil, err
	}
	connections, err := b.connections(ctx, b.f.clients+b.consumers())
	defer closeClients(connections)
	if err != nil {
		return nil, err
	}
	senders := b.senders(connections[:b.f.clients], true)
	err = b.withReaders(ctx, connections[b.f.clients:], true, func(readers *benchReaders) error {
		var sends *pool
		readers.sending.Store(1)
		g, ctx := errgroup.WithContext(ctx)
		g.Go(func() (err error) {
			defer readers.sending.Store(0)
			sends, err = b.produce(ctx, senders)
			return err
		})
		g.Go(func() error { return readers.run(ctx) })
		err := g.Wait()
		readers.delays.took = readers.polls.took
		pools = []*pool{sends, readers.polls, readers.delays}
		return err
	})
	return pools, err
}

// benchEndToEnd makes each client alternate between sending a batch and polling its partitions. No
// backlog builds up, so the time from send to poll is the latency of the server.
func benchEndToEnd(ctx context.Context, b *bench) (pools []*pool, err error) {
	if err := b.readTopic(ctx); err != nil {
		return nil, err
	}
	connections, err := b.connections(ctx, b.f.clients)
	defer closeClients(connections)
	if err != nil {
		return nil, err
	}
	senders := b.senders(connections, true)
	err = b.withReaders(ctx, connections, true, func(readers *benchReaders) error {
		sends, quota, pace := b.newPool("producers", len(senders)), newQuota(b.f.count), b.newPacer()
		readers.sending.Store(int64(len(senders)))
		err := sends.run(ctx, func(ctx context.Context, i int, w *worker) error {
			reader := &readers.each[i]
			for n := quota.take(b.f.batch); n > 0; n = quota.take(b.f.batch) {
				if err := reader.pollUntil(ctx, pace.due(n)); err != nil {
					return err
				}
				if err := senders[i].send(ctx, w, n); err != nil {
					return err
				}
				if err := reader.catchUp(ctx); err != nil {
					return err
				}
			}
			readers.sending.Add(-1)
			return reader.drain(ctx)
		})
		readers.polls.took, readers.delays.took = sends.took, sends.took
		pools = []*pool{sends, readers.polls, readers.delays}
		return err
	})
	return pools, err
}

// benchOffsets stores offsets. Each worker is a consumer, and stores one offset after the other.
func benchOffsets(ctx context.Context, b *bench) ([]*pool, error) {
	b.f.size, b.f.batch = 1, 1
	for p := range b.f.partitions { // the server only stores the offset of an existing message
		if _, err := b.admin.SendMessages(ctx, b.stream, b.topic, galgo.ToPartition(p), b.messages()); err != nil {
			return nil, err
		}
	}
	quota := newQuota(b.f.count)
	var consumers atomic.Uint32
	s, err := b.each(ctx, b.f.clients, b.f.inFlight, func(ctx context.Context, c *client.Client, number int, w *worker) error {
		own := b.partitionsOf(number)
		consumer := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(consumers.Add(1))}
		for i := 0; quota.take(1) > 0; i++ {
			start := time.Now()
			if err := c.StoreOffset(ctx, consumer, b.stream, b.topic, own[i%len(own)], 0); err != nil {
				return err
			}
			w.record(start, 1)
		}
		return nil
	})
	if s != nil {
		s.name = "consumers"
	}
	return []*pool{s}, err
}
