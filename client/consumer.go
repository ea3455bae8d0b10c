package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"galgo"
	"galgo/internal/api/bookmark"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/sys/clock"
)

// Defaults of a Consumer.
const (
	pollCountDefault    = 1000
	pollIntervalDefault = 100 * time.Millisecond
	pollDelayMin        = time.Millisecond
)

// ConsumerSpec selects the partition that a Consumer reads, where it starts, and when it commits.
type ConsumerSpec struct {
	Consumer  galgo.Consumer // if zero, no offset is read or stored
	Stream    galgo.Identifier
	Topic     galgo.Identifier
	Partition uint32
	// Start is where to begin. The zero value is [galgo.FromNext]: after the stored offset,
	// or at the first message if none is stored.
	Start  galgo.PollingStrategy
	Commit CommitMode
	// CommitInterval is the interval of CommitAtIntervals; 0 means 1 s.
	CommitInterval time.Duration
	// Count is the maximum number of messages per batch; 0 means 1000.
	Count uint32
	// PollInterval is the longest pause between polls if the consumer cannot wait at the server, as over QUIC and
	// at Apache Iggy; 0 means 100 ms. The first pause is 1 ms, and each is twice as long as the one before.
	PollInterval time.Duration
	// OnOutage is called with the error each time that a call fails for the whole retry budget. The
	// consumer keeps retrying until the context is done.
	OnOutage func(error)
	// OnLost is called if messages were deleted before they were read. Without it, Next and Run return the error, and can be
	// called again.
	OnLost func(*LostError)
	// Resumes says that the offset in Start was reached before, for example if it was saved in a
	// database. If the partition ends before that offset for 10 s, calls return
	// [ErrPartitionChanged]. Without Resumes the consumer waits for the partition to reach the
	// offset.
	Resumes bool
}

// Consumer reads the messages of one partition in order. It retries through any outage of the
// servers. It is not safe for concurrent use.
//
// If the partition is purged, or the partition or its topic is recreated, the consumer continues
// with the first new message, after a [LostError] if unread ones may be gone. If the partition has lost only some of
// the messages that were read, as after a restore, or a poll finds it deleted, calls return [ErrPartitionChanged].
//
// At Apache Iggy, if a partition is purged and refilled during a commit or in the 100 ms before it, the old offset
// may be stored. The next poll deletes it. If the process exits before that poll, the next consumer
// skips the new messages up to that offset.
type Consumer struct {
	spec        ConsumerSpec
	policy      commitPolicy
	strategy    galgo.PollingStrategy
	batch       Batch
	position    position
	beforeBatch position // position before the batch
	cursor      cursor
	waiter      waiter
	awaitsStart bool // the partition has not reached the offset of Start yet
}

// NewConsumer returns a consumer. It sends no request until Next or Run is called.
func (c *Client) NewConsumer(spec ConsumerSpec) *Consumer {
	if spec.Consumer == (galgo.Consumer{}) && spec.Commit == CommitOnNext {
		spec.Commit = CommitManually
	}
	if spec.Start == (galgo.PollingStrategy{}) && spec.Consumer != (galgo.Consumer{}) {
		spec.Start = galgo.FromNext()
	}
	pollDefaults(&spec.Count, &spec.PollInterval)
	return &Consumer{
		spec: spec, policy: newCommitPolicy(spec.Commit, spec.CommitInterval), strategy: spec.Start, waiter: waiter{client: c},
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

// Next waits for messages and returns the next batch, which is never empty. The batch is valid
// until the next call of Next, which also marks it as processed.
func (k *Consumer) Next(ctx context.Context) (*Batch, error) {
	if k.policy.dueOnNext() {
		if err := retryOutages(ctx, k.spec.OnOutage, k.commitBeforePoll); err != nil {
			return nil, err
		}
	}
	var backoff clock.Backoff
	for {
		err := retryOutages(ctx, k.spec.OnOutage, k.poll)
		lost, isLoss := errors.AsType[*LostError](err)
		if isLoss {
			k.skip(lost)
		}
		err = handleLoss(err, k.spec.OnLost)
		if err != nil {
			return nil, err
		}
		if k.batch.Len() > 0 {
			k.waiter.misled = false
			k.advance()
			return &k.batch, nil
		}
		if err := k.waiter.pause(ctx, k.awaited(), backoff.Next(pollDelayMin, k.spec.PollInterval)); err != nil {
			return nil, err
		}
	}
}

// skip moves the consumer past lost messages. One that polls from its stored offset is moved by the server.
func (k *Consumer) skip(lost *LostError) {
	k.batch.count, k.batch.records = 0, nil
	if k.strategy.Kind == galgo.PollFromOffset {
		k.strategy.Value = lost.Offset + lost.Count
	}
}

// awaited returns what an idle consumer waits for. Only an offset or the stored offset can be named, so a consumer that
// has found nothing at another start waits for the next message.
func (k *Consumer) awaited() wire.FetchRequest {
	from := k.strategy
	if from.Kind != galgo.PollFromOffset && from.Kind != galgo.PollNext {
		from = galgo.FromOffset(0)
		if current := k.batch.CurrentOffset; current > 0 {
			from.Value = current + 1
		}
	}
	return wire.FetchRequest{
		Consumer: cmp.Or(k.spec.Consumer, anonymous), Stream: k.spec.Stream, Topic: k.spec.Topic,
		Targets: []wire.FetchTarget{{Partition: k.spec.Partition, Strategy: from}},
	}
}

func (k *Consumer) poll(ctx context.Context) error {
	if k.awaitsStart {
		return k.awaitStart(ctx)
	}
	v, err := k.cursor.poll(ctx, k.strategy, &k.batch)
	if v == bookmark.Recreated && k.strategy.Kind == galgo.PollFromOffset { // With any other strategy it has read nothing yet.
		k.strategy, k.position, k.cursor.bookmark = galgo.FromFirst(), position{}, bookmark.Bookmark{}
	}
	return k.failure(v, err)
}

// awaitStart polls, but treats a partition that ends before Start as one that has not grown that
// far yet, not as changed.
func (k *Consumer) awaitStart(ctx context.Context) error {
	if _, err := k.cursor.fetch(ctx, k.strategy, &k.batch); err != nil {
		return err
	}
	if k.cursor.watch.isOutdated { // It has lost nothing before its start.
		k.cursor.watch = lossWatch{}
		return nil
	}
	if k.batch.Len() == 0 && k.batch.CurrentOffset+1 < k.strategy.Value {
		return nil
	}
	k.awaitsStart = false
	v, err := k.cursor.classify(ctx, k.strategy, &k.batch)
	if v == bookmark.Same {
		k.cursor.watch.passOn(&k.batch)
	}
	return k.failure(v, err)
}

// failure returns the error of a poll or a commit, wrapping ErrPartitionChanged if that is the
// cause.
func (k *Consumer) failure(v bookmark.Verdict, err error) error {
	if v == bookmark.Changed {
		return &Error{Call: describe("consume", k.spec.Stream, "/", k.spec.Topic, "/", k.spec.Partition), Err: ErrPartitionChanged}
	}
	if e, ok := err.(*Error); ok && isGone(err) && k.cursor.bookmark.Covers(0) {
		e.Err = fmt.Errorf("%w: %w", e.Err, ErrPartitionChanged)
	}
	return err
}

// advance moves the consumer past the batch. Later polls continue by offset, so they do not depend
// on the stored offset.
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

// CommitOffset stores an offset, for example when only a part of a batch was processed. It stores
// nothing if the partition was purged or recreated since the last batch.
func (k *Consumer) CommitOffset(ctx context.Context, offset uint64) error {
	return k.store(ctx, offset, false)
}

func (k *Consumer) store(ctx context.Context, offset uint64, pollFollows bool) error {
	v, err := k.cursor.store(ctx, offset, pollFollows)
	if refused(err, galgo.CodeInvalidOffset) && k.cursor.bookmark.Covers(offset) {
		return nil // the offset existed, so the partition has changed; the next poll detects how
	}
	return k.failure(v, err)
}

// Run calls handle for each message, until handle returns an error or ctx is done, and returns that
// error. The memory of a message is reused after handle returns. Before Run returns it stores the
// offset of the last handled message, unless the mode is CommitManually or CommitOnPoll. If ctx is
// done, that commit takes at most 2 s.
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
			k.strategy, k.cursor.watch.next = galgo.FromOffset(m.Offset), m.Offset // redeliver the message that failed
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
