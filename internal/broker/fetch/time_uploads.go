package fetch

import (
	"cmp"
	"math"
	"slices"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/partition"
)

// timedRange is the offsets [from, to) of a Log, in which no record is later than most, in ms.
type timedRange struct {
	from, to uint64
	most     int64
}

// unbounded is timedRange.most of what is not uploaded.
const unbounded = math.MaxInt64

// scan searches a span. It reads only those uploaded segments that can have the record.
func (s *timeSearch) scan(span Span) galgo.Code {
	all, code := s.timedRanges(span)
	if s.time == Newest {
		slices.SortStableFunc(all, func(a, b timedRange) int { return cmp.Compare(b.most, a.most) })
	}
	for i := 0; i < len(all) && code == galgo.CodeOK && s.found == notFound; i++ {
		switch best := (timedOffset{int64(all[i].from), all[i].most}); {
		case s.wants(best), s.time == Newest && best.beats(s.newest):
			code = s.scanRange(all[i], span)
		default:
			s.pass(block{newest: best})
		}
	}
	return code
}

// scanRange gives each range but the last an index of its own, so that the retry of a long search gets further there too.
func (s *timeSearch) scanRange(part timedRange, of Span) galgo.Code {
	log := indexedLog{group: s.log.Group(), generation: of.Generation, appendTime: s.appendTime, uncommitted: s.log.Uncommitted}
	index := &s.fetcher.service.times
	if part.most != unbounded || part.to < of.End {
		index, log.end = &s.fetcher.service.uploadTimes, part.to
	}
	return s.scanIndexed(index, log, Span{First: part.from, End: part.to})
}

// timedRanges divides a span at the bounds of its uploaded segments.
func (s *timeSearch) timedRanges(span Span) (all []timedRange, _ galgo.Code) {
	base, next := s.log.Base(), span.First
	add := func(to uint64, most int64) {
		if to = min(to, span.End); to > next {
			all, next = append(all, timedRange{next, to, most}), to
		}
	}
	stats, _ := s.fetcher.backend.Stats(s.log.Group())
	for more := stats.UploadedBytes > 0; more && next < span.End; {
		var page []partition.UploadTimes
		request := backend.PollRequest{Strategy: galgo.FromOffset(next - base), Uploads: true}
		now, code := s.fetcher.scan(s.ctx, s.log.partition, request, 0, func(m *Messages) { page = m.plan.Uploads })
		if code != galgo.CodeOK || now.Generation != span.Generation {
			return nil, cmp.Or(code, galgo.CodeTransientNotAccepted)
		}
		for _, u := range page {
			add(base+u.Base, unbounded)
			add(base+u.Next, s.boundOf(u))
		}
		more = len(page) == partition.UploadTimesMax
	}
	add(span.End, unbounded)
	return all, galgo.CodeOK
}

func (s *timeSearch) boundOf(u partition.UploadTimes) int64 {
	switch stored := int64(u.Stored / 1000); {
	case s.appendTime:
		return stored
	case s.types.Changed():
		return max(stored, u.Newest)
	}
	return u.Newest
}
