package segment

import (
	"sync/atomic"
	"time"

	"galgo/internal/sys/buffer"
)

// Plan locates the messages of a poll, in files and in memory, as of the call of Store.Plan. It
// keeps its batches in memory until it is reused or Reset.
type Plan struct {
	Partition uint32
	Current   uint64 // offset of the last committed message, 0 if there is none
	// Readers get the offsets from First up to, but not including, End. They are offsets of this Generation.
	Generation, First, End uint64
	// Beyond is set by the partition, after Store.Plan.
	Beyond Beyond
	// Decompression and Cold are set by the reader, after Store.Plan.
	Decompression Decompression
	Cold          ColdSource
	// Now is set by a reader that may rely on the recent checks of others; see compression.SharedCheck.
	Now time.Time
	// Tally is nil unless the query has asked for it.
	Tally *Tally
	// Times is the result of a query with SkipsOlder, once the plan has been read.
	Times TimeRange

	cfg    *Config
	want   target
	limit  uint64     // the read ends before this offset
	hidden Ranges     // see Query
	search backSearch // completes want and count, before the read
	count  uint32
	bytes  int
	spans  []span       // on disk, in order
	memory []tailRun    // whole records that follow those of the spans; only hidden and empty ones are left out
	holds  buffer.Holds // of memory
	cold   coldRead
	times  *timeSearch // narrows Times; the plan then reads no message

	received *Received // replaces spans and memory if another node has read the messages

	lenient bool
	salvage bool // corruption is expected; see salvageSpan
	suspect Position

	tailSuspect *atomic.Bool // points to Store.suspect
}

// Beyond counts the offsets after the end of a partition that transactions keep from its readers.
type Beyond struct {
	Aborted  uint64 // up to the stable offset: all are of aborted transactions
	Unstable uint64 // from the stable offset, at which the oldest open transaction begins
}

// Total returns the distance from the end to the high watermark, at which the next batch is stored.
func (b Beyond) Total() uint64 { return b.Aborted + b.Unstable }

// span is the part of a segment that a plan reads from the file: records that are committed and
// written, and that the plan does not take from memory.
type span struct {
	seg         *segment
	end         uint64 // position in the .log file
	onDisk      uint32 // number of index entries that are only in the file
	memIndex    []indexEntry
	size        uint64  // average size of a message, in bytes
	stored      float64 // the bytes in the file for each byte as sent
	patches     []Patch
	cold        int  // 1 + its index in coldRead.segments, or 0 if it is read from its file
	salvageable bool // It is cold, but its valid batches are read from its file.
	// unwritten holds the records after end that are only in memory. For a plan, it leaves out those that the tail
	// serves, so it is empty except shortly after a swap, and in a backSearch.
	unwritten []tailRun
}

// inFile estimates how much of the file fills n bytes of a reply.
func (s *span) inFile(n int) int { return int(float64(n) * s.stored) }

// span returns the part of the segment before position end. It moves that end back to the first of the unwritten
// batches that belong to the segment.
func (s *segment) span(end uint64, sent, rewritten []tailRun) span {
	part := span{seg: s, end: end, onDisk: s.onDisk, size: s.size / max(s.messages(), 1), patches: s.patches}
	part.stored = float64(s.size+1) / float64(s.size+1+s.shrinkage)
	if s.edition > 0 {
		sent = rewritten
	}
	for _, b := range sent {
		if b.seg == s {
			part.end, part.unwritten = min(part.end, b.pos), append(part.unwritten, b)
			b.memory.Hold() // for ever, because this is rare, and a span has no end
		}
	}
	n := len(s.memIndex)
	for len(part.unwritten) > 0 && n > 0 && s.memIndex[n-1].pos >= part.end {
		n--
	}
	part.memIndex = s.memIndex[:n:n]
	return part
}

// Query selects the messages of a poll.
type Query struct {
	// From is the first wanted offset or, with ByTime, the earliest wanted timestamp in µs.
	From   uint64
	ByTime bool
	Last   bool   // select the last Count messages below the offset From
	First  uint64 // messages below this offset are deleted, although a segment may still hold them
	Count  uint32 // maximum number of messages
	Bytes  int    // maximum size of the batches, except that the first message is always returned; 0 means ReplyMax
	// Lenient makes the read avoid corruption that cannot be repaired now: the reply ends before the corrupt range,
	// or starts after it. The read still fails if the first wanted message may be corrupt.
	Lenient bool
	// The read passes over the batches at the Hidden offsets, and leaves out the last Withheld offsets of the store. Both
	// must consist of whole batches. A block has no hidden message, unless all its offsets are hidden.
	Hidden   Ranges
	Withheld uint64
	// TallyBelow, unless it is 0, asks for the Tally from the offset From up to this one.
	TallyBelow uint64
	// SkipsOlder asks for no messages, but for Plan.Times: the next offsets from From on that may have a producer's time of at
	// least NotBefore, in ms.
	SkipsOlder bool
	NotBefore  int64
}

// Plan fills p with the locations of the messages that q selects. It does no I/O. The plan is empty if there are no
// such messages.
func (st *Store) Plan(q Query, p *Plan) {
	q.First = max(q.First, st.low)
	p.Reset()
	p.cfg, p.tailSuspect = &st.cfg, &st.suspect
	p.limit, p.hidden = st.next-q.Withheld, q.Hidden
	p.Partition, p.Current = st.cfg.Partition, max(p.limit, 1)-1
	p.Generation, p.First, p.End = st.generation, q.First, p.limit
	p.count, p.bytes, p.lenient, p.salvage = q.Count, q.Bytes, q.Lenient, q.Lenient
	if p.bytes <= 0 || p.bytes > ReplyMax {
		p.bytes = ReplyMax
	}
	if q.TallyBelow > 0 {
		p.Tally = st.segments.tally(max(q.From, q.First), min(q.TallyBelow, p.limit), q.Hidden)
	}
	if q.SkipsOlder {
		st.planTimes(max(q.From, q.First), q.NotBefore, p)
		return
	}
	want := target{value: q.Hidden.Skip(max(q.From, q.First))}
	if q.ByTime {
		want = target{byTime: true, value: q.From, least: q.First}
	}
	if p.cold.whole = q.Last; q.Last {
		want.value, p.search = st.segments.countBack(max(min(q.From, p.limit), q.First), q.First, q.Count, q.Hidden)
		if want.value == p.search.below { // no message precedes those that were counted
			p.count, p.search = p.count-p.search.wanted, backSearch{}
		}
	}
	if p.count == 0 || want.offset() >= p.limit || q.ByTime && q.From > st.time {
		return
	}
	p.want = want
	t := &st.tail
	if served := t.served(); p.search.wanted > 0 && len(served) > 0 && served[0].base < p.search.below {
		unserved := *t // searchBack looks only at spans.
		unserved.hidden = t.end()
		t = &unserved
	}
	if i, ok := t.find(want); ok {
		p.takeMemory(t.served()[i:])
	} else if p.takeSpans(st, t) {
		p.takeMemory(t.served())
	}
}

// takeMemory adds runs from memory until the request is satisfied.
func (p *Plan) takeMemory(runs []tailRun) {
	messages, bytes := uint64(0), 0
	for i := range runs {
		r := &runs[i]
		if r.base >= p.limit {
			return
		}
		from := max(r.base, p.want.offset())
		offsets := r.end() - from - p.hidden.count(from, r.end())
		if offsets == 0 || r.removed == r.count {
			continue
		}
		r.prepareCheck()
		p.memory = append(p.memory, *r)
		p.holds.Add(r.memory)
		if i == 0 && r.several && p.want.byTime { // Only the read finds out which of its batches are wanted.
			continue
		}
		messages += offsets - min(offsets, uint64(r.removed))
		if !r.several || offsets == uint64(r.count) {
			bytes += len(r.body)
		}
		if messages >= uint64(p.count) || messages > 0 && bytes >= p.bytes {
			return
		}
	}
}

// takeSpans adds segments from the target up to the tail. It returns false if they satisfy
// the request without the tail.
func (p *Plan) takeSpans(st *Store, t *tail) bool {
	messages, bytes := uint64(0), uint64(0)
	segments := st.segments[st.segments.find(p.want):]
	for i, s := range segments {
		end := t.fileEnd(s)
		if end == 0 || s.base >= p.limit {
			return true
		}
		p.spans = append(p.spans, s.span(end, t.hiddenUnwritten(), st.rewriter.tail.unwritten()))
		p.spans[i].cold, p.spans[i].salvageable = p.cold.add(s), s.salvageable
		if len(p.spans) > 1 && s.base >= p.search.below { // the first span may contribute no message, and so may those that are searched
			hidden := min(s.messages(), p.hidden.count(s.base, s.next()))
			messages += s.messages() - hidden
			bytes += end - end/max(s.messages(), 1)*hidden
		}
		if end < s.size {
			return true
		}
		if messages >= uint64(p.count) || messages > 0 && bytes >= uint64(p.bytes) {
			p.cold.addAhead(segments[i+1:])
			return false
		}
	}
	return true
}

// Empty reports whether there is nothing to read.
func (p *Plan) Empty() bool {
	return len(p.spans) == 0 && len(p.memory) == 0 && (p.received == nil || p.received.Count == 0)
}

// Selected returns the number of messages that a Query with Last has selected, once the plan has been read, and the Count
// of any other. The reply has fewer if they exceed its size.
func (p *Plan) Selected() uint32 { return p.count }

// OnDisk reports whether Read will do file I/O.
func (p *Plan) OnDisk() bool { return len(p.spans) > 0 }

// Reset empties the plan, so that it keeps no batch in memory.
func (p *Plan) Reset() {
	clear(p.spans)
	p.releaseTail()
	*p = Plan{spans: p.spans[:0], memory: p.memory, holds: p.holds, cold: coldRead{segments: p.cold.segments[:0]}}
}

func (p *Plan) releaseTail() {
	clear(p.memory)
	p.memory = p.memory[:0]
	p.holds.Release()
}
