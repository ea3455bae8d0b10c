package fetch

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
)

// The polls that wait for the object store with a part of their messages may want 1/unfinishedFraction of the memory. A larger
// one waits alone.
const unfinishedFraction = 8

// completeLast adds the last messages that one read could not get, because the cache does not hold all their blocks at once.
// Their reader does not ask for the rest of a short response. It does nothing for other polls.
func (f *Fetcher) completeLast(ctx context.Context, p *metadata.Partition, r *Request, m *Messages) (code galgo.Code) {
	if r.Strategy.Kind != galgo.PollLast || m.Count == 0 || m.Count >= m.plan.Selected() {
		return galgo.CodeOK
	}
	if stats, _ := f.backend.Stats(p.Group); stats.UploadedBytes == 0 && !m.plan.HasUploads() {
		return galgo.CodeOK
	}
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
		code, _ = f.RetryCold(ctx, ColdWait, func() galgo.Code { return f.appendNext(ctx, p, r, m) })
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
	request := backend.PollRequest{Strategy: galgo.FromOffset(next), Count: m.plan.Selected() - m.Count, Bytes: room, Uncommitted: r.Uncommitted}
	span, code := f.scan(ctx, p, request, 0, func(part *Messages) {
		if part.Bytes > room {
			return
		}
		for _, chunk := range part.Chunks {
			m.Chunks = append(m.Chunks, slices.Clone(chunk))
		}
		m.Count, m.Bytes, m.Last = m.Count+part.Count, m.Bytes+part.Bytes, part.Last
	})
	if code == galgo.CodeOK && (span.Generation != m.plan.Generation || span.First > next || span.End < m.plan.End) {
		return galgo.CodeTransientNotAccepted
	}
	return code
}
