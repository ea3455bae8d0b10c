package queue

import (
	"cmp"
	"container/heap"
	"fmt"
	"iter"
	"math"
	"slices"
	"sort"

	"galgo/internal/message/codec"
)

// End is above every offset and every time.
const End = math.MaxUint64

const (
	pageRunsMax  = 128
	openPagesMax = 8
)

// runSet holds disjoint runs by offset, and joins those that could be one. All but the recently changed pages are packed, so
// that a run takes a few bytes. Replicas may divide the same runs into different pages: nothing may depend on that.
type runSet struct {
	pages  []*page
	open   []*page // oldest first
	byTime pageHeap
	totals
}

type totals struct{ runs, messages, reasonBytes uint64 }

type page struct {
	first, last Run
	unpacked    []Run  // all runs, if the page is open
	packed      []byte // those after the first, if it is not
	earliest    uint64
	rank        int // in runSet.byTime
	totals
}

// from yields the runs that end after an offset.
func (p *page) from(offset uint64, yield func(Run) bool) bool {
	if p.unpacked != nil {
		for _, r := range p.unpacked[firstEndingAfter(p.unpacked, offset):] {
			if !yield(r) {
				return false
			}
		}
		return true
	}
	d := decoder{codec.NewReader("page", p.packed)}
	for r := p.first; r.To <= offset || yield(r); d.advance(&r) {
		if d.Left() == 0 || d.Err() != nil {
			return true
		}
	}
	return false
}

func (p *page) appendTo(runs []Run) []Run {
	p.from(0, func(r Run) bool { runs = append(runs, r); return true })
	return runs
}

func firstEndingAfter(runs []Run, offset uint64) int {
	return sort.Search(len(runs), func(i int) bool { return runs[i].To > offset })
}

// find returns the index of the first page that ends after an offset.
func (s *runSet) find(offset uint64) int {
	return sort.Search(len(s.pages), func(i int) bool { return s.pages[i].last.To > offset })
}

// within yields the parts of runs between two offsets. The set must not change meanwhile.
func (s *runSet) within(from, to uint64) iter.Seq[Run] {
	return func(yield func(Run) bool) {
		for _, p := range s.pages[s.find(from):] {
			if from >= to || !p.from(from, func(r Run) bool { return r.From < to && yield(r.Within(from, to)) }) {
				return
			}
		}
	}
}

// merged is within for several sets, in ascending order.
func merged(sets []*runSet, from, to uint64) iter.Seq[Run] {
	type cursor struct {
		Run
		pull func() (Run, bool)
	}
	return func(yield func(Run) bool) {
		var cursors []*cursor
		for _, set := range sets {
			pull, stop := iter.Pull(set.within(from, to))
			defer stop()
			if r, ok := pull(); ok {
				cursors = append(cursors, &cursor{r, pull})
			}
		}
		for more := true; len(cursors) > 0; {
			lowest := slices.MinFunc(cursors, func(a, b *cursor) int { return cmp.Compare(a.From, b.From) })
			if !yield(lowest.Run) {
				return
			}
			if lowest.Run, more = lowest.pull(); !more {
				cursors = slices.DeleteFunc(cursors, func(c *cursor) bool { return c == lowest })
			}
		}
	}
}

// copyPages returns a set with the pages that may have runs between two offsets. It shares the packed bytes, which never change.
func (s *runSet) copyPages(from, to uint64) (copied runSet) {
	for _, shared := range s.overlapping(from, to) {
		own := *shared
		if own.unpacked, own.totals = slices.Clone(own.unpacked), (totals{}); own.unpacked != nil {
			copied.open = append(copied.open, &own)
		}
		copied.recount(&own, shared.totals)
		copied.pages = append(copied.pages, &own)
	}
	return copied
}

// lowest returns the first offset, or End.
func (s *runSet) lowest() uint64 {
	if len(s.pages) == 0 {
		return End
	}
	return s.pages[0].first.From
}

// earliest returns the lowest Run.Time, or End.
func (s *runSet) earliest() uint64 {
	if len(s.byTime) == 0 {
		return End
	}
	return s.byTime[0].earliest
}

// due returns a portion of the runs whose time has come.
func (s *runSet) due(now uint64) (due []Run) {
	if s.earliest() > now {
		return nil
	}
	collect := func(r Run) bool {
		if r.Time <= now {
			due = append(due, r)
		}
		return len(due) < portion
	}
	pages, complete := s.byTime.due(now, portion/pageRunsMax+len(s.pages)/64)
	if complete {
		slices.SortFunc(pages, func(a, b *page) int { return cmp.Compare(a.first.From, b.first.From) })
	} else { // So many are due that a look at each page is cheap beside their runs.
		pages = s.pages
	}
	for _, p := range pages {
		if p.earliest <= now && !p.from(0, collect) {
			break
		}
	}
	return due
}

// insert adds a run, which must overlap no other.
func (s *runSet) insert(r Run) {
	if len(s.pages) == 0 {
		s.addPage(0, []Run{r})
		return
	}
	i := s.find(r.From)
	if i == len(s.pages) || i > 0 && r.To <= s.pages[i].first.From { // It follows the last run of a page.
		if i < len(s.pages) && r.joins(s.pages[i].first) {
			r.To = s.pages[i].first.To
			s.remove(r.From, r.To)
			s.insert(r)
			return
		}
		i--
	}
	runs := s.edit(s.pages[i])
	from := firstEndingAfter(runs, r.From)
	to := from
	if to < len(runs) && runs[to].From < r.To {
		panic(fmt.Sprintf("queue: the run %+v overlaps %+v; this is a bug in galgo", r, runs[to]))
	}
	if to < len(runs) && r.joins(runs[to]) {
		r.To, to = runs[to].To, to+1
	}
	if from > 0 && runs[from-1].joins(r) {
		r.From, from = runs[from-1].From, from-1
	}
	s.store(i, slices.Replace(runs, from, to, r))
}

// remove takes the offsets between two out of the set, and returns how many it had.
func (s *runSet) remove(from, to uint64) (removed uint64) {
	before := s.messages
	for next := from; next < to; {
		i := s.find(next)
		if i == len(s.pages) || s.pages[i].first.From >= to {
			break
		}
		whole := i
		for whole < len(s.pages) && s.pages[whole].first.From >= from && s.pages[whole].last.To <= to {
			whole++
		}
		if next = s.pages[i].last.To; whole > i {
			s.dropPages(i, whole)
		} else {
			s.store(i, without(s.edit(s.pages[i]), from, to))
		}
	}
	return before - s.messages
}

func without(runs []Run, from, to uint64) []Run {
	i, j := firstEndingAfter(runs, from), firstEndingAfter(runs, to)
	rests := make([]Run, 0, 2)
	if i < len(runs) && runs[i].From < from {
		rests = append(rests, runs[i].Within(0, from))
	}
	if j < len(runs) {
		rests, j = append(rests, runs[j].Within(to, End)), j+1
	}
	return slices.Replace(runs, i, j, rests...)
}

// edit returns the runs of a page, which the caller changes and passes to store.
func (s *runSet) edit(p *page) []Run {
	if p.unpacked != nil {
		return p.unpacked
	}
	return p.appendTo(make([]Run, 0, p.runs+1))
}

// store replaces the runs of page i with at least one. It splits a large page, and merges a small one with a neighbour.
func (s *runSet) store(i int, runs []Run) {
	fitsWith := func(j int) bool {
		return j >= 0 && j < len(s.pages) && len(runs)+int(s.pages[j].runs) <= pageRunsMax/2
	}
	switch {
	case len(runs) > pageRunsMax:
		const kept = pageRunsMax * 3 / 4 // Most sets grow at their end.
		s.addPage(i+1, slices.Clone(runs[kept:]))
		runs = runs[:kept]
	case fitsWith(i + 1):
		runs = s.pages[i+1].appendTo(runs)
		s.dropPages(i+1, i+2)
	case fitsWith(i - 1):
		runs = append(s.pages[i-1].appendTo(nil), runs...)
		s.dropPages(i-1, i)
		i--
	}
	s.fill(s.pages[i], runs)
}

func (s *runSet) addPage(i int, runs []Run) {
	s.pages = slices.Insert(s.pages, i, new(page))
	s.fill(s.pages[i], runs)
}

func (s *runSet) dropPages(from, to int) {
	for _, p := range s.pages[from:to] {
		s.recount(p, totals{})
	}
	s.open = slices.DeleteFunc(s.open, func(p *page) bool { return p.runs == 0 })
	s.pages = slices.Delete(s.pages, from, to)
}

// fill gives a page its runs, which opens it, and packs the page that has been open for longest.
func (s *runSet) fill(p *page, runs []Run) {
	if p.unpacked == nil {
		s.open = append(s.open, p)
	}
	p.first, p.last, p.unpacked, p.packed, p.earliest = runs[0], runs[len(runs)-1], runs, nil, End
	sum := totals{runs: uint64(len(runs))}
	for i := range runs {
		r := &runs[i]
		sum.messages += r.To - r.From
		sum.reasonBytes += uint64(len(r.Reason))
		p.earliest = min(p.earliest, r.Time)
	}
	s.recount(p, sum)
	s.packDownTo(openPagesMax)
}

// packDownTo packs all open pages but the newest few.
func (s *runSet) packDownTo(open int) {
	for len(s.open) > open {
		old := s.open[0]
		old.packed, old.unpacked = slices.Clone(old.appendRest(nil)), nil
		s.open = slices.Delete(s.open, 0, 1)
	}
}

// recount follows each change of a page. One without runs leaves the set.
func (s *runSet) recount(p *page, now totals) {
	s.runs += now.runs - p.runs
	s.messages += now.messages - p.messages
	s.reasonBytes += now.reasonBytes - p.reasonBytes
	switch {
	case now.runs == 0:
		heap.Remove(&s.byTime, p.rank)
	case p.runs == 0:
		heap.Push(&s.byTime, p)
	default:
		heap.Fix(&s.byTime, p.rank)
	}
	p.totals = now
}

func (p *page) appendRest(b []byte) []byte {
	if p.unpacked != nil {
		return appendRunsAfter(b, &p.first, p.unpacked[1:])
	}
	return append(b, p.packed...)
}

func (s *runSet) packedSize() (size int) {
	const fieldsSize = 32 // of most runs that are not packed yet, without the reason
	for _, p := range s.pages {
		if p.unpacked == nil {
			size += fieldsSize + len(p.first.Reason) + len(p.packed)
		} else {
			size += fieldsSize*len(p.unpacked) + int(p.reasonBytes)
		}
	}
	return size
}

// append writes the same bytes as appendRuns, mostly by copying.
func (s *runSet) append(b []byte) []byte {
	b = appendNumbers(b, s.runs)
	previous := &Run{}
	for _, p := range s.pages {
		b, previous = p.appendRest(p.first.appendAfter(b, previous)), &p.last
	}
	return b
}

// firstWithin returns the first run of within.
func (s *runSet) firstWithin(from, to uint64) (_ Run, found bool) {
	for r := range s.within(from, to) {
		return r, true
	}
	return Run{}, false
}
