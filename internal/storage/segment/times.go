package segment

import (
	"sync"

	"galgo/internal/message/compression"
)

// The times of producers come in any order, so no binary search finds one. Instead, each index entry has the newest time of the
// *interval* of records that it ends, and a search passes over the intervals that are too old. The newest time of each *page* of
// intervals stays in memory, so a search reads one page of the index, and one interval of the log.
//
// A time may be unknown: in a file of an earlier release, or in the interval that a restart has divided. That costs only speed.
// The first search that gets there reads the interval, and writes what it has found into the index.
const pageIntervals = 64

// segmentTimes holds the newest times of a segment that are in memory, in ms.
type segmentTimes struct {
	// These belong to the store's goroutine. They are for the last interval, and for those before it on its page.
	interval, page int64

	mu    sync.Mutex
	pages []int64 // of pages that no longer grow; it may lack any at the end
}

// endInterval returns the bound for the index entry with a number, which begins the next interval.
func (t *segmentTimes) endInterval(number uint32) timeBound {
	if number == 0 {
		t.interval, t.page = compression.NoTime, compression.NoTime
	}
	ended := t.interval
	t.interval, t.page = compression.NoTime, max(t.page, ended)
	if number > 0 && number%pageIntervals == 0 {
		t.setPage(number/pageIntervals-1, t.page)
		t.page = compression.NoTime
	}
	return boundOf(ended)
}

func (t *segmentTimes) setPage(page uint32, newest int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for len(t.pages) <= int(page) {
		t.pages = append(t.pages, compression.AnyTime)
	}
	t.pages[page] = newest
}

// passPages returns the first page from one up to end that may have a time, or else end, and the newest time of those before it.
func (t *segmentTimes) passPages(page, end uint32, notBefore int64) (_ uint32, passed int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	passed = compression.NoTime
	for ; page < end && int(page) < len(t.pages) && t.pages[page] < notBefore; page++ {
		passed = max(passed, t.pages[page])
	}
	return page, passed
}

func pagesOf(entries uint32) uint32 { return (entries + pageIntervals - 1) / pageIntervals }

// isOlder reports whether memory alone shows that all messages of the segment precede a time. It then returns a bound of theirs.
func (s *segment) isOlder(notBefore int64) (newest int64, ok bool) {
	if s.upload.Exists() && s.upload.Newest < notBefore {
		return s.upload.Newest, true
	}
	pages := pagesOf(s.entries())
	page, passed := s.times.passPages(0, pages, notBefore)
	if page == pages-1 {
		passed = max(passed, s.times.page, s.times.interval)
	}
	return passed, page >= pages-1 && passed < notBefore
}

// TimeRange is the next step of a search by the producers' times.
type TimeRange struct {
	// The offsets from From up to To may have a message at or after the wanted time. If there are none, the search asks again from To.
	From, To uint64
	// Passed is a time in ms before the wanted one, which no message exceeds from the offset of the query up to From.
	Passed int64
	// Scanned is the bytes of messages that were read because the index lacks their times.
	Scanned uint64
}

// passedSegmentsMax bounds the work of one plan on the event loop.
const passedSegmentsMax = 256

// planTimes passes over the segments that are known to be too old, and leaves the next one to the read.
func (st *Store) planTimes(from uint64, notBefore int64, p *Plan) {
	p.Times = TimeRange{From: from, To: from, Passed: compression.NoTime}
	segments := st.segments[st.Find(from):]
	for _, s := range segments[:min(len(segments), passedSegmentsMax)] {
		newest, isOlder := s.isOlder(notBefore)
		if !isOlder {
			p.Times.To = s.next()
			p.times = st.newTimeSearch(s, notBefore, p)
			return
		}
		p.Times = TimeRange{From: s.next(), To: s.next(), Passed: max(p.Times.Passed, newest)}
	}
}
