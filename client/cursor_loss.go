package client

import (
	"context"
	"errors"

	"galgo"
	"galgo/internal/api/bookmark"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// This file finds out whether a Consumer or a GroupConsumer has lost messages.

// lossWatch is what a cursor remembers for that.
type lossWatch struct {
	begun       bool
	hasFollowed bool   // a purge since the last batch, of which it knows better than the server what was unread
	isOutdated  bool   // the partition seems to have another incarnation
	incarnation uint64 // of the partition; 0 if the server does not tell, as Apache Iggy does not
	readIn      uint64 // the incarnation of the last batch, and so of the offsets to commit
	next        uint64 // the offset after the last batch; before the first, the end of the partition
	lostBelow   uint64 // where the last reported loss has ended, until a poll has messages again
	// last is the last message that was read. A member forgets its bookmark whenever the stored offset serves as well.
	last bookmark.Bookmark
	// again replaces a poll from the stored offset while that is past messages which the caller has not got.
	again galgo.PollingStrategy
}

// beginWatch precedes the first poll. It leaves a refusal to that poll, whose error says more.
func (p *cursor) beginWatch(ctx context.Context) error {
	if p.watch.begun {
		return nil
	}
	l, err := p.locate(ctx, anonymous, wire.LocateTarget{Strategy: galgo.FromFirst()})
	_, isRefusal := galgo.CodeOf(err)
	if err != nil && (!isRefusal || isOutage(err)) {
		return err
	}
	p.watch = lossWatch{begun: err == nil || isUnsupported(err), incarnation: l.Incarnation, next: l.End}
	return nil
}

// passOn notes a batch that the caller gets.
func (w *lossWatch) passOn(b *Batch) {
	if b.Len() > 0 {
		w.readIn, w.next, w.lostBelow, w.again = w.incarnation, b.LastOffset()+1, 0, galgo.PollingStrategy{}
		w.last, w.hasFollowed = bookmark.At(b.last), false
	}
}

// follow moves the watch to the present incarnation of the partition, and returns a *LostError if the old one had unread messages.
func (p *cursor) follow(ctx context.Context) (bookmark.Verdict, error) {
	w := &p.watch
	l, err := p.locate(ctx, anonymous, wire.LocateTarget{Strategy: galgo.FromOffset(w.next), Incarnation: w.incarnation})
	if err != nil {
		return bookmark.Unsure, err
	}
	if l.Incarnation == w.incarnation {
		w.isOutdated = false
		return bookmark.Same, nil
	}
	lost, unread := &LostError{TopicPartition: p.name(), Offset: w.next, Count: l.Lost, Purged: true}, l.Lost > 0
	if l.Lost == wire.PurgedUnknown { // As in a Reader, a partition that has never had a message is not reported.
		lost.Count, unread = 0, w.next > 0
	}
	v := bookmark.Recreated
	if l.End > 0 && w.last.Covers(0) { // A restore may have brought the same messages back.
		v, err = w.last.Check(p.peek(ctx))
	}
	switch {
	case v == bookmark.Same:
		w.incarnation, w.readIn, w.isOutdated = l.Incarnation, l.Incarnation, false
		return v, nil
	case v == bookmark.Unsure:
		return v, err
	case l.Lost != wire.PurgedUnknown:
		v = bookmark.Recreated
	}
	*w = lossWatch{begun: true, incarnation: l.Incarnation, readIn: w.readIn, hasFollowed: w.readIn != 0 || unread}
	p.stored, p.unchecked = false, false // The server has refused the commits of the old incarnation.
	if unread {
		return v, lost
	}
	return v, nil
}

// checkJump returns a *LostError if a batch begins later than expected because messages were deleted. Compaction and aborted
// transactions leave such jumps too, and only the server can tell them apart. After any error the caller does not get the batch.
func (p *cursor) checkJump(ctx context.Context, from galgo.PollingStrategy, b *Batch) error {
	if from.Kind == galgo.PollNext { // The server lets the poll after its report pass, even if more is gone by then.
		from = galgo.FromOffset(p.watch.lostBelow)
	}
	if from.Kind != galgo.PollFromOffset || from.Value == 0 || b.Len() == 0 || b.first().Offset <= from.Value { // Offset 0 means the start.
		return nil
	}
	l, err := p.locate(ctx, anonymous, wire.LocateTarget{Strategy: galgo.FromFirst()})
	resumed := min(l.First-l.Aborted, b.first().Offset)
	switch {
	case isUnsupported(err), err == nil && resumed <= from.Value:
		return nil
	case err != nil && p.request.AutoCommit:
		p.watch.again = from
		return err
	case err != nil:
		return err
	case p.request.AutoCommit:
		p.takeBack(ctx, resumed)
	}
	return p.lost(from.Value, resumed-from.Value)
}

// takeBack undoes the auto-commit of a poll, so that the messages from an offset on come again, also to the next process.
// An error here must not cost the report of a loss.
func (p *cursor) takeBack(ctx context.Context, offset uint64) {
	r := p.request
	p.watch.again = galgo.PollingStrategy{}
	err := p.client.storeOffsetIn(ctx, p.watch.incarnation, r.Consumer, r.Stream, r.Topic, r.Partition, offset-1)
	if err != nil {
		p.watch.again = galgo.FromOffset(offset)
	}
}

// explainRefusal returns a *LostError for the refusal with which the server reports a loss at the stored offset. The server
// does that only once, so a failure here costs the numbers, and not the report. It returns nil for a purge that follow has seen.
func (p *cursor) explainRefusal(ctx context.Context) error {
	r := p.request
	l, err := p.locate(ctx, r.Consumer, wire.LocateTarget{Strategy: galgo.FromFirst()})
	if err != nil {
		return p.lost(0, 0)
	}
	stored, found, err := p.client.Offset(ctx, r.Consumer, r.Stream, r.Topic, r.Partition)
	switch {
	case err != nil:
		return p.lost(0, 0)
	case found:
		return p.lost(stored.Stored+1, l.First-min(l.First, stored.Stored+1))
	case l.Purged() > 0 && !p.watch.hasFollowed:
		p.watch.lostBelow = l.First
		return &LostError{TopicPartition: p.name(), Count: l.Lost, Purged: true}
	case l.Purged() > 0 && l.First == l.Aborted:
		return nil
	}
	count := l.Lost - l.Purged()
	return p.lost(l.First-count, count)
}

func (p *cursor) locate(ctx context.Context, who galgo.Consumer, target wire.LocateTarget) (wire.Location, error) {
	r := p.request
	target.Partition = r.Partition
	found, err := searchTogether(ctx, p.client, "locate", wire.CommandLocate, []wire.LocateTarget{target}, wire.DecodeLocations, func(some []wire.LocateTarget) schema.Body {
		return wire.LocateRequest{Consumer: who, Stream: r.Stream, Topic: r.Topic, Targets: some}
	})
	if err != nil {
		return wire.Location{}, err
	}
	return found[0], nil
}

func (p *cursor) name() TopicPartition {
	return TopicPartition{topicname.Unescaped(p.request.Stream.String(), p.request.Topic.String()), p.request.Partition}
}

func (p *cursor) lost(offset, count uint64) *LostError {
	p.watch.lostBelow = offset + count
	return &LostError{TopicPartition: p.name(), Offset: offset, Count: count}
}

// handleLoss gives a *LostError to onLost, if there is one, and returns every other error.
func handleLoss(err error, onLost func(*LostError)) error {
	lost, isLoss := errors.AsType[*LostError](err)
	if !isLoss || onLost == nil {
		return err
	}
	onLost(lost)
	return nil
}
