package fetch

import (
	"context"
	"log/slog"
	"math"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/message/record"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// Newest is the time with which SearchTime finds the first record that has the maximum timestamp.
const Newest = -3

// searchRead is the most bytes that a search by time reads at once.
const searchRead = 1 << 20

// timedOffset is the offset of a record and its timestamp in ms.
type timedOffset struct{ offset, time int64 }

var notFound = timedOffset{-1, -1}

// period is the offsets of a Log from one up to another, whose messages all have the same type of timestamp.
type period struct {
	from, to   uint64
	appendTime bool
}

// timeSearch finds records by the times that Kafka's clients see. The index of the segments says which offsets are worth a read,
// and only that read decides: the index also has the times of deleted and aborted messages.
type timeSearch struct {
	fetcher *Fetcher
	ctx     context.Context
	log     Log
	types   schema.TimestampTypes
	record  record.Record

	notBefore int64 // ms; earlier records are passed over. A visitor may raise it.
	passed    int64 // none of those was later
}

// timeVisitor gets a record that is not before timeSearch.notBefore, and the µs of its time. It returns false to end the search.
type timeVisitor func(at timedOffset, micros uint64) bool

func (f *Fetcher) newTimeSearch(ctx context.Context, l *Log) *timeSearch {
	s := &timeSearch{fetcher: f, ctx: ctx, log: *l, passed: notFound.time}
	s.log.PassThrough = compression.All | compression.AtEntry.Only() // The header of such a batch often says enough.
	t, ok := f.backend.View().TopicOf(l.partition)
	if ok {
		s.types = t.Options.Configs.TimestampTypes()
	}
	return s
}

// SearchTime finds the first record at or after a time by position.ProducerClock. It returns its offset and its time in ms,
// or -1 for both.
func (f *Fetcher) SearchTime(ctx context.Context, l *Log, span Span, ms int64) (offset, time int64, code galgo.Code) {
	s, found := f.newTimeSearch(ctx, l), notFound
	if ms == Newest {
		found, code = s.newest(span.First, span.End)
	} else {
		found, code = s.first(span.First, span.End, ms, 0)
	}
	if code != galgo.CodeOK {
		return -1, -1, code
	}
	return found.offset, found.time, code
}

// first finds the first record between two offsets that is not before a time in ms, and the µs after it.
func (s *timeSearch) first(from, to uint64, ms int64, micros uint64) (found timedOffset, code galgo.Code) {
	found, s.notBefore = notFound, ms
	code = s.eachPeriod(from, to, func(p period) galgo.Code {
		if found != notFound {
			return galgo.CodeOK
		}
		return s.walk(p, func(at timedOffset, after uint64) bool {
			if at.time > ms || after >= micros {
				found = at
			}
			return found == notFound
		})
	})
	return found, code
}

// newest finds the first record between two offsets that has the highest time.
func (s *timeSearch) newest(from, to uint64) (best timedOffset, code galgo.Code) {
	best = notFound
	code = s.eachPeriod(from, to, func(p period) galgo.Code {
		found, code := s.newestIn(p)
		if found.time > best.time {
			best = found
		}
		return code
	})
	return best, code
}

// newestIn looks for the highest time that the index has. If no reader gets that message, it looks for all that are not before the last.
func (s *timeSearch) newestIn(p period) (best timedOffset, code galgo.Code) {
	best = notFound
	reaches := func(guess int64) bool {
		s.notBefore = max(guess, 0)
		code = s.walk(p, func(at timedOffset, _ uint64) bool {
			best, s.notBefore = at, at.time+1
			return at.time < math.MaxInt64
		})
		return code != galgo.CodeOK || best.time >= guess
	}
	s.passed = notFound.time
	if !p.appendTime && (reaches(math.MaxInt64) || reaches(s.passed)) {
		return best, code
	}
	last, code := s.timeOfLast(p)
	if code == galgo.CodeOK {
		reaches(last)
	}
	return best, code
}

// timeOfLast returns the time of the last record of a period, or -1.
func (s *timeSearch) timeOfLast(p period) (ms int64, code galgo.Code) {
	request := s.log.request(galgo.FromLast(), 1, searchRead)
	request.Below, ms = p.to-s.log.Base(), notFound.time
	_, code = s.fetcher.scan(s.ctx, s.log.partition, request, 0, func(m *Messages) {
		m.each(func(offset uint64, header batch.Batch, f batch.Frame) {
			if s.log.Base()+offset >= p.from {
				ms, _ = s.timeOf(p, header, f)
			}
		})
	})
	return ms, code
}

// eachPeriod divides some offsets where the type of their timestamps has changed.
func (s *timeSearch) eachPeriod(from, to uint64, search func(period) galgo.Code) (code galgo.Code) {
	for changes := s.types.Changes(); from < to && code == galgo.CodeOK; changes = changes[min(len(changes), 1):] {
		p := period{from, to, s.types.AppendTime == (len(changes)%2 == 0)}
		if len(changes) > 0 && changes[0] < math.MaxUint64 {
			p.to, code = s.storedFrom(p, changes[0]+1)
		}
		if code == galgo.CodeOK && p.from < p.to {
			code = search(p)
		}
		from = p.to
	}
	return code
}

// storedFrom returns the offset in a period from which its messages were stored at or after a time in µs.
func (s *timeSearch) storedFrom(p period, µs uint64) (offset uint64, code galgo.Code) {
	offset = p.to
	_, code = s.fetcher.ReadLog(s.ctx, &s.log, galgo.FromTimestamp(µs), 1, 0, func(m *Messages) { offset = min(max(m.First, p.from), p.to) })
	return offset, code
}

// next returns the next offsets of a period, from its start on, that may have a record which is not too early.
func (s *timeSearch) next(p period) (from, to uint64, code galgo.Code) {
	if p.appendTime {
		s.passed = max(s.passed, plausibleMin)
		from, code = s.storedFrom(p, uint64(min(s.notBefore, math.MaxInt64/1000))*1000)
		return from, p.to, code
	}
	request := s.log.request(galgo.FromOffset(p.from), 0, 0)
	request.SkipsOlder, request.NotBefore = true, s.notBefore
	var r partition.TimeRange
	span, code := s.fetcher.scan(s.ctx, s.log.partition, request, 0, func(m *Messages) { r = m.plan.Times })
	base := s.log.Base()
	if code == galgo.CodeOK && (span.Generation != s.log.partition.PurgeGeneration || base+r.To <= p.from) {
		return 0, 0, galgo.CodeTransientNotAccepted // The partition was purged, or another replica has answered, which is behind.
	}
	s.passed = max(s.passed, r.Passed)
	s.fetcher.scanned += int64(r.Scanned)
	return min(base+r.From, p.to), min(base+r.To, p.to), code
}

// walk visits the records of a period that are not too early, in order. The user does not pay for the read that ends a
// search, as far as it costs no more than a fetch.
func (s *timeSearch) walk(p period, visit timeVisitor) (code galgo.Code) {
	f := s.fetcher
	charge, _, ok := f.Reserve(s.ctx, searchRead, searchRead)
	if !ok {
		return galgo.CodeTransientNotAccepted
	}
	defer f.service.cfg.Memory.Release(charge)
	defer f.Lend(charge)()
	for part := (period{p.from, p.from, p.appendTime}); p.from < p.to && code == galgo.CodeOK; p.from = part.from {
		if s.ctx.Err() != nil || f.waiter.Expired() {
			return galgo.CodeTransientNotAccepted
		}
		scanned, more := f.scanned, true
		if part.from >= part.to {
			part.from, part.to, code = s.next(p)
		}
		if part.from < part.to && code == galgo.CodeOK {
			part.from, more, code = s.read(part, visit)
		}
		if !more {
			f.scanned = max(scanned, f.scanned-searchRead)
			return code
		}
	}
	return code
}

// read visits the first records of a period, and returns the offset after those that it has read.
func (s *timeSearch) read(p period, visit timeVisitor) (next uint64, more bool, code galgo.Code) {
	next, more = p.from, true
	var failure error
	span, code := s.fetcher.ReadLog(s.ctx, &s.log, galgo.FromOffset(p.from), uint32(min(p.to-p.from, math.MaxUint32)), searchRead, func(m *Messages) {
		next = min(m.Last+1, p.to)
		failure = s.eachTime(p, m, func(offset uint64, ms int64, micros uint64) bool {
			offset += s.log.Base()
			switch {
			case offset < p.from:
			case offset >= p.to: // A read counts records, so gaps make it pass the end.
				return false
			case ms < s.notBefore:
				s.passed = max(s.passed, ms)
			default:
				more = visit(timedOffset{int64(offset), ms}, micros)
			}
			return more
		})
	})
	switch {
	case failure != nil:
		s.fetcher.service.cfg.Warn("cannot decompress a batch for a search by time; run galgo verify on the stopped node", slog.Uint64("group", s.log.Group()), slog.Any("error", failure))
		return next, more, galgo.CodeCannotReadMessage
	case code != galgo.CodeOK || next > p.from:
		return next, more, code
	case s.log.Uncommitted && span.HighWatermark() >= p.to, span.StableOffset() >= p.to: // The rest is deleted or aborted.
		return p.to, more, code
	}
	return next, more, galgo.CodeTransientNotAccepted
}

// eachTime visits the times of messages until visit returns false. It leaves out the batches whose header shows that they are too early.
func (s *timeSearch) eachTime(p period, m *Messages, visit func(offset uint64, ms int64, micros uint64) bool) (err error) {
	more := true
	for b, frames := range m.Batches {
		for it := batch.FramesIn(frames); more && it.Next(); {
			ms, micros := s.timeOf(p, b, it.Frame())
			more = visit(b.BaseOffset()+uint64(it.Frame().OffsetDelta()), ms, micros)
		}
		switch {
		case frames != nil:
		case p.appendTime: // All its records have the same time.
			more = visit(max(b.BaseOffset(), p.from-s.log.Base()), int64(b.BaseTimestamp()/1000), b.BaseTimestamp()%1000)
		case compression.NewestTime(b) < s.notBefore:
			s.passed = max(s.passed, compression.NewestTime(b))
		default:
			err = s.fetcher.service.cfg.Decompression.EachTime(b, s.log.Group(), func(offset uint64, ms int64) bool {
				more = visit(offset, ms, 0)
				return more
			})
		}
		if !more || err != nil {
			break
		}
	}
	return err
}

func (s *timeSearch) timeOf(p period, header batch.Batch, f batch.Frame) (ms int64, micros uint64) {
	if p.appendTime {
		return int64(header.BaseTimestamp() / 1000), header.BaseTimestamp() % 1000
	}
	return compression.ProducerTime(header, f, &s.record)
}
