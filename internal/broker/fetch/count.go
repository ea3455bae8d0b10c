package fetch

import (
	"cmp"
	"context"
	"math"
	"time"

	"galgo"
	"galgo/internal/api/position"
	"galgo/internal/backend"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

// Compaction, aborted transactions and lost messages leave offsets without a message, so a distance of offsets is only an
// upper bound. This file converts between the two. It checks no permission.

// A count reads at most countBytes, and only in the first countTime of its request, which may have many more to make.
const (
	countBytes = 4 << 20
	countTime  = time.Second
)

// Count returns how many messages a reader gets from one offset up to another, which must not be beyond the end. If that
// costs too much or a read fails, the result is an upper bound.
func (f *Fetcher) Count(ctx context.Context, p *metadata.Partition, stats *partition.Snapshot, from, to uint64) position.Count {
	t := f.tally(ctx, p, stats, from, to)
	bound := position.Count{Messages: t.Certain + t.Most, AtMost: t.Most > 0}
	if t.Most == 0 || t.Most > countBytes/uint64(max(stats.MeanSize(), 1)) {
		return bound
	}
	n, read := t.Certain, 0
	for _, r := range t.Unsure {
		for r.From < r.To {
			if read > countBytes || !f.MayCount() {
				return bound
			}
			request := backend.PollRequest{Strategy: galgo.FromOffset(r.From), Count: uint32(min(r.To-r.From, t.Most)), Bytes: searchRead}
			next, bytes, code := f.inspect(ctx, p, request, f.briefWait(), func(offset uint64, _ batch.Batch, _ batch.Frame) {
				if offset < r.To {
					n++
				}
			})
			if code != galgo.CodeOK {
				return bound
			}
			r.From, read = next, read+bytes
		}
	}
	return position.Count{Messages: n}
}

// tally counts without a read. It asks the shard only if the partition has offsets without messages.
func (f *Fetcher) tally(ctx context.Context, p *metadata.Partition, stats *partition.Snapshot, from, to uint64) partition.Tally {
	t := f.estimate(stats, from, to)
	if len(t.Unsure) > 0 && !stats.Remote { // Other nodes send no tally. After an error the bound stays.
		f.scan(ctx, p, backend.PollRequest{Strategy: galgo.FromOffset(t.Unsure[0].From), Below: to}, compression.All, func(m *Messages) { t = *cmp.Or(m.plan.Tally, &t) })
	}
	return t
}

// estimate is tally from the statistics alone.
func (f *Fetcher) estimate(stats *partition.Snapshot, from, to uint64) partition.Tally {
	if from = max(from, stats.FirstOffset); from >= to {
		return partition.Tally{}
	}
	current := !stats.Unknown && (stats.Remote || to <= stats.EndOffset)
	if current && stats.Ranges == 0 && stats.Messages == stats.HighWatermark()-stats.FirstOffset && stats.CleanedBelow <= from {
		return partition.Tally{Certain: to - from}
	}
	return partition.Tally{Unsure: partition.Ranges{{From: from, To: to}}, Most: retained(stats).Between(from, to)}
}

// inspect visits the messages of one read. next is the offset after them, or the highest if there are none. It does not wait
// for memory, because the caller may hold some for its response. wait is for the object store.
func (f *Fetcher) inspect(ctx context.Context, p *metadata.Partition, request backend.PollRequest, wait time.Duration, visit func(uint64, batch.Batch, batch.Frame)) (next uint64, bytes int, code galgo.Code) {
	f.RetryCold(ctx, wait, func() galgo.Code {
		next, bytes, code = f.inspectOnce(ctx, p, request, visit)
		return code
	})
	return next, bytes, code
}

func (f *Fetcher) inspectOnce(ctx context.Context, p *metadata.Partition, request backend.PollRequest, visit func(uint64, batch.Batch, batch.Frame)) (next uint64, bytes int, code galgo.Code) {
	charge, capacity, ok := f.Reserve(expired, estimateMin, int64(request.Bytes))
	if !ok {
		return 0, 0, galgo.CodeTransientNotAccepted
	}
	defer f.service.cfg.Memory.Release(charge)
	next, request.Bytes = math.MaxUint64, int(min(int64(request.Bytes), capacity))
	_, code = f.scan(ctx, p, request, 0, func(m *Messages) {
		m.each(visit)
		next, bytes = m.Last+1, m.Bytes
	})
	return next, bytes, code
}

// CountBack returns the offset of the nth message before an offset of a span, or of the first message if there are fewer.
// If a batch there is corrupt it counts offsets: that is for the poll to report, whose reader can pass it.
func (f *Fetcher) CountBack(ctx context.Context, p *metadata.Partition, of Span, before, n uint64) (offset uint64, span Span, code galgo.Code) {
	offset, span = before, of
	for moved := true; moved && n > 0 && offset > span.First && code == galgo.CodeOK; {
		request := backend.PollRequest{Strategy: galgo.FromLast(), Below: offset, Count: uint32(min(n, math.MaxUint32)), Bytes: 1, SkipRemains: !f.remains}
		span, code = f.scan(ctx, p, request, compression.All, func(m *Messages) { offset = min(offset, m.First) })
		if code == galgo.CodeCannotReadMessage {
			return max(offset-min(n, offset), of.First), of, galgo.CodeOK
		}
		n, moved = n-uint64(request.Count), offset < request.Below
	}
	return offset, span, code
}

// CountForward returns the offset after the next n messages from an offset of a span on, or the end if there are fewer.
func (f *Fetcher) CountForward(ctx context.Context, p *metadata.Partition, of Span, from, n uint64) (_ uint64, code galgo.Code) {
	stats, _ := f.backend.Stats(p.Group)
	for n > 0 && from < of.End && code == galgo.CodeOK {
		if f.waiter.Expired() {
			return 0, galgo.CodeTransientNotAccepted
		}
		to := from + min(n, of.End-from)
		if t := f.tally(ctx, p, &stats, from, to); to == of.End || t.Most == 0 && t.Certain > 0 {
			from, n = to, n-t.Certain
			continue
		}
		request := backend.PollRequest{Strategy: galgo.FromOffset(from), Count: uint32(min(n, math.MaxUint32)), Bytes: searchRead}
		from, _, code = f.inspect(ctx, p, request, ColdWait, func(uint64, batch.Batch, batch.Frame) { n-- })
	}
	return min(from, of.End), code
}

// MayCount reports whether the request still has time and credit to read messages for a count.
func (f *Fetcher) MayCount() bool {
	now := f.service.cfg.Clock.Now()
	return now.Sub(f.waiter.Begun()) <= countTime && f.hasCredit(now)
}
