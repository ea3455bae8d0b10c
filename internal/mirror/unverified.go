package mirror

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/compare"
	"galgo/internal/mirror/source"
	"galgo/internal/sys/clock"
)

func (s *Service) comparison(with source.Cluster) compare.Options {
	return compare.Options{Backend: s.o.Backend, Cold: s.o.Cold, Clock: s.o.Clock, Source: with, Memory: &s.compared}
}

// After a comparison, a partition rests for restFactor times as long. After a failure a promotion may be waiting.
const (
	restFactor    = 9
	failedRestMax = 5 * time.Minute
)

// verifier compares the keys of the copies that may have missed a tombstone (M24).
type verifier struct {
	*worker
	with  source.Cluster
	rests map[uint64]rest // by group
}

type rest struct {
	until time.Time
	err   error // of the comparison before it
}

func (w *worker) newVerifier(with source.Cluster) *verifier {
	return &verifier{w, with, map[uint64]rest{}}
}

func (w *worker) verifyCopies(ctx context.Context, l *link) {
	v := w.newVerifier(w.importer.Load().Limit(l.source))
	var backoff clock.Backoff
	for clock.Sleep(ctx, w.Clock, backoff.Next(roundInterval, roundIntervalMax)) {
		err := v.verifyReached(ctx)
		if w.findings.post(jobVerify, nil, err); err == nil {
			backoff.Reset()
		}
	}
}

func (v *verifier) verifyReached(ctx context.Context) (failure error) {
	view, now := v.Backend.View(), v.Clock.Now()
	maps.DeleteFunc(v.rests, func(_ uint64, r rest) bool { return !now.Before(r.until) })
	for _, t := range unverifiedOf(view, liveTopics(view, v.id, nil)) {
		partitions := partitionsOf(view, t)
		ends, err := v.with.Offsets(ctx, atSource(partitions), source.HighWatermark)
		if err != nil {
			return fmt.Errorf("compare the keys of topic %s: %w", t.Name, err)
		}
		for i, p := range partitions {
			stop, stopped := view.Mirrors().StopOf(p.here.Group) // It is older than the ends.
			if !stopped || stop.Reason != mirrors.Unverified || ctx.Err() != nil {
				continue
			}
			if err := v.verifyIfDue(ctx, t, p, stop, ends[i]); err != nil {
				failure = cmp.Or(failure, fmt.Errorf("compare the keys of %v: %w", p, err))
			}
		}
	}
	return failure
}

func (v *verifier) verifyIfDue(ctx context.Context, t *mirrors.Topic, p mirrored, stop *mirrors.Stop, there source.Offset) error {
	end, known := v.endOf(p.here)
	drained := there.Err == nil && end == there.Value
	switch r, rests := v.rests[stop.Group]; {
	case !known || end < stop.To && !drained: // A source that has lost its last records may stay below the offset of the stop.
		return nil
	case rests && (r.err != nil || !drained):
		return r.err
	}
	began := v.Clock.Now()
	err := v.verify(ctx, t, p, stop, end)
	pause := restFactor * v.Clock.Now().Sub(began)
	if err != nil {
		pause = min(pause, failedRestMax)
	}
	v.rests[stop.Group] = rest{v.Clock.Now().Add(pause), err}
	return err
}

func (v *verifier) verify(ctx context.Context, t *mirrors.Topic, p mirrored, stop *mirrors.Stop, end uint64) error {
	difference, err := compare.Keys(ctx, v.service.comparison(v.with), t, p.here.ID, end)
	if err != nil {
		return err
	}
	if end < stop.To { // If the source has grown again, a fetch may pass further holes under the same stop.
		if now, err := v.with.Offsets(ctx, atSource([]mirrored{p}), source.HighWatermark); err != nil || now[0].Err != nil || now[0].Value != end {
			return err
		}
	}
	if err = v.propose(ctx, v.id, mirrors.Verdict{Group: stop.Group, To: stop.To, Difference: difference}); err == nil && difference != "" {
		v.findings.log.Error("a mirrored partition has other keys than its source; galgo mirror status says what to do", "group", stop.Group, "difference", difference)
	}
	return err
}

func unverifiedOf(view *metadata.View, topics []*mirrors.Topic) []*mirrors.Topic {
	return slices.DeleteFunc(topics, func(t *mirrors.Topic) bool { return !view.HasMirrorStop(t, mirrors.Unverified) })
}

func (p *promotion) checkVerified(view *metadata.View) (waits bool) {
	switch names := namesOf(unverifiedOf(view, p.topics(view, mirrors.Following))); {
	case len(names) == 0:
	case p.request.Lost || p.request.Force:
		p.warn("the keys of %s are not compared yet; if the source's compaction has overtaken the copy, deleted keys may have stayed here", listOf(names))
	default:
		p.wait("the mirror compares the keys of %s, because the source's compaction may have overtaken the copy; galgo mirror status %s shows what is left, and --force does not wait", listOf(names), p.mirror.Name)
		return true
	}
	return false
}
