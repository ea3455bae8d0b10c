package mirror

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/compare"
	"galgo/internal/mirror/source"
	"galgo/internal/sys/clock"
)

func (s *Service) comparison(with source.Cluster) compare.Options {
	return compare.Options{Backend: s.o.Backend, Cold: s.o.Cold, Clock: s.o.Clock, Source: with, Memory: &s.compared}
}

// verifyCopies compares the keys of the copies that may have missed a tombstone (M24).
func (w *worker) verifyCopies(ctx context.Context, l *link) {
	with := w.importer.Load().Limit(l.source)
	var backoff clock.Backoff
	for clock.Sleep(ctx, w.Clock, backoff.Next(roundInterval, roundIntervalMax)) {
		err := w.verifyReached(ctx, with)
		if w.findings.post(jobVerify, nil, err); err == nil {
			backoff.Reset()
		}
	}
}

func (w *worker) verifyReached(ctx context.Context, with source.Cluster) (failure error) {
	view := w.Backend.View()
	for _, t := range unverifiedOf(view, liveTopics(view, w.id, nil)) {
		partitions := partitionsOf(view, t)
		ends, err := with.Offsets(ctx, atSource(partitions), source.HighWatermark)
		if err != nil {
			return fmt.Errorf("compare the keys of topic %s: %w", t.Name, err)
		}
		for i, p := range partitions {
			stop, stopped := view.Mirrors().StopOf(p.here.Group) // It is older than the ends.
			if !stopped || stop.Reason != mirrors.Unverified || ctx.Err() != nil {
				continue
			}
			// A source that has lost its last records may stay below the offset of the stop.
			if end, known := w.endOf(p.here); !known || end < stop.To && (ends[i].Err != nil || end != ends[i].Value) {
				continue
			}
			difference, err := compare.Keys(ctx, w.service.comparison(with), t, p.here.ID)
			if err == nil {
				err = w.propose(ctx, w.id, mirrors.Verdict{Group: stop.Group, To: stop.To, Difference: difference})
			}
			if err != nil {
				failure = cmp.Or(failure, fmt.Errorf("compare the keys of %v: %w", p, err))
			} else if difference != "" {
				w.findings.log.Error("a mirrored partition has other keys than its source; galgo mirror status says what to do", "group", stop.Group, "difference", difference)
			}
		}
	}
	return failure
}

func unverifiedOf(view *metadata.View, topics []*mirrors.Topic) []*mirrors.Topic {
	return slices.DeleteFunc(topics, func(t *mirrors.Topic) bool { return !view.HasMirrorStop(t, mirrors.Unverified) })
}

func (p *promotion) checkVerified(view *metadata.View) {
	switch names := namesOf(unverifiedOf(view, p.topics(view, mirrors.Following))); {
	case len(names) == 0:
	case p.request.Lost || p.request.Force:
		p.warn("the keys of %s have not been compared since the source's compaction overtook the copy, so deleted keys may have stayed here", listOf(names))
	default:
		p.wait("the mirror compares the keys of %s, because the source's compaction has overtaken the copy; galgo mirror status %s shows what is left, and --force does not wait", listOf(names), p.mirror.Name)
	}
}
