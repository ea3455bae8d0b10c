package fetch

import (
	"context"
	"slices"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
)

// The polls that wait for the object store with a part of their messages may want 1/unfinishedFraction of the memory. A larger
// one waits alone.
const unfinishedFraction = 8

// complete adds the messages that one read could not get, because the cache lacked one of their blocks. Programs take a short
// response for the end of the partition.
func (f *Fetcher) complete(ctx context.Context, p *metadata.Partition, r *Request, m *Messages) galgo.Code {
	switch {
	case m.Count == 0 || m.Count >= m.plan.Selected():
	case r.Strategy.Kind == galgo.PollLast:
		return f.completeLast(ctx, p, r, m)
	case !r.ColdDeadline.IsZero() && m.Last+1 < m.plan.End:
		f.completeNext(ctx, p, r, m)
	}
	return galgo.CodeOK
}

// completeLast fails rather than stay short, because its reader cannot ask for the rest.
func (f *Fetcher) completeLast(ctx context.Context, p *metadata.Partition, r *Request, m *Messages) galgo.Code {
	if stats, _ := f.backend.Stats(p.Group); stats.UploadedBytes == 0 && !m.plan.HasUploads() {
		return galgo.CodeOK
	}
	return f.appendRest(ctx, p, r, m, func() time.Duration { return ColdWait })
}

// completeNext stays short if the rest does not come in time. The next poll begins there, and gets the error.
func (f *Fetcher) completeNext(ctx context.Context, p *metadata.Partition, r *Request, m *Messages) {
	if stats, _ := f.backend.Stats(p.Group); m.Last+1 >= stats.ColdEnd {
		return
	}
	f.TryCold(func() { // The poll does not lack what it does without.
		f.appendRest(ctx, p, r, m, func() time.Duration { return r.ColdDeadline.Sub(f.service.cfg.Clock.Now()) })
	})
}

// appendRest reads until the poll has all that it has selected. wait gives the time for the next read.
func (f *Fetcher) appendRest(ctx context.Context, p *metadata.Partition, r *Request, m *Messages, wait func() time.Duration) (code galgo.Code) {
	wanted := int64(r.Bytes) * m.copies
	all := f.service.unfinished.Add(wanted)
	defer f.service.unfinished.Add(-wanted)
	if !r.Holding && (all == wanted || all <= f.service.cfg.Memory.Size()/unfinishedFraction) {
		// A caller that waited instead would begin again, and find the first blocks gone.
		defer func(was bool) { f.cold.trying = was }(f.cold.trying)
		f.cold.trying = false
	}
	for had := uint32(0); code == galgo.CodeOK && had < m.Count && m.Count < m.plan.Selected(); {
		had = m.Count
		code, _ = f.RetryCold(ctx, wait(), func() galgo.Code { return f.appendNext(ctx, p, r, m) })
	}
	return code
}

// appendNext adds the messages of one more read, as far as they fit. It fails if they are no longer those that were selected.
func (f *Fetcher) appendNext(ctx context.Context, p *metadata.Partition, r *Request, m *Messages) galgo.Code {
	next, room := m.Last+1, r.Bytes-m.Bytes // The poll was admitted with this size, whoever has taken memory during its waits.
	defer func() { m.setCharge(int64(m.Bytes) * m.copies) }()
	if room <= 0 {
		return galgo.CodeOK
	}
	request := backend.PollRequest{Strategy: galgo.FromOffset(next), Count: m.plan.Selected() - m.Count, Bytes: room, Uncommitted: r.Uncommitted, SkipRemains: r.SkipRemains}
	span, code := f.scan(ctx, p, request, 0, func(part *Messages) {
		if part.Bytes > room || !m.continuesIn(part.Span(), next) {
			return
		}
		for _, chunk := range part.Chunks {
			m.Chunks = append(m.Chunks, slices.Clone(chunk))
		}
		m.Count, m.Bytes, m.Last = m.Count+part.Count, m.Bytes+part.Bytes, part.Last
		m.plan.Current = max(m.plan.Current, m.Last)
	})
	if code == galgo.CodeOK && !m.continuesIn(span, next) {
		return galgo.CodeTransientNotAccepted
	}
	return code
}

// continuesIn reports whether a later read still has the messages of the plan from an offset on.
func (m *Messages) continuesIn(later Span, from uint64) bool {
	return later.Generation == m.plan.Generation && later.First <= from && later.End >= m.plan.End
}
