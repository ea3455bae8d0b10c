package client

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

// topicLag is the lag of a reader in the partitions of a topic.
type topicLag struct {
	topic *readerTopic
	lags  []PartitionLag
}

// Lag returns how far the reader is behind in each of its partitions.
func (r *Reader) Lag(ctx context.Context) (lags []PartitionLag, err error) {
	err = r.prepare(ctx)
	if err != nil {
		return nil, err
	}
	all := make([]*topicLag, len(r.topics))
	for i, t := range r.topics {
		all[i] = &topicLag{topic: t}
	}
	err = together(all, func(l *topicLag) (err error) {
		l.lags, err = r.lagIn(ctx, l.topic)
		return l.topic.unlessGone(err)
	})
	if err != nil {
		return nil, err
	}
	discountAllGaps(ctx, all) // The counts come last, so that they cannot use up the time of a necessary request.
	for _, l := range all {
		lags = append(lags, l.lags...)
	}
	return lags, nil
}

func discountAllGaps(ctx context.Context, all []*topicLag) {
	ctx, cancel := context.WithTimeout(ctx, discountTimeout)
	defer cancel()
	_ = together(all, func(l *topicLag) error { // A lag that is not discounted is still an upper bound.
		l.topic.discountGaps(ctx, l.lags)
		return nil
	})
}

func (r *Reader) lagIn(ctx context.Context, t *readerTopic) (lags []PartitionLag, _ error) {
	partitions := t.all()
	found, err := t.locate(ctx, anonymous, targetsAt(idsOf(partitions), galgo.FromFirst()))
	if err != nil {
		return nil, err
	}
	for i, p := range partitions {
		l, next := found[i], p.handled
		if p == r.unhandled && !r.again {
			next = r.offset + 1
		}
		if l.Incarnation != p.incarnation {
			next = 0
		}
		lags = append(lags, PartitionLag{p.name(), next, l.End, l.End - min(l.End, max(next, l.First))})
	}
	return lags, nil
}

// topicSeek is a seek in some partitions of a topic.
type topicSeek struct {
	topic   *readerTopic
	moved   []*readerPartition
	found   []wire.Location
	offsets []uint64
}

// Seek moves the reader in some of its partitions, or in all if none is named. In a group the next commit stores the new
// position.
func (r *Reader) Seek(ctx context.Context, to Position, partitions ...TopicPartition) error {
	err := r.prepare(ctx)
	if err != nil {
		return err
	}
	all, err := r.seeksOf(partitions)
	if err != nil {
		return err
	}
	err = together(all, func(s *topicSeek) (err error) {
		s.found, err = s.topic.locate(ctx, anonymous, targetsAt(idsOf(s.moved), to.strategy()))
		if err == nil {
			s.offsets, err = s.topic.offsetsOf(ctx, to, idsOf(s.moved), s.found)
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, s := range all {
		for i, p := range s.moved {
			r.drop(p)
			r.begin(s.topic, p.id, &s.found[i], s.offsets[i]).dirty = true
		}
	}
	return nil
}

func (r *Reader) seeksOf(named []TopicPartition) (all []*topicSeek, _ error) {
	isLacking := make(map[TopicPartition]bool, len(named))
	for _, p := range named {
		isLacking[p] = true
	}
	for _, t := range r.topics {
		moved := slices.DeleteFunc(t.all(), func(p *readerPartition) bool { return len(named) > 0 && !isLacking[p.name()] })
		for _, p := range moved {
			delete(isLacking, p.name())
		}
		if len(moved) > 0 {
			all = append(all, &topicSeek{topic: t, moved: moved})
		}
	}
	for _, p := range named {
		if isLacking[p] {
			return nil, &Error{Call: "seek", Err: galgo.Errorf(galgo.CodePartitionNotFound, "partition %d of %q is not assigned to this reader", p.Partition, p.Topic)}
		}
	}
	return all, nil
}
