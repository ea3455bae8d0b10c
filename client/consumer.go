package client

import (
	"context"
	"fmt"
	"time"

	"galgo"
	"galgo/internal/bookmark"
)

// Defaults of a Consumer.
const (
	pollCountDefault    = 1000
	pollIntervalDefault = 100 * time.Millisecond
	pollDelayMin        = time.Millisecond
)

// ConsumerSpec says what a Consumer reads.
type ConsumerSpec struct {
	Consumer  galgo.Consumer
	Stream    galgo.Identifier
	Topic     galgo.Identifier
	Partition uint32
	// Start is where to begin. The zero value is [galgo.FromNext]: after the stored offset,
	// or at the first message if none is stored.
	Start  galgo.PollingStrategy
	Commit CommitMode
	// CommitInterval is the interval of CommitAtIntervals; 0 is 1 s.
	CommitInterval time.Duration
	// Count is the most messages of a batch; 0 is 1000.
	Count uint32
	// PollInterval is the longest pause between polls while there are no messages; 0 is
	// 100 ms. The first pause is 1 ms, and each is twice as long as the one before.
	PollInterval time.Duration
	// OnOutage is called with the reason each time that the client has tried in vain for its
	// retry budget. The consumer goes on trying, until the context ends.
	OnOutage func(error)
	// Resumes says that the offset of Start is a place that was reached before, for example one
	// kept in a database. If the partition ends before it for 10 s, calls return
	// [ErrPartitionChanged]. Without Resumes the consumer waits until that offset comes.
	Resumes bool
}

// Consumer reads the messages of one partition in order. It outlasts any outage of the
// servers. Only one goroutine may use it.
//
// If the partition is purged, or it or its topic is made anew, the consumer goes on with the
// first new message. If the partition has lost only some of what was read, as after a restore,
// or a poll finds it deleted, calls return [ErrPartitionChanged].
//
// If a partition is purged and filled again during a commit or in the 100 ms before it, the old
// offset may be stored. The next poll deletes it. If the process ends before that poll, the next
// one skips the new messages up to that offset.
type Consumer struct {
	spec        ConsumerSpec
	policy      commitPolicy
	strategy    galgo.PollingStrategy
	batch       Batch
	position    position
	beforeBatch position // position before the batch
	cursor      cursor
	awaitsStart bool // the partition has not reached the offset of Start yet
}

// NewConsumer makes a consumer. It asks the server for nothing until Next or Run.
func (c *Client) NewConsumer(spec ConsumerSpec) *Consumer {
	if spec.Start == (galgo.PollingStrategy{}) {
		spec.Start = galgo.FromNext()
	}
	pollDefaults(&spec.Count, &spec.PollInterval)
	return &Consumer{
		spec: spec, policy: newCommitPolicy(spec.Commit, spec.CommitInterval), strategy: spec.Start,
		awaitsStart: spec.Start.Kind == galgo.PollFromOffset && !spec.Resumes,
		cursor: cursor{client: c, request: PollRequest{
			Consumer: spec.Consumer, Stream: spec.Stream, Topic: spec.Topic, Partition: spec.Partition,
			Count: spec.Count, AutoCommit: spec.Commit == CommitOnPoll,
		}},
	}
}

func pollDefaults(count *uint32, interval *time.Duration) {
	if *count == 0 {
		*count = pollCountDefault
	}
	if *interval <= 0 {
		*interval = pollIntervalDefault
	}
}

// Next waits for messages and returns the next batch, which has at least one. The batch is
// valid until the next call of Next, which also takes it for processed.
func (k *Consumer) Next(ctx context.Context) (*Batch, error) {
	if k.policy.dueOnNext() {
		if err := retryOutages(ctx, k.spec.OnOutage, k.commitBeforePoll); err != nil {
			return nil, err
		}
	}
	for delay := pollDelayMin; ; delay = min(2*delay, k.spec.PollInterval) {
		if err := retryOutages(ctx, k.spec.OnOutage, k.poll); err != nil {
			return nil, err
		}
		if k.batch.Len() > 0 {
			k.advance()
			return &k.batch, nil
		}
		if err := sleep(ctx, min(delay, k.spec.PollInterval)); err != nil {
			return nil, err
		}
	}
}

func (k *Consumer) poll(ctx context.Context) error {
	if k.awaitsStart {
		return k.awaitStart(ctx)
	}
	v, err := k.cursor.poll(ctx, k.strategy, &k.batch)
	if v == bookmark.Anew {
		k.strategy, k.position, k.cursor.bookmark = galgo.FromFirst(), position{}, bookmark.Bookmark{}
	}
	return k.failure(v, err)
}

// awaitStart polls, and takes a partition that ends before Start for one that has yet to grow.
func (k *Consumer) awaitStart(ctx context.Context) error {
	if _, err := k.cursor.fetch(ctx, k.strategy, &k.batch); err != nil {
		return err
	}
	if k.batch.Len() == 0 && k.batch.CurrentOffset+1 < k.strategy.Value {
		return nil
	}
	k.awaitsStart = false
	return k.failure(k.cursor.classify(ctx, k.strategy, &k.batch))
}

// failure is the error of a poll or a store, with ErrPartitionChanged where that is the cause.
func (k *Consumer) failure(v bookmark.Verdict, err error) error {
	if v == bookmark.Changed {
		return &Error{Call: describe("consume", k.spec.Stream, "/", k.spec.Topic, "/", k.spec.Partition), Err: ErrPartitionChanged}
	}
	if e, ok := err.(*Error); ok && isGone(err) && k.cursor.bookmark.Covers(0) {
		e.Err = fmt.Errorf("%w: %w", e.Err, ErrPartitionChanged)
	}
	return err
}

// advance moves the consumer behind the batch. Next polls continue by offset, so they do
// not depend on the offset that is stored.
func (k *Consumer) advance() {
	k.beforeBatch = k.position
	k.position.last, k.position.dirty = k.batch.LastOffset(), k.spec.Commit != CommitOnPoll
	k.strategy = k.position.next()
}

// Commit stores the offset of the last message that was processed, if it is not stored yet.
func (k *Consumer) Commit(ctx context.Context) error {
	if err := k.commit(ctx, false); err != nil {
		return err
	}
	return k.cursor.finishCheck(ctx)
}

func (k *Consumer) commitBeforePoll(ctx context.Context) error { return k.commit(ctx, true) }

func (k *Consumer) commit(ctx context.Context, pollFollows bool) error {
	if k.position.dirty {
		if err := k.store(ctx, k.position.last, pollFollows); err != nil {
			return err
		}
		k.position.dirty = false
	}
	k.policy.done()
	return nil
}

// CommitOffset stores an offset, for example when only a part of a batch was processed.
// It stores nothing if the partition has begun anew since the last batch.
func (k *Consumer) CommitOffset(ctx context.Context, offset uint64) error {
	return k.store(ctx, offset, false)
}

func (k *Consumer) store(ctx context.Context, offset uint64, pollFollows bool) error {
	v, err := k.cursor.store(ctx, offset, pollFollows)
	if refused(err, galgo.CodeInvalidOffset) && k.cursor.bookmark.Covers(offset) {
		return nil // the message was there: the next poll finds out what has happened
	}
	return k.failure(v, err)
}

// Run calls handle for each message, until handle returns an error or ctx ends, and returns
// that error. The memory of a message is used again after handle returns. Before Run returns
// it stores the offset of the last message that was handled, if the mode does not forbid it;
// after the end of ctx this takes 2 s at most.
func (k *Consumer) Run(ctx context.Context, handle func(context.Context, galgo.Message) error) error {
	for {
		b, err := k.Next(ctx)
		if err == nil {
			err = k.handle(ctx, b, handle)
		}
		if err != nil {
			return k.policy.finish(ctx, err, k.Commit)
		}
	}
}

func (k *Consumer) handle(ctx context.Context, b *Batch, handle func(context.Context, galgo.Message) error) error {
	keeps := k.spec.Commit != CommitOnPoll
	if keeps {
		k.position = k.beforeBatch
	}
	for m := range b.Messages() {
		if err := handle(ctx, m); err != nil {
			k.strategy = galgo.FromOffset(m.Offset) // it was not handled: it comes again
			return err
		}
		if keeps {
			k.position.mark(m.Offset)
		}
		if k.policy.dueOnMessage() {
			if err := retryOutages(ctx, k.spec.OnOutage, k.commitBeforePoll); err != nil {
				k.strategy = k.position.next()
				return err
			}
		}
	}
	return nil
}
