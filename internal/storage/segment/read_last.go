package segment

import (
	"slices"

	"galgo/internal/message/batch"
)

// backSearch is the part of a Query with Last that needs I/O: to find the wanted-th message below an offset among
// segments with gaps.
type backSearch struct {
	below  uint64
	wanted uint32 // 0 if there is nothing to search for
}

// countBack counts messages backwards from an offset, as far as the segments have no gaps. It returns an offset at or
// before the first of the wanted messages, and what is left to search for.
func (l segmentList) countBack(below, first uint64, wanted uint32, hidden Ranges) (from uint64, left backSearch) {
	i := l.find(target{value: below - 1})
	for ; wanted > 0 && below > first && l[i].removed == 0; i-- {
		reached, n := hidden.countBack(below, max(l[i].base, first), uint64(wanted))
		below, wanted = reached, wanted-uint32(n)
	}
	from = below
	for found := uint64(0); found < uint64(wanted) && from > first; i-- {
		if l[i].last < below {
			found += l[i].messages() - min(l[i].messages(), hidden.count(l[i].base, l[i].next()))
		}
		from = max(l[i].base, first)
	}
	return from, backSearch{below, wanted}
}

// searchBack makes the plan start at the message that its search selects, or at the first one if there are too few. It
// goes back by one index entry at a time, so it reads little more than the wanted messages.
func (p *Plan) searchBack() error {
	search, start := p.search, p.search.below
	for i, s := range slices.Backward(p.spans) {
		for search.wanted > 0 && search.below > max(s.seg.base, p.First) {
			from, first, n, err := p.stepBack(&p.spans[i], search)
			if err != nil {
				return err
			}
			if n > 0 {
				start, search.wanted = first, search.wanted-uint32(n)
			}
			search.below = from
		}
	}
	p.want, p.count, p.search = target{value: start}, p.count-search.wanted, backSearch{}
	p.spans = slices.DeleteFunc(p.spans, func(s span) bool { return s.seg.last < start })
	return nil
}

// stepBack continues a search down to the offset from. It finds n of the wanted messages, which are those from start on.
func (p *Plan) stepBack(s *span, search backSearch) (from, start uint64, n int, err error) {
	if s.cold > 0 && !s.salvageable {
		return p.stepBackCold(s, search)
	}
	offsets, from, err := p.offsetsBefore(s, search.below)
	if s.needsUpload(err) {
		return p.stepBackCold(s, search)
	}
	start, n = search.among(offsets)
	return from, start, n, s.unlessEvicted(err)
}

// among returns the first and the number of the offsets that the search wants.
func (s backSearch) among(offsets []uint64) (start uint64, n int) {
	if n = min(len(offsets), int(s.wanted)); n > 0 {
		start = offsets[len(offsets)-n]
	}
	return start, n
}

func (p *Plan) appendOffsets(offsets []uint64, b batch.Batch) ([]uint64, error) {
	if b.IsBlock() {
		offsets, err := p.Decompression.Pool.AppendOffsets(offsets, b, p.cfg.Group)
		return offsets, p.undecodable(b, err)
	}
	for i := range uint64(b.MessageCount()) {
		offsets = append(offsets, b.BaseOffset()+i)
	}
	return offsets, nil
}

func (p *Plan) visibleBelow(offsets []uint64, below uint64) []uint64 {
	return slices.DeleteFunc(offsets, func(o uint64) bool { return o < p.First || o >= below || p.hidden.Has(o) })
}

// offsetsBefore returns the offsets of the messages of a span from the last index entry below an offset up to that
// offset, and the offset of the entry.
func (p *Plan) offsetsBefore(s *span, below uint64) (offsets []uint64, from uint64, err error) {
	x := Scanner{*s, p.cfg, p.tailSuspect}
	err = x.with(byName, Position{}, func(r *salvageReader) error {
		r.seek(target{value: below - 1})
		for from, r.readSize = r.next, windowMin; r.pos < r.end && r.next < below; {
			p.suspect = r.position()
			b, err := r.batch()
			if err == nil {
				offsets, err = p.appendOffsets(offsets, b)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	for i := 0; err == nil && i < len(s.unwritten) && s.unwritten[i].base < below; i++ {
		if s.unwritten[i].changed() {
			return nil, 0, p.corruptInMemory()
		}
		for b := range batch.All(s.unwritten[i].body) {
			if err == nil && b.BaseOffset() < below {
				offsets, err = p.appendOffsets(offsets, b)
			}
		}
	}
	return p.visibleBelow(offsets, below), from, err
}
