package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"galgo/internal/metadata/mirrors"
	"galgo/internal/sys/clock"
)

// Keys compares a partition whose copy has reached an offset, and says how the latest values of its keys differ, or returns "".
// Any other difference is an error, because the keys are then not all compared.
func Keys(ctx context.Context, o Options, t *mirrors.Topic, index uint32, reached uint64) (difference string, _ error) {
	s := step{Options: o}
	first, err := s.compareKeys(ctx, t, index, reached)
	if err != nil || first.keysDiffer == "" {
		return "", err
	}
	// Either side may have removed a value and its tombstone between the reads of the two. That cannot happen twice.
	second, err := s.compareKeys(ctx, t, index, reached)
	switch {
	case err != nil:
		return "", err
	case second.keysDiffer != "" && second.keysDifferAt != first.keysDifferAt:
		return "", fmt.Errorf("two comparisons have found other differences, of which the last is: %s", second.keysDiffer)
	}
	return second.keysDiffer, nil
}

func (s *step) compareKeys(ctx context.Context, t *mirrors.Topic, index uint32, reached uint64) (*pair, error) {
	p, err := s.findPair(ctx, t, index)
	if err != nil {
		return nil, err
	}
	p.compacted = true // It may have been, whatever the policy is now.
	if err := s.measure(ctx, []*pair{p}); err != nil || p.err != nil {
		return nil, cmp.Or(err, p.err)
	} else if p.end < reached {
		return nil, fmt.Errorf("one side can be read only to offset %d of %d", p.end, reached)
	}
	for failures := 0; !p.isDone() && len(p.found.Differences) == 0 && ctx.Err() == nil; {
		next := p.next
		if s.advance(ctx, p); p.err == nil {
			failures = 0
			continue
		}
		// To begin again after each election, a large partition might never be finished.
		if failures++; failures == attemptsMax || !clock.Sleep(ctx, s.Clock, retryDelay) {
			return nil, p.err
		}
		p.next = next
		if now, err := s.findPair(ctx, t, index); err == nil {
			p.leader = now.leader
		}
	}
	if p.keysDiffer == "" && len(p.found.Differences) > 0 {
		return nil, errors.New(p.found.Differences[0])
	}
	return p, ctx.Err()
}

func (s *step) findPair(ctx context.Context, t *mirrors.Topic, index uint32) (*pair, error) {
	view := s.Backend.View()
	all, err := s.Source.Describe(ctx, []string{t.Name})
	if err != nil {
		return nil, err
	}
	here, there, err := findTopic(view, &all, t)
	if err != nil {
		return nil, err
	} else if index >= min(here.Partitions, uint32(len(there.Leaders))) {
		return nil, errors.New("one side lacks the partition")
	}
	return newPair(&s.Options, view, t, here, there, index), nil
}
