package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"galgo/internal/mirror/source"
	"galgo/internal/sys/clock"
)

const (
	// windowMax is how many partitions share their first requests to the source. Small ones need no others.
	windowMax = 256
	// fetchBytes limits a fetch, and readsMax the reads of local partitions at a time.
	fetchBytes = 8 << 20
	readsMax   = 8
	// fetchWait lets a source load records from its object store. Without a wait it returns none.
	fetchWait = 500 * time.Millisecond
)

// begin finds the offsets to compare, and compares the first of them. The failure of a partition is in its pair.
func (s *step) begin(ctx context.Context, window []*pair) error {
	if window[0].resumed {
		s.advance(ctx, window[0])
		return nil
	}
	fresh := slices.DeleteFunc(slices.Clone(window), func(p *pair) bool { return p.here == nil })
	if len(fresh) > 0 {
		if err := s.measure(ctx, fresh); err != nil {
			return err
		}
	}
	byLeader := map[int32][]*pair{}
	for _, p := range window {
		if p.err == nil && !p.isDone() {
			byLeader[p.leader.Broker] = append(byLeader[p.leader.Broker], p)
		}
	}
	for _, broker := range slices.Sorted(maps.Keys(byLeader)) {
		s.fetch(ctx, byLeader[broker], len(window))
	}
	return nil
}

// advance does the next part of the work on a partition, or fails.
func (s *step) advance(ctx context.Context, p *pair) {
	if p.next < p.end {
		s.fetch(ctx, []*pair{p}, 1)
	} else if p.keys != nil {
		p.err = p.decideKeys(ctx)
	}
}

// measure asks the source last, so that a sound copy cannot be ahead of it.
func (s *step) measure(ctx context.Context, pairs []*pair) error {
	s.each(ctx, pairs, func(_ int, p *pair) error { return p.measureCopy(ctx) })
	var partitions []source.Partition
	for _, p := range pairs {
		partitions = append(partitions, p.there)
	}
	firsts, err := s.Source.Offsets(ctx, partitions, source.First)
	if err != nil {
		return err
	}
	ends, err := s.Source.Offsets(ctx, partitions, source.HighWatermark)
	if err != nil {
		return err
	}
	for i, p := range pairs {
		p.err = cmp.Or(p.err, firsts[i].Err, ends[i].Err)
		p.fitSource(firsts[i].Value, ends[i].Value)
	}
	return nil
}

// fetch compares the next records of partitions that have the same leader. The first of them advances or fails.
// sharing is the number of partitions among which the memory for keys is divided.
func (s *step) fetch(ctx context.Context, pairs []*pair, sharing int) {
	var positions []source.Position
	for _, p := range pairs {
		positions, p.keysMax = append(positions, p.positionAt(p.next)), cmp.Or(s.Memory.keysMax, keysMax/sharing)
	}
	all, err := s.fetchFrom(ctx, pairs[0].leader.Broker, positions, fetchWait)
	s.each(ctx, pairs, func(i int, p *pair) error {
		if err != nil {
			return err
		}
		before := p.next
		if err := p.compare(ctx, &all[i]); err != nil || i > 0 || p.next > before {
			return err
		}
		return errNothingAt(p.next, &all[i])
	})
}

func (o *Options) fetchFrom(ctx context.Context, broker int32, positions []source.Position, wait time.Duration) ([]source.Fetched, error) {
	if broker < 0 {
		return nil, errors.New("it has no leader at the source")
	}
	return o.Source.Fetch(ctx, source.FetchRequest{Broker: broker, Positions: positions, Wait: wait, Bytes: fetchBytes, PartitionBytes: fetchBytes / len(positions)})
}

func errNothingAt(offset uint64, f *source.Fetched) error {
	return fmt.Errorf("the source returns nothing at offset %d, and its last stable offset is %d", offset, f.Stable)
}

func (s *step) each(ctx context.Context, pairs []*pair, do func(int, *pair) error) {
	group, _ := clock.NewGroup(ctx, s.Clock, readsMax)
	for i, p := range pairs {
		group.Go(func() error {
			p.err = do(i, p)
			return nil
		})
	}
	group.Wait()
}
