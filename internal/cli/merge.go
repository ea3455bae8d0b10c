package cli

import (
	"context"
	"slices"

	"galgo"
)

// purgedAfter is how many polls in a row must end before the offset at which they begin until the partition
// counts as purged. One alone may come from a node that is behind for a moment.
const purgedAfter = 20

// merger reads all partitions of a topic, in the order of time as far as messages are there.
type merger struct {
	place      // its partition is not used
	partitions []*mergedPartition
}

// mergedPartition is a partition and its messages that were read ahead.
type mergedPartition struct {
	place
	from    galgo.PollingStrategy
	ahead   []tailed
	beyond  int // polls in a row that ended before from
	deleted bool
}

// open finds the partitions and where to begin in each.
func (m *merger) open(ctx context.Context, begin func(place) (galgo.PollingStrategy, error)) error {
	d, err := m.client.Topic(ctx, m.stream, m.topic)
	if err != nil {
		return err
	}
	for _, partition := range d.Partitions {
		p := m.place
		p.partition = partition.ID
		from, err := begin(p)
		if err != nil {
			return err
		}
		m.partitions = append(m.partitions, &mergedPartition{place: p, from: from})
	}
	return nil
}

// refresh adds the partitions that the topic has got meanwhile, from their first message on.
func (m *merger) refresh(ctx context.Context) error {
	known := m.partitions
	m.partitions = nil
	err := m.open(ctx, func(place) (galgo.PollingStrategy, error) { return galgo.FromFirst(), nil })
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

// round polls the partitions of which nothing is read ahead, and hands on messages until that is so for another
// one: its next message may be the oldest. It reports whether there were any.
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
	b, err := p.read(ctx, p.from, tailPollCount)
	if code, _ := galgo.CodeOf(err); code == galgo.CodePartitionNotFound {
		p.deleted = true
		return nil
	}
	if err != nil {
		return err
	}
	for m := range b.Messages() {
		p.ahead = append(p.ahead, tailed{m, p.partition})
	}
	switch {
	case b.Len() > 0:
		p.from, p.beyond = galgo.FromOffset(b.LastOffset()+1), 0
	case p.from.Kind != galgo.PollFromOffset || b.CurrentOffset+1 >= p.from.Value:
		p.beyond = 0
	default:
		if p.beyond++; p.beyond == purgedAfter {
			p.from, p.beyond = galgo.FromFirst(), 0
		}
	}
	return nil
}
