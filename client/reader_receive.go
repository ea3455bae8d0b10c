package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

// decodeNext moves to the next record that was fetched, and reports whether there is one.
func (r *Reader) decodeNext() bool {
	for r.current != nil {
		p, m := r.current.nextMessage()
		switch {
		case p == nil:
			r.client.calls.frames.put(r.current.frame)
			r.current = nil
		case m.Offset >= p.stop:
		case r.cfg.End.kind == atTime && m.ServerTimestamp >= r.cfg.End.value,
			r.cfg.End.kind == atRecordTime && !p.topic.ended && m.ServerTimestamp >= r.cfg.End.value && (m.Timestamp == 0 || m.Timestamp >= r.cfg.End.value):
			p.stop = m.Offset
		default:
			r.decoded.Topic, r.decoded.Partition = p.topic.name, p.id
			r.decoder.Decode(m, &r.decoded)
			if r.record = &r.decoded; !r.cfg.ReuseRecords {
				r.record = r.slabs.keep(r.record)
			}
			r.unhandled, r.offset, r.message = p, m.Offset, m
			return true
		}
	}
	return false
}

// receive waits for the result of a fetch, or until maintenance is due.
func (r *Reader) receive(ctx context.Context) error {
	if !r.startFetches() && r.cfg.End.kind != 0 && !slices.ContainsFunc(r.topics, func(t *readerTopic) bool { return !t.ended }) {
		return io.EOF
	}
	if len(r.results) == 0 && r.cfg.OnIdle != nil {
		r.cfg.OnIdle()
	}
	select {
	case f := <-r.results:
		return r.accept(f)
	case <-r.woken:
	case <-ctx.Done():
	}
	return nil
}

// accept makes the records of a fetch the next ones, and starts the fetch that follows it.
func (r *Reader) accept(f *fetch) (err error) {
	l := f.lane
	if l.fetch != f {
		return nil
	}
	l.finish()
	failed, t := f.err != nil, f.targets[0].partition.topic
	switch {
	case errors.Is(f.err, errNoJointFetch):
		r.apartOn = r.client.calls.pending.connection()
		r.dropLanes()
	case isGroupGone(f.err), refused(f.err, galgo.CodePartitionNotFound):
		for i := range f.targets {
			r.markStale(f.targets[i].partition.topic)
		}
	case isTopicGone(f.err) && t.isMatched:
		r.markGone(t)
	case isOutage(f.err):
		if r.cfg.OnOutage != nil {
			r.cfg.OnOutage(f.err)
		}
	case failed:
		return f.err
	default:
		r.current = f
		for i := range f.targets {
			failed = failed || f.targets[i].code != galgo.CodeOK
			err = cmp.Or(err, r.apply(&f.targets[i]))
		}
	}
	if slices.Contains(r.lanes, l) {
		r.startFetch(l, failed)
	} else {
		r.startFetches()
	}
	return err
}

// stalledAfter is longer than an election; see ReaderConfig.OnStalled.
const stalledAfter = 5 * time.Second

// apply moves a partition past what a fetch has found.
func (r *Reader) apply(x *fetchTarget) error {
	p, t := x.partition, x.partition.topic
	p.bookmark, p.checkedOn = x.bookmark, x.checkedOn
	switch {
	case x.changed:
		return t.failure(fmt.Errorf("partition %d: %w", p.id, ErrPartitionChanged))
	case x.code == galgo.CodeHistoryUnavailable:
		r.restart(p, x.gap)
	case x.code == galgo.CodePartitionNotFound && len(r.cfg.Partitions) == 0, x.code == galgo.CodeConsumerGroupPartitionNotOwned,
		x.code == galgo.CodeConsumerGroupIDNotFound, x.code == galgo.CodeConsumerGroupNameNotFound:
		r.markStale(t)
	case t.isMatched && (x.code == galgo.CodeTopicIDNotFound || x.code == galgo.CodeStreamIDNotFound):
		r.markGone(t)
	case x.code.Retriable():
		p.refusedSince = cmp.Or(p.refusedSince, time.Now())
		if !p.stalled && r.cfg.OnStalled != nil && time.Since(p.refusedSince) >= stalledAfter {
			p.stalled = true
			r.cfg.OnStalled(p.name(), p.next)
		}
		if calls := r.client.calls; calls.refusals.expired(p.refusedSince) {
			calls.pending.reportReadRefused()
		}
	case x.code != galgo.CodeOK:
		return t.failure(fmt.Errorf("partition %d, offset %d: %w", p.id, p.next, wire.Rejection(x.code)))
	default:
		if !p.refusedSince.IsZero() {
			p.refusedSince, p.stalled = time.Time{}, false
			r.client.calls.refusals.reset()
		}
		r.advance(p, x)
	}
	return nil
}

func (r *Reader) advance(p *readerPartition, x *fetchTarget) {
	if x.gap != nil && (x.gap.Incarnation == p.incarnation || x.gap.Incarnation == 0 || p.incarnation == 0) {
		resumed := x.gap.Offset
		if x.messages.Len() > 0 {
			resumed = x.messages.first().Offset
		}
		if retained := min(x.gap.First-x.gap.Aborted, resumed, p.stop); retained > p.next {
			r.lost = append(r.lost, &LostError{TopicPartition: p.name(), Offset: p.next, Count: retained - p.next})
		}
		p.next = max(p.next, resumed)
	}
	if x.messages.Len() > 0 {
		p.next, p.end = x.messages.LastOffset()+1, x.messages.CurrentOffset+1
	}
}

// restart reads a partition from its beginning after a purge.
func (r *Reader) restart(old *readerPartition, l *wire.Location) {
	lost, t := &LostError{TopicPartition: old.name(), Offset: old.next, Count: l.Lost, Purged: true}, old.topic
	unread := l.Lost > 0
	if l.Lost == wire.PurgedUnknown || l.Incarnation == old.incarnation {
		// A partition that has been empty on this connection is not reported, or each purge of a topic with an unused
		// partition would be.
		lost.Count, unread = 0, old.end > 0 || old.checkedOn != r.client.calls.pending.connection()
	}
	if unread {
		r.lost = append(r.lost, lost)
	}
	t.purges[old.id] = l.Incarnation
	r.drop(old)
	delete(t.bounds, old.id)
	r.begin(t, old.id, l, 0)
}
