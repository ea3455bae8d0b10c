package client

import (
	"cmp"
	"context"
	"errors"
	"iter"

	"galgo"
	"galgo/internal/api/bookmark"
)

// ErrPartitionChanged ends a [Consumer] whose position is no longer valid in the partition, as
// after a restore from a backup. Only the caller can decide which messages to read again.
var ErrPartitionChanged = errors.New("client: the partition has changed since it was read: it is deleted, has another message at the consumer's position, " +
	"or ends before that position; create a new consumer with a Start")

// cursor polls and commits for one consumer in one partition, and detects when the partition's
// offsets restart because it was purged or recreated.
//
// Apache Iggy has no conditional commit. So there a commit that races with a purge may store an old
// offset in the new partition, past messages that nobody has read. The next poll detects that and
// deletes the offset.
type cursor struct {
	client   *Client
	request  PollRequest // without a strategy
	bookmark bookmark.Bookmark

	stored    bool // an offset may have been stored since a poll last confirmed the partition
	unchecked bool // that commit has deferred its check to the next poll

	watch lossWatch
}

// poll fills a batch. It leaves it empty unless the messages continue those that were read before.
func (p *cursor) poll(ctx context.Context, from galgo.PollingStrategy, b *Batch) (bookmark.Verdict, error) {
	if from.Kind == galgo.PollNext {
		from = cmp.Or(p.watch.again, from)
	}
	var err error
	v := bookmark.Same
	if p.watch.isOutdated {
		*b = Batch{PartitionID: p.request.Partition, buffer: b.buffer}
		v, err = p.follow(ctx)
	}
	if v != bookmark.Same {
		return v, err
	}
	v, err = p.pollChecked(ctx, from, b)
	if v == bookmark.Same {
		p.watch.passOn(b)
		p.stored, p.unchecked = false, false
		return v, nil
	}
	b.count, b.records = 0, nil
	if err != nil {
		return v, err
	}
	if p.watch.isOutdated {
		v, err = p.follow(ctx)
		return cmp.Or(v, bookmark.Unsure), err
	}
	if v.Lost() {
		p.watch.again, p.watch.isOutdated = galgo.PollingStrategy{}, p.watch.incarnation != 0
	}
	return p.undoStore(ctx, v)
}

func (p *cursor) pollChecked(ctx context.Context, from galgo.PollingStrategy, b *Batch) (bookmark.Verdict, error) {
	if newer, ok := p.bookmark.Newer(from); ok {
		if served, err := p.fetch(ctx, newer, b); !served {
			return bookmark.Unsure, err
		}
		if p.bookmark.GotNewer(b.Len(), b.first(), b.last) {
			return bookmark.Same, nil
		}
	}
	if served, err := p.fetch(ctx, from, b); !served {
		return bookmark.Unsure, err
	}
	return p.classify(ctx, from, b)
}

// classify reports whether a batch that was polled at from continues the messages that were read
// before.
func (p *cursor) classify(ctx context.Context, from galgo.PollingStrategy, b *Batch) (bookmark.Verdict, error) {
	err := p.checkJump(ctx, from, b)
	if err != nil {
		return bookmark.Unsure, err
	}
	if b.Len() > 0 {
		return p.bookmark.Got(p.peek(ctx), b.first(), b.last)
	}
	if p.stored && p.bookmark.Covers(0) {
		return p.bookmark.Confirm(p.peek(ctx))
	}
	return p.bookmark.GotNone(p.peek(ctx), from, b.CurrentOffset)
}

// fetch polls once. served is false after an error, and for a group member whose partition was
// reassigned.
func (p *cursor) fetch(ctx context.Context, from galgo.PollingStrategy, b *Batch) (served bool, err error) {
	err = p.beginWatch(ctx)
	if err != nil {
		return false, err
	}
	r := p.request
	r.Strategy = from
	err = p.client.pollIn(ctx, p.watch.incarnation, r, b)
	if refused(err, galgo.CodeHistoryUnavailable) {
		p.watch.isOutdated, b.PartitionID = true, r.Partition
		return false, nil
	}
	if from.Kind == galgo.PollNext && refused(err, galgo.CodeInvalidOffset) {
		return false, p.explainRefusal(ctx)
	}
	p.stored = p.stored || r.AutoCommit && (err != nil || b.Len() > 0)
	if err != nil || b.Len() == 0 && b.PartitionID != r.Partition {
		return false, err
	}
	p.bookmark.EndsAt(b.CurrentOffset)
	return true, nil
}

// peek reads single messages. It never polls as a group member, which would then have to commit
// them.
func (p *cursor) peek(ctx context.Context) bookmark.Peek {
	return func(from galgo.PollingStrategy) (iter.Seq[galgo.Message], error) {
		r := p.request
		r.Consumer = anonymous
		r.Strategy, r.Count, r.AutoCommit = from, 1, false
		b, err := p.client.Poll(ctx, r)
		return b.Messages(), err
	}
}

// store commits an offset, unless the partition has changed. The next poll then finds out how.
func (p *cursor) store(ctx context.Context, offset uint64, pollFollows bool) (bookmark.Verdict, error) {
	v, err := p.storeChecked(ctx, offset, pollFollows)
	if refused(err, galgo.CodeHistoryUnavailable) {
		p.watch.isOutdated, p.stored, p.unchecked = true, false, false
		return bookmark.Unsure, nil
	}
	return v, err
}

// storeChecked does not wait for a check if the partition was confirmed very recently: the next poll makes it, or it runs concurrently.
func (p *cursor) storeChecked(ctx context.Context, offset uint64, pollFollows bool) (bookmark.Verdict, error) {
	r, fresh, incarnation := p.request, p.bookmark.Fresh(), p.watch.readIn
	write := func() error {
		return p.client.storeOffsetIn(ctx, incarnation, r.Consumer, r.Stream, r.Topic, r.Partition, offset)
	}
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
	v, _ := p.check(ctx) // after an error the commit remains unchecked
	if err := <-written; !v.Lost() {
		return v, err
	}
	return p.undoStore(ctx, v)
}

// finishCheck makes the check that a commit has deferred to the next poll, for when no poll may
// follow.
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

// check verifies for a commit that the partition has not changed. If the server refuses the check,
// as for a deleted partition, the error is dropped: the commit reports its own.
func (p *cursor) check(ctx context.Context) (bookmark.Verdict, error) {
	v, err := p.bookmark.Confirm(p.peek(ctx))
	if _, refusal := galgo.CodeOf(err); err != nil && (!refusal || isOutage(err)) {
		return v, err
	}
	p.unchecked = p.unchecked && v == bookmark.Recreated // stays set until undoStore has run
	return v, nil
}

// undoStore deletes the offset that may have been stored in a purged or recreated partition.
func (p *cursor) undoStore(ctx context.Context, v bookmark.Verdict) (bookmark.Verdict, error) {
	if v != bookmark.Recreated || !p.stored {
		return v, nil
	}
	r := p.request
	err := p.client.DeleteOffset(ctx, r.Consumer, r.Stream, r.Topic, r.Partition)
	// A member that only shares its group may not delete the offset. But a server that says so has refused the commit too.
	if err != nil && !refused(err, galgo.CodeConsumerOffsetNotFound) && !refused(err, galgo.CodeUnauthorized) && !isGone(err) {
		return bookmark.Unsure, err
	}
	p.stored, p.unchecked = false, false
	return v, nil
}

// isGone reports whether a call was refused because its partition does not exist, or is assigned to
// another member.
func isGone(err error) bool {
	switch code, _ := galgo.CodeOf(err); code {
	case galgo.CodeStreamIDNotFound, galgo.CodeStreamNameNotFound, galgo.CodeTopicIDNotFound, galgo.CodeTopicNameNotFound,
		galgo.CodePartitionNotFound, galgo.CodeResourceNotFound:
		return true
	}
	return false
}
