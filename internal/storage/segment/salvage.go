package segment

import (
	"errors"
	"io"
	"sort"
	"sync"

	"galgo/internal/message/batch"
	"galgo/internal/sys/buffer"
)

// scanBlock is the granularity of read errors on a device, in bytes.
const scanBlock = 4 << 10

// salvageReader is a walker that expects corruption. It reports only the affected batches as
// corrupt, and can find the valid batches after them.
type salvageReader struct {
	walker
	boundaries func() []indexEntry
	// memory tells whether a batch has passed for corrupt only because it got no window. All results are then void.
	memory *reusedWindow
}

func (x *Scanner) salvageReader(file io.ReaderAt, at Position) *salvageReader {
	memory := &reusedWindow{use: buffer.Serve, wait: turnWait}
	return &salvageReader{boundaries: sync.OnceValue(x.boundaries), memory: memory, walker: walker{
		seg: x.seg, file: file, partition: uint64(x.cfg.Partition), encryptor: x.cfg.encryptor(x.seg.generation),
		pos: at.Pos, next: at.Offset, end: x.end, readSize: CopyBytes / 4, buffer: memory.take,
	}}
}

func (r *salvageReader) position() Position { return r.seg.position(r.pos, r.next) }

func (r *salvageReader) moveTo(pos, offset uint64) {
	if pos != r.pos || offset != r.next {
		r.pos, r.next, r.window = pos, offset, nil
	}
}

// seek moves to the last known batch boundary at or before the target.
func (r *salvageReader) seek(t target) {
	r.moveTo(0, r.seg.base)
	if e, found := searchEntries(r.boundaries(), t); found {
		r.moveTo(e.pos, e.offset)
	}
}

// batch returns the next batch, decrypted and verified. The reader must not be at its end. After an
// error, its position is unchanged.
func (r *salvageReader) batch() ([]byte, error) {
	b, err := r.try()
	if err != nil { // the window may have extended into a bad block, or past the end of a short file
		r.readSize = 0
		b, err = r.try()
	}
	if _, corrupt := errors.AsType[*CorruptionError](err); err != nil && !corrupt {
		err = r.corruption(err.Error())
	}
	return b, err
}

func (r *salvageReader) try() ([]byte, error) {
	pos, next, time := r.pos, r.next, r.time
	b, _, err := r.record()
	if err == nil && r.encryptor != nil {
		if b, err = r.decrypt(b); err == nil {
			err = batch.Batch(b).ValidateStored() // the batch may have been corrupted before it was encrypted
		}
	}
	if err != nil {
		r.pos, r.next, r.time, r.window = pos, next, time, nil
		return nil, err
	}
	return b, nil
}

// skipCorrupt moves from a corrupt batch to the next valid batch, or to the end.
func (r *salvageReader) skipCorrupt() {
	for r.skipBatch(); r.pos < r.end; r.skipBatch() {
		ahead := *r
		if _, err := ahead.batch(); err == nil {
			return
		}
	}
}

// skipBatch moves from a corrupt batch to the next batch boundary that it can find, or to the end.
func (r *salvageReader) skipBatch() {
	boundaries, limit := r.boundaries(), indexEntry{pos: r.end, offset: r.next}
	if i := sort.Search(len(boundaries), func(i int) bool { return boundaries[i].pos > r.pos }); i < len(boundaries) {
		limit = boundaries[i]
	}
	if h, ok := r.headAt(r.pos); ok && h.base == r.next && r.pos+h.length <= limit.pos {
		if after, ok := r.headAt(r.pos + h.length); ok && after.base == h.end() {
			r.moveTo(r.pos+h.length, after.base)
			return
		}
	}
	found := r.scan(limit)
	r.moveTo(found.pos, found.offset)
}

// scan searches for a header from which an unbroken chain of headers leads to limit. It returns
// limit if there is none. A single valid batch would prove nothing, because it could be the payload
// of a message.
func (r *salvageReader) scan(limit indexEntry) indexEntry {
	buf := make([]byte, scanBlock+batch.HeaderSize)
	for pos := r.pos + batch.HeaderSize; pos < limit.pos; {
		block := pos - pos%scanBlock
		n, err := r.file.ReadAt(buf, int64(block))
		if n == 0 && errors.Is(err, io.EOF) {
			break
		}
		clear(buf[n:])
		for ; pos < min(block+scanBlock, limit.pos); pos++ {
			if h, _ := peekRecord(buf[pos-block:]); h.base > r.next && r.plausible(&h) {
				last, ok := r.follow(pos, h, limit)
				if ok {
					return indexEntry{pos: pos, offset: h.base}
				}
				pos = last
			}
		}
	}
	return limit
}

// follow follows a chain of headers. It returns the position of the last header, and whether that
// batch ends exactly at limit.
func (r *salvageReader) follow(pos uint64, h recordHead, limit indexEntry) (uint64, bool) {
	for pos+h.length < limit.pos {
		after, ok := r.headAt(pos + h.length)
		if !ok || after.base != h.end() || after.time <= h.time {
			return pos, false
		}
		pos, h = pos+h.length, after
	}
	return pos, pos+h.length == limit.pos && (limit.pos == r.end || limit.offset == h.end())
}

func (r *salvageReader) headAt(pos uint64) (recordHead, bool) {
	var b [batch.HeaderSize]byte
	n, _ := r.file.ReadAt(b[:], int64(pos))
	h, err := peekRecord(b[:n])
	return h, err == nil && r.plausible(&h)
}

func (r *salvageReader) plausible(h *recordHead) bool {
	return h.partition == r.partition && h.time > r.time && h.count > 0 && h.length > batch.HeaderSize && h.length <= RecordMax
}

// ReadOrSuspect is Read for a caller that can request a repair. With an error, it returns the
// position of the batch that caused it, unless the plan is stale or lenient, or no repair can help.
func (p *Plan) ReadOrSuspect(r *Reply) (*Position, error) {
	final := func(err error) bool {
		if _, pending := errors.AsType[*Pending](err); pending || errors.Is(err, errUpload) {
			return true
		}
		return err == nil || p.lenient || p.received != nil || errors.Is(err, ErrStale) || errors.Is(err, errUndecodable) || errors.Is(err, ErrNoMemory)
	}
	err := p.Read(r)
	if !final(err) { // Read uses large windows and may rebuild an index, so it can fail on bytes that the poll does not need
		p.salvage = true
		err = p.Read(r)
	}
	if final(err) {
		return nil, err
	}
	return new(p.suspect), err
}

// Lenient reports whether the plan was made with Query.Lenient.
func (p *Plan) Lenient() bool { return p.lenient }

// salvageSpan is readSpan for a segment that has patches or corruption.
func (p *Plan) salvageSpan(s *span, into *Reply) (full bool, err error) {
	x := Scanner{*s, p.cfg, p.tailSuspect}
	err = x.with(byName, Position{}, func(r *salvageReader) error {
		for r.seek(p.want); r.pos < r.end && !full; {
			p.suspect = r.position()
			b, err := r.batch()
			switch head, _ := peekRecord(b); {
			case err == nil:
				if !p.wants(&head) {
					continue
				}
				full, err = into.add(p, append(buffer.Grow(nil, len(b)), b...), &head)
				if err != nil {
					return err
				}
				full = full || into.hasTurn(b)
			case s.salvageable:
				if !r.skipBefore(p.want) {
					return err
				}
			case p.lenient && into.Count > 0:
				full = true // the next poll starts at the corrupt batch, and gets the error
			case !p.lenient || !r.skipBefore(p.want):
				return err
			}
		}
		return nil
	})
	return full, err
}

// readDamaged is readSpan for a salvageable segment. It needs the object store only from the first wanted batch that the file lacks.
func (p *Plan) readDamaged(s *span, r *Reply) (full bool, err error) {
	if full, err = p.salvageSpan(s, r); !s.needsUpload(err) {
		return full, err
	}
	if r.Count > 0 {
		defer func(want target) { p.want = want }(p.want) // The plan may be read again.
		p.want = target{value: r.Last + 1}
	}
	return p.readCold(s, r)
}

// needsUpload reports whether a read of the file has failed in a way that the upload makes up for.
func (s *span) needsUpload(err error) bool {
	return err != nil && s.salvageable && !s.seg.gone.Load() && !errors.Is(err, errUndecodable) && !errors.Is(err, ErrNoMemory)
}

// skipBefore skips a corrupt batch, and reports whether all skipped messages are known to be before
// the target.
func (r *salvageReader) skipBefore(t target) bool {
	r.skipBatch()
	if r.pos >= r.end {
		return false
	}
	if before := r.next <= t.offset(); before || !t.byTime {
		return before
	}
	ahead := *r
	_, err := ahead.batch()
	return err != nil || ahead.time <= t.value // after an error, the next call decides
}
