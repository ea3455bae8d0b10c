package fetch

import (
	"context"
	"math"

	"galgo"
	"galgo/internal/api/position"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/message/record"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Newest is the time with which SearchTime finds the first record that has the maximum timestamp.
const Newest = -3

// Rather than scan more than scanMax bytes of old messages, Locate takes it that no producer's clock was more than aheadMax µs
// ahead of the server's. A look at the last hour of a large topic would otherwise read all of it. It scans anyway
// if a sample of those messages contradicts that, or with position.ExactClock.
const (
	scanMax      = 256 << 20
	aheadMax     = 10e6
	aheadSamples = 64
)

// A producer's time outside these bounds, the years 1973 and 5138 in ms, was given in a wrong unit.
const (
	plausibleMin = 1e11
	plausibleMax = 1e14
)

// timedOffset is the offset of a record and its timestamp in ms.
type timedOffset struct{ offset, time int64 }

var notFound = timedOffset{-1, -1}

// beats reports whether a search for Newest prefers a to b.
func (a timedOffset) beats(b timedOffset) bool {
	return a.time > b.time || a.time == b.time && a.offset < b.offset
}

type timeSearch struct {
	fetcher       *Fetcher
	ctx           context.Context
	log           *Log
	types         schema.TimestampTypes
	appendTime    bool   // of all batches
	time          int64  // ms, or Newest
	micros        uint64 // after time
	likely        uint64 // earlier offsets are skipped if they cost more than scanMax
	sampled       bool   // they were skipped
	found, newest timedOffset
	record        record.Record
}

func (f *Fetcher) newTimeSearch(ctx context.Context, l *Log, ms int64) *timeSearch {
	var types schema.TimestampTypes
	if t, ok := f.backend.View().TopicOf(l.partition); ok {
		types = t.Options.Configs.TimestampTypes()
	}
	return &timeSearch{fetcher: f, ctx: ctx, log: l, types: types, appendTime: types.AppendTime && !types.Changed(), time: ms, found: notFound, newest: notFound}
}

// SearchTime finds the first record at or after a time by position.ProducerClock. It returns its offset and its time in ms,
// or -1 for both.
func (f *Fetcher) SearchTime(ctx context.Context, l *Log, span Span, ms int64) (offset, time int64, _ galgo.Code) {
	s := f.newTimeSearch(ctx, l, ms)
	search := s.scan
	if s.appendTime && ms >= 0 {
		search = s.useIndex
	}
	switch code := search(span); {
	case code != galgo.CodeOK:
		return -1, -1, code
	case ms == Newest:
		return s.newest.offset, s.newest.time, code
	}
	return s.found.offset, s.found.time, galgo.CodeOK
}

// Locate is Peek with a choice of the clock, and without the time of the message.
func (f *Fetcher) Locate(ctx context.Context, p *metadata.Partition, from galgo.PollingStrategy, clock position.Clock) (position.Spot, Span, galgo.Code) {
	stored, span, code := f.Peek(ctx, p, from, false)
	if code != galgo.CodeOK {
		return stored, span, code
	}
	return f.ByClock(ctx, p, from, clock, stored, span)
}

// ByClock is Locate for a caller that has the results of Peek.
func (f *Fetcher) ByClock(ctx context.Context, p *metadata.Partition, from galgo.PollingStrategy, clock position.Clock, stored position.Spot, span Span) (position.Spot, Span, galgo.Code) {
	if from.Kind != galgo.PollFromTimestamp || clock != position.ProducerClock && clock != position.ExactClock {
		return stored, span, galgo.CodeOK
	}
	s := f.newTimeSearch(ctx, &Log{partition: p}, int64(from.Value/1000))
	if s.appendTime {
		return stored, span, galgo.CodeOK
	}
	likely, span, code := f.Peek(ctx, p, galgo.FromTimestamp(from.Value-min(from.Value, aheadMax)), false)
	if code != galgo.CodeOK {
		return position.Spot{}, span, code
	}
	base, spot := s.log.Base(), position.Spot{Offset: span.End, End: span.End}
	if s.micros = from.Value % 1000; clock != position.ExactClock {
		s.likely = base + likely.Offset
	}
	if code = s.scan(Span{span.Generation, base + span.First, base + span.End, span.Beyond}); s.found != notFound {
		spot.Offset = uint64(s.found.offset) - base
	}
	spot.Sampled, stored.Sampled = s.sampled, s.sampled
	if s.time >= plausibleMin && s.time < plausibleMax && (s.found.time >= plausibleMax || s.found == notFound && s.newest.time < plausibleMin) {
		return stored, span, code
	}
	if stored.Time == from.Value { // It was copied from that message, whose own time is earlier, and which must not be skipped.
		spot.Offset = min(spot.Offset, stored.Offset)
	}
	return spot, span, code
}

// useIndex searches the segments' index of server timestamps.
func (s *timeSearch) useIndex(Span) galgo.Code {
	at := galgo.PollingStrategy{Kind: galgo.PollFromTimestamp, Value: uint64(min(s.time, math.MaxInt64/1000)) * 1000}
	log := *s.log
	log.PassThrough = compression.All // The header has the time.
	_, code := s.fetcher.ReadLog(s.ctx, &log, at, 1, 0, func(m *Messages) {
		s.found = timedOffset{int64(m.First), int64(batch.Batch(m.Chunks[0]).BaseTimestamp() / 1000)}
	})
	return code
}

func (s *timeSearch) wants(at timedOffset) bool { return s.time >= 0 && at.time >= s.time }

// scanIndexed searches the indexed blocks, and then the rest of the span.
func (s *timeSearch) scanIndexed(index *TimeIndex, log indexedLog, span Span) (code galgo.Code) {
	charge, _, ok := s.fetcher.Reserve(s.ctx, searchRead, searchRead)
	if !ok {
		return galgo.CodeTransientNotAccepted
	}
	defer s.fetcher.service.cfg.Memory.Release(charge)
	defer s.fetcher.Lend(charge)()
	if code := s.confirmLoaded(index, log, span.First); code != galgo.CodeOK {
		return code
	}
	next := span.First
	for _, b := range index.blocks(log, span.First) {
		if b.from > next { // another search has indexed a later state of the log
			break
		}
		if s.wants(b.newest) || s.time == Newest && b.newest.beats(s.newest) && s.mayBeDeleted(b.newest, next) {
			b, _, code = s.read(next, b.to, math.MaxInt)
		}
		if code != galgo.CodeOK || s.found != notFound {
			return code
		}
		next = s.pass(b)
	}
	if stats, _ := s.fetcher.backend.Stats(s.log.Group()); log.end == 0 && s.likely > next && min(s.likely-next, stats.Messages)*uint64(stats.MeanSize()) > scanMax && !s.seemsAhead(next) {
		// The index cannot keep what this reads, so a long search is left to the scan below, whose retries make progress.
		if b, full, code := s.read(s.likely, span.End, scanMax); !full || s.found != notFound {
			s.pass(b)
			s.sampled = true
			return code
		}
	}
	for next < span.End {
		scanned := s.fetcher.scanned
		b, full, code := s.read(next, span.End, blockBytes)
		if code != galgo.CodeOK || s.found != notFound {
			return code
		}
		if full {
			b.stamp, _ = s.stampOf(b) // Without one, only a later process scans the block again.
			index.add(log, b)
			s.fetcher.scanned = scanned // It is read once for all users.
		}
		next = s.pass(b)
	}
	return galgo.CodeOK
}

// seemsAhead reports whether a sample of the offsets between from and likely has a time that is ahead of the server's. It
// looks more closely near likely, where a small lead matters.
func (s *timeSearch) seemsAhead(from uint64) (ahead bool) {
	visit := func(_ uint64, header batch.Batch, f batch.Frame) {
		ms, _ := s.timeOf(header, f)
		ahead = ahead || ms > int64((header.BaseTimestamp()+aheadMax)/1000)
	}
	step := (s.likely-from)/aheadSamples + 1
	for at := from; at < s.likely && !ahead; at += min(step, (s.likely-at+1)/2) {
		if _, code := s.fetcher.ReadLog(s.ctx, s.log, galgo.FromOffset(at), 1, 0, func(m *Messages) { m.each(visit) }); code != galgo.CodeOK {
			return true // The scan reports the error.
		}
	}
	return ahead
}

// mayBeDeleted reports whether retention or compaction may have deleted a record since it was indexed. The part of its
// block that is retained begins at from.
func (s *timeSearch) mayBeDeleted(at timedOffset, from uint64) bool {
	log, offset := *s.log, uint64(at.offset)
	if offset < from || log.Stats.Messages >= log.Stats.HighWatermark()-log.Stats.FirstOffset {
		return offset < from
	}
	found := false
	log.PassThrough = compression.All
	s.fetcher.ReadLog(s.ctx, &log, galgo.FromOffset(offset), 1, 0, func(m *Messages) { found = m.First == offset }) // After an error, the read of the block reports it.
	return !found
}

// pass notes the newest record of a block, and returns the offset after the block.
func (s *timeSearch) pass(b block) uint64 {
	if b.newest.beats(s.newest) {
		s.newest = b.newest
	}
	return b.to
}

// read scans from an offset until it finds the record, reaches end, or has read the given number of bytes, which makes
// the block full. It skips records that retention deletes meanwhile.
func (s *timeSearch) read(from, end uint64, bytes int) (b block, full bool, _ galgo.Code) {
	b = block{from: from, to: from, newest: notFound}
	visit := func(offset uint64, header batch.Batch, f batch.Frame) {
		if offset += s.log.Base(); offset >= end { // A read counts records, so gaps make it pass the end.
			return
		}
		time, micros := s.timeOf(header, f)
		at := timedOffset{int64(offset), time}
		if s.found == notFound && s.wants(at) && (time > s.time || micros >= s.micros) {
			s.found = at
		}
		if time > b.newest.time {
			b.newest = at
		}
	}
	for b.to < end && bytes > 0 && s.found == notFound {
		at := b.to
		span, code := s.fetcher.ReadLog(s.ctx, s.log, galgo.FromOffset(at), uint32(min(end-at, math.MaxUint32)), searchRead, func(m *Messages) {
			m.each(visit)
			b.to, bytes = min(m.Last+1, end), bytes-m.Bytes
		})
		if code != galgo.CodeOK {
			return b, false, code
		}
		if b.to == at && at >= span.End && span.Beyond.Aborted > 0 { // The aborted records at the end have been removed.
			b.to = min(span.StableOffset(), end)
		}
		b.to = max(b.to, span.First)
		if b.to == at || s.ctx.Err() != nil || s.fetcher.waiter.Expired() {
			return b, false, galgo.CodeTransientNotAccepted
		}
	}
	return b, bytes <= 0, galgo.CodeOK
}

func (s *timeSearch) timeOf(header batch.Batch, f batch.Frame) (ms int64, micros uint64) {
	if stored := header.BaseTimestamp(); s.types.IsAppendTime(stored) {
		return int64(stored / 1000), stored % 1000
	}
	return compression.ProducerTime(header, f, &s.record)
}
