package partition

import (
	"sort"
	"sync/atomic"

	"galgo"
)

// PollRequest asks for messages.
type PollRequest struct {
	Strategy galgo.PollingStrategy
	Count    uint32 // messages, at most
	Bytes    int    // of batch records, at most; a larger first message is still returned; 0 is ReplyMax
	// Kind and Key name the consumer: PollNext starts after its stored offset.
	Kind galgo.ConsumerKind
	Key  uint32
	// Lenient is for damage that cannot be mended now: the answer ends before it, or begins behind it. It is
	// still an error if the first wanted message may be damaged.
	Lenient bool
}

// Plan says where the messages of a poll are, in files and in memory, as of the moment
// when Poll made it. A Plan can be given to Poll again. Until then, or until Reset, it
// keeps its batches in memory.
type Plan struct {
	Partition uint32
	Current   uint64 // offset of the last committed message, 0 if there is none
	// The partition has the offsets from First to before End, counted since the purge of this generation.
	Generation, First, End uint64

	cfg    *Config
	want   target
	count  uint32
	bytes  int
	spans  []span      // on disk, in order
	memory []tailBatch // whole records that follow those of the spans, without a gap

	lenient bool
	salvage bool // damage is expected: see salvageSpan
	suspect Position

	tailSuspect *atomic.Bool // of the machine
}

// span is the part of a segment that the plan reads from disk: records that are
// committed, written, and not in the memory part of the plan.
type span struct {
	seg      *segment
	end      uint64 // bytes
	onDisk   uint32 // index entries that are only in the file
	memIndex []indexEntry
	size     uint64 // mean bytes of a message
	patches  []Patch
}

func (s *segment) span(end uint64) span {
	return span{seg: s, end: end, onDisk: s.onDisk, memIndex: s.memIndex[:len(s.memIndex):len(s.memIndex)], size: s.size / s.messages(), patches: s.patches}
}

// Poll plans the answer to a request from committed messages. It does no I/O; Plan.Read
// does, and belongs on another goroutine if Plan.OnDisk. The code is CodeInvalidCommand
// for an unknown strategy, else CodeOK. If there are no messages, the plan is empty.
func (m *Machine) Poll(req PollRequest, p *Plan) galgo.Code {
	p.Reset()
	p.cfg, p.tailSuspect = &m.cfg, &m.suspect
	p.Partition = m.cfg.Partition
	p.Current, _ = m.CurrentOffset()
	p.Generation, p.First, p.End = m.Generation(), m.first(), m.next
	p.count, p.lenient, p.salvage = req.Count, req.Lenient, req.Lenient
	if p.bytes = req.Bytes; p.bytes <= 0 || p.bytes > ReplyMax {
		p.bytes = ReplyMax
	}
	want, any, code := m.resolve(req)
	if code != galgo.CodeOK || !any || req.Count == 0 {
		return code
	}
	p.want = want
	m.findRecords(p)
	return galgo.CodeOK
}

// resolve turns a strategy into the target of a search; any is false if there is no such
// message.
func (m *Machine) resolve(req PollRequest) (t target, any bool, code galgo.Code) {
	start := m.low
	switch req.Strategy.Kind {
	case galgo.PollFromOffset:
		start = req.Strategy.Value
	case galgo.PollFromTimestamp:
		t = target{byTime: true, value: req.Strategy.Value, least: m.first()}
		return t, t.least < m.next && t.value <= m.time, galgo.CodeOK
	case galgo.PollFirst:
	case galgo.PollLast:
		start = m.next - min(uint64(req.Count), m.next)
	case galgo.PollNext:
		if stored, ok := m.consumers.get(req.Kind, req.Key); ok {
			start = stored + 1
		}
	default:
		return t, false, galgo.CodeInvalidCommand
	}
	start = max(start, m.first())
	return target{value: start}, start < m.next, galgo.CodeOK
}

// findRecords puts into the plan the records that may be needed.
func (m *Machine) findRecords(p *Plan) {
	if i, ok := m.inMemory(p.want); ok {
		p.takeMemory(m.tail.live()[i:])
		return
	}
	if m.takeSpans(p) {
		p.takeMemory(m.tail.live())
	}
}

// inMemory returns the index of the target in the tail; ok is false if the target is, or
// may be, before the tail.
func (m *Machine) inMemory(t target) (i int, ok bool) {
	if m.tail.len() == 0 {
		return 0, false
	}
	front := m.tail.front()
	if t.byTime && t.least > front.base {
		return max(m.tail.findTime(t.value), m.tail.findOffset(t.least)), true
	}
	if t.byTime {
		return m.tail.findTime(t.value), front.base == t.least || t.value > m.tail.before
	}
	return m.tail.findOffset(t.value), t.value >= front.base
}

// takeMemory adds batches from memory until the request is satisfied.
func (p *Plan) takeMemory(batches []tailBatch) {
	messages, bytes := uint64(0), 0
	for i := range batches {
		r := &batches[i]
		p.memory = append(p.memory, *r)
		bytes += len(r.body)
		messages += uint64(r.count)
		if i == 0 && p.want.offset() > r.base {
			messages -= p.want.offset() - r.base
		}
		if messages >= uint64(p.count) || bytes >= p.bytes {
			return
		}
	}
}

// takeSpans adds segments from the target up to the tail. It returns false if they satisfy
// the request without the tail.
func (m *Machine) takeSpans(p *Plan) bool {
	messages, bytes := uint64(0), uint64(0)
	for _, s := range m.segments[m.segmentOf(p.want):] {
		end := m.readable(s)
		if end == 0 {
			return true
		}
		p.spans = append(p.spans, s.span(end))
		if len(p.spans) > 1 { // of the first, perhaps only the last message is wanted
			messages += s.messages()
			bytes += end
		}
		if end < s.size {
			return true
		}
		if messages >= uint64(p.count) || bytes >= uint64(p.bytes) {
			return false
		}
	}
	return true
}

// segmentOf returns the index of the segment that holds the target.
func (m *Machine) segmentOf(t target) int {
	return sort.Search(len(m.segments), func(i int) bool {
		if t.byTime {
			return m.segments[i].time >= t.value
		}
		return m.segments[i].last >= t.value
	})
}

// readable returns how many bytes of a segment's log are read from its file: those before
// the tail. They are all written.
func (m *Machine) readable(s *segment) uint64 {
	if m.tail.len() == 0 {
		return s.size
	}
	switch front := m.tail.front(); {
	case front.seg == s:
		return front.pos
	case s.base > front.base:
		return 0
	}
	return s.size
}

// Empty reports whether there is nothing to read.
func (p *Plan) Empty() bool { return len(p.spans) == 0 && len(p.memory) == 0 }

// OnDisk reports whether Read will wait for the disk.
func (p *Plan) OnDisk() bool { return len(p.spans) > 0 }

// Reset empties the plan, so that it keeps no batch in memory.
func (p *Plan) Reset() {
	clear(p.spans)
	clear(p.memory)
	*p = Plan{spans: p.spans[:0], memory: p.memory[:0]}
}
