package segment

import (
	"errors"
	"fmt"
	"slices"

	"galgo/internal/message/batch"
	"galgo/internal/sys/buffer"
)

// A plan names cold segments beyond its spans, for the read-ahead, until it has so many or their size is so large.
const (
	coldAheadMax   = 64
	coldAheadBytes = 128 << 20
)

// coldRead is the part of a Plan for segments in the object store.
type coldRead struct {
	segments []ColdSegment // those of the spans, and some that follow
	uploaded bool          // see Plan.HasUploads
	// During a read, block is the last one that it has used. A search and the read after it so need only one load.
	block ColdBlock
	// whole is for the last messages, whose reader would have to hold a short reply while it waits for the rest.
	whole       bool
	taken, room int // the bytes of the blocks that the read has used, and their Room
}

// needsNextBlock reports whether the read fails without its next block. Beyond the room of the source it would fail for ever,
// so the reply ends there, and the reader continues by offset.
func (p *Plan) needsNextBlock(r *Reply) bool {
	return r.Count == 0 || p.cold.whole && p.cold.taken <= p.cold.room && r.Bytes < p.bytes
}

// loadRest starts the loads that a whole read probably needs from an offset on. ColdSource.Advance would give up its first blocks.
func (p *Plan) loadRest(s *span, offset uint64, r *Reply) {
	of, size := p.cold.segments[s.cold-1], max(s.size, 1)
	fitting := uint64(max(min(p.bytes-r.Bytes, p.cold.room-p.cold.taken), 0)) / size
	for end := min(offset+min(uint64(p.count-r.Count), fitting), of.Next); offset < end; offset += of.Upload.Layout.BlockSize()/2/size + 1 {
		if b, err := p.Cold.Block(ColdQuery{ColdSegment: of, Offset: offset}); err == nil {
			b.Pin.Release()
			if buffer.IsOversize(len(b.Batches)) { // It is not kept, so each further query would load it again.
				return
			}
		}
	}
}

// add returns the value of span.cold for the next segment.
func (c *coldRead) add(s *segment) int {
	if c.uploaded = c.uploaded || s.upload.Exists(); !s.cold.Load() {
		return 0
	}
	c.segments = append(c.segments, ColdSegment{s.upload, s.next(), s.size})
	return len(c.segments)
}

func (c *coldRead) addAhead(following segmentList) {
	bytes := uint64(0)
	for i, s := range following {
		if len(c.segments) == 0 || i == coldAheadMax || bytes >= coldAheadBytes || c.add(s) == 0 {
			return
		}
		bytes += s.size
	}
}

func (c *coldRead) release() {
	if c.block.Pin != nil {
		c.block.Pin.Release()
		c.block = ColdBlock{}
	}
}

// HasUploads reports whether the plan has segments that are evicted, or may be at any time.
func (p *Plan) HasUploads() bool { return p.cold.uploaded }

// filesAreStale reports whether a failure on the files of the segment says nothing about them.
func (s *segment) filesAreStale() bool { return s.gone.Load() || s.cold.Load() }

// unlessEvicted returns the error of a read of the span, or ErrStale if it has lost its files since it was planned.
func (s *span) unlessEvicted(err error) error {
	if err != nil && s.cold == 0 && s.seg.cold.Load() {
		return ErrStale
	}
	return err
}

func (p *Plan) coldStep(s *span) coldStep {
	of := &p.cold.segments[s.cold-1]
	return coldStep{sum: of.Upload.Sum, group: p.cfg.Group, first: max(p.First, s.seg.base), hidden: p.hidden.count(s.seg.base, of.Next)}
}

// readCold is readSpan for a cold segment. A reply that has messages ends before a block that cannot be read now. The next
// poll begins there, and gets the error. See needsNextBlock for the exception.
func (p *Plan) readCold(s *span, r *Reply) (full bool, err error) {
	if p.Cold == nil {
		return true, new(Pending)
	}
	step, next := p.coldStep(s), max(p.want.offset(), s.seg.base)
	if p.want.byTime {
		step.time = p.want.value
	}
	for !full {
		if step.offset = p.hidden.Skip(next); step.offset >= min(s.seg.next(), p.limit) || s.seg.messages() == 0 {
			return false, nil
		}
		if note, ok := p.Cold.Notes().get(step); ok {
			next = note.offset
			continue
		}
		finished, optional := false, !p.needsNextBlock(r)
		if err = p.takeBlock(s, step.offset, step.time, optional); err == nil {
			full, finished, err = p.readBlock(s, r)
		} else if p.cold.whole && !errors.Is(err, ErrNoMemory) {
			p.loadRest(s, step.offset, r)
		}
		if err != nil && r.Count > 0 && (optional || !p.cold.whole) {
			return true, nil
		}
		if !finished {
			return full, err
		}
		if next = p.cold.block.Next; r.Count == 0 {
			p.Cold.Notes().put(step, coldNote{offset: next})
		}
		if !p.cold.whole {
			p.Cold.Advance(p.cold.block, p.hidden.Skip(next), p.cold.segments[s.cold-1:])
		}
	}
	return true, nil
}

// takeBlock sets coldRead.block.
func (p *Plan) takeBlock(s *span, offset, time uint64, optional bool) (err error) {
	if b := &p.cold.block; b.First <= offset && offset < b.Next {
		return nil
	}
	p.cold.release()
	p.cold.block, err = p.Cold.Block(ColdQuery{p.cold.segments[s.cold-1], offset, time, optional})
	p.cold.taken, p.cold.room = p.cold.taken+len(p.cold.block.Batches), max(p.cold.room, p.cold.block.Room)
	if _, pending := errors.AsType[*Pending](err); err == nil || pending || errors.Is(err, ErrNoMemory) {
		return err
	}
	return p.unreadable(s, err)
}

func (p *Plan) unreadable(s *span, err error) error {
	if s.seg.gone.Load() || !s.seg.cold.Load() {
		return ErrStale
	}
	return &CorruptionError{Kind: errUpload, Group: s.seg.group, File: s.seg.logName, Pos: p.cold.block.Position, Reason: err.Error()}
}

// cutCold returns the first of some batches, which must begin at an offset. It verifies no checksum.
func cutCold(batches []byte, offset uint64) (batch.Batch, recordHead, error) {
	head, err := peekRecord(batches)
	if err != nil || head.length < batch.HeaderSize || head.length > uint64(len(batches)) || head.base != offset {
		return nil, head, fmt.Errorf("there is no batch at offset %d", offset)
	}
	return batches[:head.length], head, nil
}

// readBlock adds the wanted messages of the current block, and reports whether it has none left. It copies their batches, as the
// read of a file does, so that a client which leaves its response unread holds no memory of the cache.
func (p *Plan) readBlock(s *span, r *Reply) (full, finished bool, _ error) {
	block := &p.cold.block
	if len(block.Batches) == 0 { // To take it for finished would skip its messages.
		return false, false, ErrStale
	}
	var window []byte
	for at, offset := 0, block.First; at < len(block.Batches); {
		if full || block.Position+uint64(at) >= s.end || offset >= p.limit {
			return full, false, nil
		}
		rest := block.Batches[at:]
		b, head, err := cutCold(rest, offset)
		if err != nil {
			return false, false, p.unreadable(s, err)
		}
		if at, offset = at+len(b), head.end(); !p.wants(&head) || p.hidden.Has(head.base) && !b.IsBlock() {
			continue
		}
		if buffer.IsOversize(len(b)) {
			r.own(b, nil)
		} else {
			if len(window) < len(b) {
				window = r.window(max(len(b), min(len(rest), p.window(s), max(p.bytes-r.Bytes, windowMin))))
			}
			n := copy(window, b)
			b, window = window[:n:n], window[n:]
		}
		if err := b.ValidateStored(); err != nil {
			return false, false, p.unreadable(s, err)
		}
		if full, err = r.add(p, b, &head); err != nil {
			return false, false, err
		}
		full = full || r.hasTurn(b)
	}
	return full, !full || r.Last+1 == block.Next, nil
}

// stepBackCold is stepBack for a cold segment. It reads a block only if its messages cannot be counted otherwise.
func (p *Plan) stepBackCold(s *span, search backSearch) (from, start uint64, n int, err error) {
	if p.Cold == nil {
		return 0, 0, 0, new(Pending)
	}
	step, seg, wanted := p.coldStep(s), s.seg, int(search.wanted)
	step.offset, step.backward = min(search.below, seg.next()), true
	if step.offset <= step.first {
		return step.first, 0, 0, nil
	}
	if seg.removed == 0 {
		from, found := p.hidden.countBack(step.offset, step.first, uint64(wanted))
		return from, from, int(found), nil
	}
	if step.hidden == 0 && step.first == seg.base && step.offset == seg.next() && seg.messages() <= uint64(wanted) {
		return seg.base, seg.base, int(seg.messages()), nil
	}
	if note, ok := p.Cold.Notes().get(step); ok && note.messages <= wanted {
		return note.offset, max(note.offset, step.first), note.messages, nil
	}
	if err := p.takeBlock(s, step.offset-1, 0, false); err != nil {
		return 0, 0, 0, err
	}
	var offsets []uint64
	from = p.cold.block.First
	for rest, offset := p.cold.block.Batches, from; offset < step.offset; {
		b, head, err := cutCold(rest, offset)
		if err == nil {
			err = b.ValidateStored()
		}
		if err != nil {
			return 0, 0, 0, p.unreadable(s, err)
		}
		if !buffer.IsOversize(len(b)) {
			b = slices.Clone(b) // The pool may keep what it decompresses.
		}
		offsets, err = p.appendOffsets(offsets, b)
		if err != nil {
			return 0, 0, 0, err
		}
		rest, offset = rest[len(b):], head.end()
	}
	offsets = p.visibleBelow(offsets, step.offset)
	p.Cold.Notes().put(step, coldNote{offset: from, messages: len(offsets)})
	start, n = search.among(offsets)
	return from, start, n, nil
}
