package mirror

import (
	"context"
	"maps"
	"slices"

	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/source"
	"galgo/internal/sys/clock"
)

// awaitOpen ends the attempt for topics that are closing or open.
func (p *promotion) awaitOpen(ctx context.Context) error {
	view := p.o.Backend.View()
	for deadline := p.o.Clock.Now().Add(openTimeout); len(p.topics(view, mirrors.Following, mirrors.Closing)) > 0; view = p.o.Backend.View() {
		if p.o.Clock.Now().After(deadline) || !clock.Sleep(ctx, p.o.Clock, lookInterval/2) {
			p.wait("the topics open once each partition has a quorum and can be read; galgo cluster status and galgo mirror status %s show what is missing", p.mirror.Name)
			return nil
		}
	}
	open := p.topics(view, mirrors.Open)
	var paused, lost, shortened, uncut []string
	for _, t := range open {
		if local, exists := view.TopicOfMirror(t); exists && view.IsRetentionPaused(local) {
			paused = append(paused, t.Name)
		}
		if p.goesToPoint() && t.Lost && !t.AtPoint && t.Gone != mirrors.Deleted {
			uncut = append(uncut, t.Name)
		}
		if t.Lost && t.EndSum != 0 {
			shortened = append(shortened, t.Name)
		} else if t.Lost {
			lost = append(lost, t.Name)
		}
	}
	if len(paused) > 0 {
		p.warn("retention is paused for %s, because it would delete records that the source had kept; galgo restore resume-retention ends that", listOf(paused))
	}
	if len(uncut) > 0 {
		p.warn("%s had been opened with partial transactions, so programs may repeat work there", listOf(uncut))
	}
	if p.Done = true; p.request.Lost {
		return nil
	}
	if len(shortened) > 0 {
		return conflict("the topics are promoted, but a recovery of this cluster has taken records from %s meanwhile; keep the source, which has them", listOf(shortened))
	}
	if len(lost) > 0 {
		p.warn("%s had been opened with --lost or after a recovery, so records may be missing there", listOf(lost))
	}
	return p.lookAgain(ctx, open)
}

// lookAgain fails if the source has taken records since. Nothing fences its producers.
func (p *promotion) lookAgain(ctx context.Context, open []*mirrors.Topic) error {
	var stray map[string]uint64
	l, err := p.o.connect(p.mirror, toRead)
	if err == nil {
		defer l.source.Close()
		stray, err = l.findStray(ctx, open)
	}
	if err != nil {
		p.warn("the source could not be asked whether it has taken records since: %s", textOf(err))
	}
	if len(stray) > 0 {
		return conflict("the topics are promoted, but a producer has since written to %s at the source, and those records are not here; "+
			"move that producer, and send them again. galgo mirror status %s counts them", listOf(slices.Sorted(maps.Keys(stray))), p.mirror.Name)
	}
	return nil
}

// findStray counts the offsets that the source has added to promoted topics.
func (l *link) findStray(ctx context.Context, open []*mirrors.Topic) (map[string]uint64, error) {
	if open = slices.DeleteFunc(open, func(t *mirrors.Topic) bool { return t.Lost }); len(open) == 0 {
		return nil, nil
	}
	all, err := l.describe(ctx, open)
	if err != nil {
		return nil, err
	}
	stray := map[string]uint64{}
	var partitions []source.Partition
	for _, t := range open {
		if there := all.named(t.Name); there != nil && there.ID == t.SourceID {
			partitions, stray[t.Name] = appendPartitions(partitions, there), -t.EndSum // The sums may wrap around.
		}
	}
	ends, err := l.ends(ctx, partitions, 0)
	if err != nil {
		return nil, err
	}
	view, promotedAt := l.Backend.View(), map[source.Partition]uint64{}
	for _, p := range partitionsOf(view, open...) {
		if end, has := view.Mirrors().EndOf(p.here.Group); has && p.here.PurgeGeneration == 0 { // A purge here changes the base.
			promotedAt[p.there] = p.here.EpochBase() + end.Stable
		}
	}
	for i, p := range partitions {
		stray[p.Topic] += ends[i].Value
		if at, known := promotedAt[p]; known {
			stray[p.Topic] -= gapsSince(&ends[i], at)
		}
	}
	maps.DeleteFunc(stray, func(_ string, n uint64) bool { return int64(n) <= 0 })
	return stray, nil
}

// gapsSince counts the offsets from one on that the source has skipped. Where earlier gaps began is unknown, so all offsets
// before their end count. A record follows each gap.
func gapsSince(e *source.End, offset uint64) uint64 {
	return max(e.GapBefore, offset) - offset + max(e.Gap.To, offset) - max(e.Gap.From, offset)
}
