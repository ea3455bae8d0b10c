package client

import (
	"context"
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
}

// Consumer reads the messages of one partition in order. It outlasts any outage of the
// servers. Only one goroutine may use it.
//
// If the partition is purged, or it or its topic is made anew, the consumer goes on with the
// first new message. If it has lost only some of what was read, as after a restore, or ends
// before Start for 10 s, calls return [ErrPartitionChanged]. To notice this the consumer polls
// its last message again: after a batch, before a commit, and once a second while it waits.
type Consumer struct {
	client      *Client
	spec        ConsumerSpec
	clock       commitPolicy
	strategy    galgo.PollingStrategy
	batch       Batch
	position    position
	beforeBatch position // position before the batch
	mark        bookmark.Bookmark
	stores      bool // it may have stored an offset
}

// NewConsumer makes a consumer. It asks the server for nothing until Next or Run.
func (c *Client) NewConsumer(spec ConsumerSpec) *Consumer {
	if spec.Start == (galgo.PollingStrategy{}) {
		spec.Start = galgo.FromNext()
	}
	pollDefaults(&spec.Count, &spec.PollInterval)
	return &Consumer{
		client: c, spec: spec, clock: newCommitPolicy(spec.Commit, spec.CommitInterval), strategy: spec.Start, stores: spec.Commit == CommitOnPoll,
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
	if k.clock.dueOnNext() {
		if err := outlast(ctx, k.spec.OnOutage, k.Commit); err != nil {
			return nil, err
		}
	}
	for delay := pollDelayMin; ; delay = min(2*delay, k.spec.PollInterval) {
		if err := outlast(ctx, k.spec.OnOutage, k.poll); err != nil {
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
	err := k.client.PollInto(ctx, PollRequest{
		Consumer: k.spec.Consumer, Stream: k.spec.Stream, Topic: k.spec.Topic, Partition: k.spec.Partition,
		Strategy: k.strategy, Count: k.spec.Count, AutoCommit: k.spec.Commit == CommitOnPoll,
	}, &k.batch)
	if err != nil {
		return err
	}
	v, err := k.batch.judge(&k.mark, k.peek(ctx), k.strategy)
	if err != nil {
		return err
	}
	return k.follow(ctx, v)
}

func (k *Consumer) peek(ctx context.Context) bookmark.Peek {
	return k.client.peek(ctx, k.spec.Stream, k.spec.Topic, k.spec.Partition)
}

// follow moves the consumer to the start of a partition that has begun anew.
func (k *Consumer) follow(ctx context.Context, v bookmark.Verdict) error {
	switch v {
	case bookmark.Changed:
		return k.changed()
	case bookmark.Anew:
		// A poll or a commit may have stored an offset there, behind messages that nobody has read.
		if k.stores {
			err := k.client.DeleteOffset(ctx, k.spec.Consumer, k.spec.Stream, k.spec.Topic, k.spec.Partition)
			if err != nil && !refused(err, galgo.CodeConsumerOffsetNotFound) {
				return err
			}
		}
		k.strategy, k.position, k.mark = galgo.FromFirst(), position{}, bookmark.Bookmark{}
	}
	return nil
}

func (k *Consumer) changed() error {
	return &Error{Call: describe("consume", k.spec.Stream, "/", k.spec.Topic, "/", k.spec.Partition), Err: ErrPartitionChanged}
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
	if k.position.dirty {
		if err := k.CommitOffset(ctx, k.position.last); err != nil {
			return err
		}
		k.position.dirty = false
	}
	k.clock.done()
	return nil
}

// CommitOffset stores an offset, for example when only a part of a batch was processed.
// It stores nothing if the partition has begun anew since the last batch.
func (k *Consumer) CommitOffset(ctx context.Context, offset uint64) error {
	v, err := k.mark.Check(k.peek(ctx))
	switch {
	case err != nil || v == bookmark.Anew:
		return err
	case v == bookmark.Changed:
		return k.changed()
	}
	k.stores = true
	err = k.client.StoreOffset(ctx, k.spec.Consumer, k.spec.Stream, k.spec.Topic, k.spec.Partition, offset)
	if refused(err, galgo.CodeInvalidOffset) && k.mark.Covers(offset) {
		return nil // the message was there: the next poll finds out what has happened
	}
	return err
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
			return k.clock.finish(ctx, err, k.Commit)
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
		if k.clock.dueOnMessage() {
			if err := outlast(ctx, k.spec.OnOutage, k.Commit); err != nil {
				k.strategy = k.position.next()
				return err
			}
		}
	}
	return nil
}
