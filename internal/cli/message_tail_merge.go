package cli

import (
	"context"
	"iter"
	"slices"

	"galgo"
	"galgo/internal/api/bookmark"
)

// merger reads all partitions of a topic, and merges the available messages in timestamp order.
type merger struct {
	partitionRef // its partition is not used
	partitions   []*mergedPartition
}

// mergedPartition is a partition and its messages that were read ahead.
type mergedPartition struct {
	partitionRef
	from    galgo.PollingStrategy
	ahead   []tailed
	mark    bookmark.Bookmark
	deleted bool
}

// open finds the partitions and where to begin in each.
func (m *merger) open(ctx context.Context, begin func(partitionRef) (galgo.PollingStrategy, error)) error {
	topic, err := m.client.FindTopicIn(ctx, m.stream, m.topic)
	if err != nil {
		return err
	}
	for partition := range topic.Partitions {
		p := m.withPartition(partition)
		from, err := begin(p)
		if err != nil {
			return err
		}
		m.partitions = append(m.partitions, &mergedPartition{partitionRef: p, from: from})
	}
	return nil
}

// refresh adds the topic's new partitions, to be read from their first message.
func (m *merger) refresh(ctx context.Context) error {
	known := m.partitions
	m.partitions = nil
	err := m.open(ctx, func(partitionRef) (galgo.PollingStrategy, error) { return galgo.FromFirst(), nil })
	if err != nil {
		m.partitions = known
		return err
	}
	for i, p := range m.partitions {
		if at := slices.IndexFunc(known, func(k *mergedPartition) bool { return k.partition == p.partition }); at >= 0 {
			m.partitions[i] = known[at]
		}
	}
	return nil
}

// round polls each partition whose buffer is empty, and then passes on messages until some buffer
// runs empty, since that partition's next message may be the oldest. It reports whether it passed
// on any.
func (m *merger) round(ctx context.Context, do func(tailed) error) (some bool, err error) {
	for _, p := range m.partitions {
		if len(p.ahead) == 0 {
			if err := p.poll(ctx); err != nil {
				return some, err
			}
		}
	}
	m.partitions = slices.DeleteFunc(m.partitions, func(p *mergedPartition) bool { return p.deleted })
	for {
		p := m.oldest()
		if p == nil {
			return some, nil
		}
		next := p.ahead[0]
		p.ahead, some = p.ahead[1:], true
		if err := do(next); err != nil || len(p.ahead) == 0 {
			return some, err
		}
	}
}

// oldest returns the partition whose next message is the oldest, or nil if there is none.
func (m *merger) oldest() (oldest *mergedPartition) {
	for _, p := range m.partitions {
		if len(p.ahead) > 0 && (oldest == nil || p.ahead[0].ServerTimestamp < oldest.ahead[0].ServerTimestamp) {
			oldest = p
		}
	}
	return oldest
}

func (p *mergedPartition) poll(ctx context.Context) error {
	err := p.readAhead(ctx)
	if code, _ := galgo.CodeOf(err); code == galgo.CodePartitionNotFound {
		p.deleted = true
		return nil
	}
	return err
}

// readAhead polls once. If the partition was purged, recreated or restored, it restarts at the
// first message.
func (p *mergedPartition) readAhead(ctx context.Context) error {
	b, err := p.read(ctx, p.from, tailPollCount)
	if err != nil {
		return err
	}
	for m := range b.Messages() {
		p.ahead = append(p.ahead, tailed{m, p.partition})
	}
	peek := func(from galgo.PollingStrategy) (iter.Seq[galgo.Message], error) {
		one, err := p.read(ctx, from, 1)
		return one.Messages(), err
	}
	var v bookmark.Verdict
	if b.Len() > 0 {
		p.mark.EndsAt(b.CurrentOffset)
		v, err = p.mark.Got(peek, p.ahead[0].Message, p.ahead[b.Len()-1].Message)
	} else {
		v, err = p.mark.GotNone(peek, p.from, b.CurrentOffset)
	}
	switch {
	case v.Lost():
		p.ahead, p.from, p.mark = nil, galgo.FromFirst(), bookmark.Bookmark{}
	case v == bookmark.Unsure:
		p.ahead = nil
	case b.Len() > 0:
		p.from = galgo.FromOffset(b.LastOffset() + 1)
	}
	return err
}
