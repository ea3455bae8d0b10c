package client

import (
	"context"
	"errors"
	"iter"

	"galgo"
	"galgo/internal/bookmark"
)

// ErrPartitionChanged ends a [Consumer] whose place is not one of the partition, as after a
// restore from a backup. Only the caller knows which messages it wants again.
var ErrPartitionChanged = errors.New("client: the partition has changed since it was read: it is deleted, has another message at the consumer's position, " +
	"or ends before that position; create a new consumer with a Start")

// cursor polls and stores for one consumer in one partition, and notices when the partition begins anew.
//
// The protocol cannot make a store depend on that. So an offset may land in a new partition, behind
// messages that nobody has read. The next poll finds that out, and deletes the offset.
type cursor struct {
	client   *Client
	request  PollRequest // without a strategy
	bookmark bookmark.Bookmark

	stored    bool // an offset may have been stored since a poll last found the same partition
	unchecked bool // and that store has left its check to the next poll
}

// poll fills a batch. It leaves it empty unless the messages continue those that were read before.
func (p *cursor) poll(ctx context.Context, from galgo.PollingStrategy, b *Batch) (bookmark.Verdict, error) {
	v, err := p.pollChecked(ctx, from, b)
	if v == bookmark.Same {
		p.stored, p.unchecked = false, false
		return v, nil
	}
	b.count, b.records = 0, nil
	if err != nil {
		return v, err
	}
	return p.undoStore(ctx, v)
}

func (p *cursor) pollChecked(ctx context.Context, from galgo.PollingStrategy, b *Batch) (bookmark.Verdict, error) {
	if newer, ok := p.bookmark.Newer(from); ok {
		if served, err := p.fetch(ctx, newer, b); !served {
			return bookmark.Unsure, err
		}
		if p.bookmark.GotNewer(b.Len(), b.last) {
			return bookmark.Same, nil
		}
	}
	if served, err := p.fetch(ctx, from, b); !served {
		return bookmark.Unsure, err
	}
	return p.classify(ctx, from, b)
}

// classify says whether a batch that was polled from a place continues what was read before.
func (p *cursor) classify(ctx context.Context, from galgo.PollingStrategy, b *Batch) (bookmark.Verdict, error) {
	for first := range b.Messages() {
		return p.bookmark.Got(p.peek(ctx), first, b.last)
	}
	if p.stored && p.bookmark.Covers(0) {
		return p.bookmark.Confirm(p.peek(ctx))
	}
	return p.bookmark.GotNone(p.peek(ctx), from, b.CurrentOffset)
}

// fetch polls once. A member of a group that has lost the partition is not served.
func (p *cursor) fetch(ctx context.Context, from galgo.PollingStrategy, b *Batch) (served bool, err error) {
	r := p.request
	r.Strategy = from
	err = p.client.PollInto(ctx, r, b)
	p.stored = p.stored || r.AutoCommit && (err != nil || b.Len() > 0)
	if err != nil || b.Len() == 0 && b.PartitionID != r.Partition {
		return false, err
	}
	p.bookmark.EndsAt(b.CurrentOffset)
	return true, nil
}

// peek reads single messages. It never polls as the member of a group, which would have to commit them.
func (p *cursor) peek(ctx context.Context) bookmark.Peek {
	return func(from galgo.PollingStrategy) (iter.Seq[galgo.Message], error) {
		r := p.request
		r.Consumer = galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}
		r.Strategy, r.Count, r.AutoCommit = from, 1, false
		b, err := p.client.Poll(ctx, r)
		return b.Messages(), err
	}
}

// store stores an offset, unless the verdict is that the place is lost. If the partition was seen
// a moment ago the store waits for no check: that is left to the poll that follows, or runs beside it.
func (p *cursor) store(ctx context.Context, offset uint64, pollFollows bool) (bookmark.Verdict, error) {
	r, fresh := p.request, p.bookmark.Fresh()
	write := func() error { return p.client.StoreOffset(ctx, r.Consumer, r.Stream, r.Topic, r.Partition, offset) }
	if !fresh {
		if v, err := p.check(ctx); err != nil {
			return v, err
		} else if v.Lost() {
			return p.undoStore(ctx, v)
		}
	}
	p.stored, p.unchecked = true, fresh
	if !fresh || pollFollows {
		return bookmark.Same, write()
	}
	written := make(chan error, 1)
	go func() { written <- write() }()
	v, _ := p.check(ctx) // after an error the store is still unchecked
	if err := <-written; !v.Lost() {
		return v, err
	}
	return p.undoStore(ctx, v)
}

// finishCheck makes up for a check that was left to a poll, when none may follow.
func (p *cursor) finishCheck(ctx context.Context) error {
	if !p.unchecked {
		return nil
	}
	v, err := p.check(ctx)
	if err == nil {
		_, err = p.undoStore(ctx, v)
	}
	return err
}

// check looks at the partition for a store. Where the look is refused, as in a deleted partition,
// the store gives the answer that counts.
func (p *cursor) check(ctx context.Context) (bookmark.Verdict, error) {
	v, err := p.bookmark.Confirm(p.peek(ctx))
	if _, refusal := galgo.CodeOf(err); err != nil && (!refusal || isOutage(err)) {
		return v, err
	}
	p.unchecked = p.unchecked && v == bookmark.Anew // until it is retracted
	return v, nil
}

// undoStore deletes the offset that may have been stored in a partition that has begun anew.
func (p *cursor) undoStore(ctx context.Context, v bookmark.Verdict) (bookmark.Verdict, error) {
	if v != bookmark.Anew || !p.stored {
		return v, nil
	}
	r := p.request
	err := p.client.DeleteOffset(ctx, r.Consumer, r.Stream, r.Topic, r.Partition)
	if err != nil && !refused(err, galgo.CodeConsumerOffsetNotFound) && !isGone(err) {
		return bookmark.Unsure, err
	}
	p.stored, p.unchecked = false, false
	return v, nil
}

// isGone reports whether a call was refused as its partition does not exist, or is another member's.
func isGone(err error) bool {
	switch code, _ := galgo.CodeOf(err); code {
	case galgo.CodeStreamIDNotFound, galgo.CodeStreamNameNotFound, galgo.CodeTopicIDNotFound, galgo.CodeTopicNameNotFound,
		galgo.CodePartitionNotFound, galgo.CodeResourceNotFound:
		return true
	}
	return false
}
