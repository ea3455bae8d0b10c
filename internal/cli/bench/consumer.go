package bench

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/client"
)

// pollPause is how long a consumer waits after polls without messages.
const pollPause = 100 * time.Microsecond

// readerPool are the consumers of a benchmark. Each partition is polled by one of them.
type readerPool struct {
	each   []reader
	polls  *pool
	delays *pool // from send to poll; nil if the messages are those of an earlier run
	pace   *pacer
	want   uint64
	got    atomic.Uint64
	// sending counts the producers that may still send. While it is above 0, an empty poll does not
	// end a consumer.
	sending atomic.Int64
}

// reader is one consumer.
type reader struct {
	all    *readerPool
	number int
	client *client.Client
	next   []client.PollRequest // for each of its partitions
	batch  client.Batch
}

// withReaders makes a consumer of each connection and calls run. If live is set they read the
// messages sent from now on, and otherwise the existing ones. With a consumer group, the group
// exists until run returns.
func (b *Bench) withReaders(ctx context.Context, connections []*client.Client, live bool, run func(*readerPool) error) (err error) {
	n := len(connections)
	all := &readerPool{each: make([]reader, n), polls: b.newPool("consumers", n), want: b.cfg.Count}
	ends := map[uint32]uint64{}
	if live {
		all.delays = &pool{name: "send to poll", workers: make([]worker, n)}
		for _, p := range b.found.Partitions {
			if p.MessagesCount > 0 {
				ends[p.ID] = p.CurrentOffset + 1
			}
		}
	}
	consumer := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}
	assignments := make([][]uint32, n)
	if b.cfg.Group {
		// A new group has no offsets or members left over from other runs.
		consumer = galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NamedID("bench-" + rand.Text())}
		if _, err := b.admin.CreateConsumerGroup(ctx, b.stream, b.topic, consumer.ID.Name); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, b.deleteGroup(ctx, consumer.ID)) }()
		if assignments, err = b.join(ctx, connections, consumer.ID); err != nil {
			return err
		}
	} else {
		for p := range b.cfg.Partitions {
			assignments[int(p)%n] = append(assignments[int(p)%n], p)
		}
	}
	for i, c := range connections {
		all.each[i] = reader{all: all, number: i, client: c}
		for _, p := range assignments[i] {
			from := galgo.FromFirst()
			if end, ok := ends[p]; ok {
				from = galgo.FromOffset(end)
			}
			all.each[i].next = append(all.each[i].next, client.PollRequest{
				Consumer: consumer, Stream: b.stream, Topic: b.topic, Partition: p, Strategy: from, Count: uint32(b.cfg.BatchSize), AutoCommit: b.cfg.Group,
			})
		}
	}
	return run(all)
}

// join makes all connections members of a group, and returns their assignments once every partition
// is assigned. So the benchmark measures no rebalance.
func (b *Bench) join(ctx context.Context, members []*client.Client, group galgo.Identifier) ([][]uint32, error) {
	for _, c := range members {
		if err := c.JoinConsumerGroup(ctx, b.stream, b.topic, group); err != nil {
			return nil, err
		}
	}
	assignments := make([][]uint32, len(members))
	for start := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		for i, c := range members {
			a, _, err := c.SyncConsumerGroup(ctx, b.stream, b.topic, group)
			if err != nil {
				return nil, err
			}
			assignments[i] = a.Partitions
		}
		owned := len(slices.Concat(assignments...))
		if owned == int(b.cfg.Partitions) {
			return assignments, nil
		}
		if time.Since(start) > b.cfg.Timeout {
			return nil, fmt.Errorf("group %s has assigned %d of %d partitions after %v: try a longer --timeout", group.Name, owned, b.cfg.Partitions, b.cfg.Timeout)
		}
	}
}

func (b *Bench) deleteGroup(ctx context.Context, group galgo.Identifier) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), b.cfg.Timeout)
	defer cancel()
	return b.admin.DeleteConsumerGroup(ctx, b.stream, b.topic, group)
}

// run runs all consumers until they have finished.
func (all *readerPool) run(ctx context.Context) error {
	return all.polls.run(ctx, func(ctx context.Context, i int, _ *worker) error { return all.each[i].drain(ctx) })
}

func (r *reader) finished() bool { return len(r.next) == 0 || r.all.got.Load() >= r.all.want }

// drain polls until the consumers have all messages, or this consumer's partitions can get no more.
func (r *reader) drain(ctx context.Context) error {
	for !r.finished() {
		found, _, err := r.round(ctx)
		if err != nil {
			return err
		}
		if !found && !r.finished() {
			time.Sleep(pollPause)
		}
	}
	return nil
}

// catchUp polls until it has seen the last message of each partition.
func (r *reader) catchUp(ctx context.Context) error {
	for {
		if _, behind, err := r.round(ctx); err != nil || !behind {
			return err
		}
	}
}

// pollUntil polls until the next send is due, so that the messages of other clients are not delayed
// by the rate limit.
func (r *reader) pollUntil(ctx context.Context, due time.Time) error {
	for !r.finished() && time.Now().Before(due) {
		if err := r.catchUp(ctx); err != nil {
			return err
		}
		time.Sleep(pollPause)
	}
	return awaitTime(ctx, due)
}

// round polls each partition once, and drops the partitions that are fully read and can get no more
// messages. found reports whether any poll returned messages, and behind whether such a partition
// has further unread messages.
func (r *reader) round(ctx context.Context) (found, behind bool, err error) {
	final := r.all.sending.Load() == 0 // read before the polls, so that they see every message that was sent
	for i := 0; i < len(r.next) && !r.finished(); i++ {
		if err := r.poll(ctx, &r.next[i]); err != nil {
			return false, false, err
		}
		if r.batch.Len() > 0 {
			found, behind = true, behind || r.batch.LastOffset() < r.batch.CurrentOffset
		} else if final {
			r.next = slices.Delete(r.next, i, i+1)
			i--
		}
	}
	return found, behind, nil
}

// poll polls one batch, and advances request to the next.
func (r *reader) poll(ctx context.Context, request *client.PollRequest) error {
	start := time.Now()
	if err := r.client.PollInto(ctx, *request, &r.batch); err != nil {
		return err
	}
	member := request.Consumer.Kind == galgo.ConsumerGroup
	if member && r.batch.PartitionID != request.Partition {
		return fmt.Errorf("consumer %d has lost partition %d, as its group rebalanced during the run: run the benchmark again", r.number, request.Partition)
	}
	n := uint64(r.batch.Len())
	if n == 0 {
		return nil
	}
	r.all.polls.workers[r.number].record(start, n)
	r.all.got.Add(n)
	if r.all.delays != nil {
		for first := range r.batch.Messages() {
			r.all.delays.workers[r.number].record(time.UnixMicro(int64(first.Timestamp)), n)
			break
		}
	}
	request.Strategy = galgo.FromOffset(r.batch.LastOffset() + 1)
	if member {
		request.Strategy = galgo.FromNext()
	}
	return awaitTime(ctx, r.all.pace.due(int(n)))
}
