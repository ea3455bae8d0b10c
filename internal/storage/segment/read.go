package segment

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"galgo/internal/message/batch"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/sys/buffer"
)

// Reply holds the messages that a plan has read. Chunks, concatenated, are the batches of the
// response. They share memory with the store's tail and with the reply's buffers, so they must not
// be modified, and are valid only until the reply is reused or Reset.
type Reply struct {
	Chunks [][]byte
	Bytes  int    // sum of their lengths
	Count  uint32 // messages
	First  uint64 // offsets of the first and the last message, if Count > 0
	Last   uint64
	// Memos has an entry for each chunk, as far as it reaches. Unless that is nil, readers of the same verified bytes may keep
	// a value there that they derive from them, such as the checksum of their protocol. It is 0 after a verification.
	Memos []*atomic.Uint64
	// Limiter, unless it is nil, may delay each part of a file that is about to be loaded.
	Limiter LoadLimiter

	// Only the first and the last batch can be partial. A partial batch gets a new header.
	headers  *[2][batch.HeaderSize]byte // allocated separately, so that a Reply can be moved
	slices   int                        // headers in use
	buffers  buffer.Holds               // into which it has read or decompressed
	buffered int                        // bytes of those, and of the ones that are too small or too large for a buffer.Buffer
	holds    buffer.Holds               // of the chunks from the tail
	ahead    bool                       // during ReadAhead.Read
	inTail   bool                       // during readMemory
	passed   int                        // bytes of hidden batches
	expanded int                        // the part of Bytes that is from appendAsSent

	decompressed []byte // the unused end of a buffer, for the next decompressed batch
}

// LoadLimiter lets the owner of a Reply limit the memory of reads that are in progress.
type LoadLimiter interface{ WaitToLoad(bytes int) }

// Read fills the reply, and verifies every batch in it. It may run on any goroutine while the store
// keeps changing, but calls on one plan must not overlap.
//
// The error is ErrStale if the files were removed since the plan was made, or if a batch in memory
// is corrupt; the caller polls again. It is a *CorruptionError if a file or an upload is corrupt, a *Pending if
// the object store has yet to deliver, ErrNoMemory, and otherwise an I/O error. After an error the reply is empty, so that a failure never looks like the end of
// the partition.
func (p *Plan) Read(r *Reply) error {
	r.Reset()
	err := p.read(r)
	p.cold.release()
	if err != nil {
		r.Reset()
	}
	r.dropCompressed()
	return err
}

func (p *Plan) read(r *Reply) (err error) {
	if p.received != nil {
		return p.readReceived(r)
	}
	if p.times != nil {
		return p.times.run()
	}
	if p.search.wanted > 0 {
		err = p.searchBack()
	}
	full := p.count == 0
	for i := 0; i < len(p.spans) && !full && err == nil; i++ {
		if p.spans[i].end > 0 {
			full, err = p.readSpan(i, r)
			err = p.spans[i].unlessEvicted(err)
		}
		if !full && err == nil {
			full, err = p.readMemory(p.spans[i].unwritten, r)
		}
	}
	if !full && err == nil {
		_, err = p.readMemory(p.memory, r)
	}
	return err
}

// readMemory adds the wanted messages of runs in memory.
func (p *Plan) readMemory(runs []tailRun, r *Reply) (full bool, err error) {
	r.inTail = true
	defer func() { r.inTail = false }()
	for i := 0; i < len(runs) && !full && err == nil; i++ {
		if !p.intact(&runs[i]) {
			return false, p.corruptInMemory()
		}
		at, own := len(r.Chunks), r.Bytes-r.expanded
		for rest := runs[i].body; len(rest) > 0 && !full && err == nil; {
			b, after, short := batch.Split(rest)
			if short != nil {
				return false, p.corruptInMemory()
			}
			head, _ := peekRecord(b)
			full, err = r.add(p, b, &head)
			rest = after
		}
		if r.Bytes-r.expanded == own { // No chunk refers to the run.
			continue
		}
		r.holds.Add(runs[i].memory)
		if p.sharesCheck(&runs[i]) {
			r.setMemo(at, &runs[i].check.Memo)
		}
	}
	return full, err
}

// corruptInMemory makes the store check its batches in memory, and returns the error for the read.
func (p *Plan) corruptInMemory() error {
	p.tailSuspect.Store(true)
	return ErrStale
}

// Reset empties the reply, so that it keeps no batch of the tail in memory.
func (r *Reply) Reset() {
	r.holds.Release()
	clear(r.Chunks)
	clear(r.Memos)
	r.Memos = r.Memos[:0]
	r.releaseBuffers() // A reply that kept them would multiply them by the most readers that have ever waited at once.
	r.Chunks = r.Chunks[:0]
	r.Bytes, r.Count, r.First, r.Last, r.slices, r.passed, r.expanded = 0, 0, 0, 0, 0, 0, 0
}

func (r *Reply) releaseBuffers() {
	r.buffers.Release()
	r.buffered, r.decompressed = 0, nil
}

// Memory returns the bytes that the reply keeps.
func (r *Reply) Memory() int {
	bytes := r.buffered
	for _, b := range r.holds {
		bytes += b.Size()
	}
	return bytes
}

// KeepOnly lets go of all memory but that of the messages which the plan has read into r. It copies them if they keep far more
// than their size, as a few messages of a large batch do. The plan must not be read again.
func (p *Plan) KeepOnly(r *Reply) {
	p.releaseTail()
	const slack = 8 << 10                                                     // A copy would not be worth its time.
	hidesTurn := buffer.IsOversize(r.Memory()) && !buffer.IsOversize(r.Bytes) // Only an oversize response is moved to disk.
	if r.Memory() <= 2*r.Bytes+slack && !hidesTurn {
		return
	}
	joined, memory := buffer.Join(r.Chunks...)
	r.holds.Release()
	r.releaseBuffers()
	r.own(joined, memory)
	for i, chunk := range r.Chunks {
		r.Chunks[i], joined = joined[:len(chunk):len(chunk)], joined[len(chunk):]
	}
}

// own takes over the caller's hold of some bytes.
func (r *Reply) own(b []byte, memory *buffer.Buffer) []byte {
	r.buffers.Add(memory)
	memory.Release()
	r.buffered += len(b)
	return b
}

// buffer returns n bytes that stay untouched until the reply is reused.
func (r *Reply) buffer(n int) []byte { return r.own(buffer.Take(n)) }

// window is buffer for the next part of a file. While the reply is empty it releases the earlier buffers, because any number
// of hidden batches may precede the first message.
func (r *Reply) window(n int) []byte {
	if r.Count == 0 {
		r.releaseBuffers()
	}
	oversize := buffer.IsOversize(n)
	if r.ahead && oversize { // It would take the turn from the response that its own client is reading.
		return nil
	}
	wait, beforeTurn := turnWait, n
	if oversize { // A client may have the turn, and all other reads would wait behind this one.
		beforeTurn = 0
	}
	if r.Limiter != nil {
		r.Limiter.WaitToLoad(beforeTurn)
		wait = pollTurnWait
	}
	if !needsTurn(n) {
		return r.buffer(n)
	}
	turn := buffer.Admit(buffer.Serve, n, wait)
	if turn == nil {
		return nil
	}
	if r.Limiter != nil && oversize {
		r.Limiter.WaitToLoad(n)
	}
	return turn.Bind(r.buffer(n))
}

// pollTurnWait replaces turnWait for the poll of a client, which holds up no job.
const pollTurnWait = 5 * time.Second

// hasTurn reports whether the reply may keep the record that was added last, and would wait for itself if it read another such.
func (r *Reply) hasTurn(last []byte) bool {
	return r.Count > 0 && buffer.IsOversize(len(last)+cipher.TagSize)
}

// add adds the wanted messages of a record and reports whether the reply is full.
func (r *Reply) add(p *Plan, b batch.Batch, h *recordHead) (full bool, err error) {
	if !p.wants(h) {
		return false, nil
	}
	switch {
	case h.base >= p.limit:
		return true, nil
	case b.IsBlock() && p.hidden.Skip(h.base) < h.end():
		return r.appendBlock(p, b)
	case p.hidden.Has(h.base):
		r.passed += len(b)
		return r.Count > 0 && r.passed > p.bytes, nil // The next plan starts behind the hidden batches without reading them.
	}
	from := uint32(0)
	if p.want.offset() > h.base {
		from = uint32(p.want.offset() - h.base)
	}
	to := from + min(h.count-from, p.count-r.Count)
	if b.IsCompressed() {
		to, err = r.appendCompressed(p, b, from, to)
	} else {
		to = r.appendFrames(p, b, from, to)
	}
	if to == from {
		return true, err
	}
	r.count(to-from, h.base+uint64(from), h.base+uint64(to)-1)
	return to < h.count || r.Count >= p.count, nil
}

// count records that messages with offsets from first to last were appended.
func (r *Reply) count(messages uint32, first, last uint64) {
	switch {
	case r.Count == 0:
		r.First = first
	case first <= r.Last:
		panic(fmt.Sprintf("segment: reply goes from offset %d to offset %d, but its offsets must ascend; this is a bug in galgo", r.Last, first))
	}
	r.Count, r.Last = r.Count+messages, last
}

// appendFrames appends the messages from..to-1 of a batch without a copy, and returns the end of those that fit.
func (r *Reply) appendFrames(p *Plan, b batch.Batch, from, to uint32) uint32 {
	if len(b) > p.bytes-r.Bytes { // the whole record does not fit, but some messages may
		to = r.fit(p, b, from, to)
	}
	switch {
	case to == from:
	case to-from == b.MessageCount():
		r.append(b)
	default:
		r.slice(b, from, to)
	}
	return to
}

// wants reports whether the plan wants any message of a record.
func (p *Plan) wants(h *recordHead) bool {
	if p.want.byTime {
		return h.time >= p.want.value && h.end() > p.want.least
	}
	return h.end() > p.want.value
}

// fit returns the end of the longest prefix of the frames from..to that fits into the reply. An
// empty reply takes at least one frame of any size, so that a consumer never gets stuck.
func (r *Reply) fit(p *Plan, b []byte, from, to uint32) uint32 {
	space := p.bytes - r.Bytes - batch.HeaderSize
	n := uint32(0)
	for it := batch.Batch(b).Frames(); n < to && it.Next(); n++ {
		if n < from {
			continue
		}
		space -= len(it.Frame())
		if space < 0 && (n > from || r.Count > 0) {
			break
		}
	}
	return max(n, from)
}

func (r *Reply) slice(b []byte, from, to uint32) {
	if r.headers == nil {
		r.headers = new([2][batch.HeaderSize]byte)
	}
	header := r.headers[r.slices][:]
	r.slices++
	frames := batch.Batch(b).Slice(from, to, header)
	r.append(header)
	r.append(frames)
}

func (r *Reply) append(chunk []byte) { r.Chunks, r.Bytes = append(r.Chunks, chunk), r.Bytes+len(chunk) }

// plain reports whether a span can take the fast path, which stops at any corruption and ignores
// patches.
func (p *Plan) plain(s *span) bool { return !p.salvage && len(s.patches) == 0 && s.cold == 0 }

// readSpan adds the wanted messages of span i.
func (p *Plan) readSpan(i int, r *Reply) (full bool, err error) {
	s := &p.spans[i]
	if i+1 < len(p.spans) && len(p.hidden) > 0 && p.spans[i+1].seg.base <= p.want.offset() {
		return false, nil
	}
	if s.salvageable {
		return p.readDamaged(s, r)
	}
	if s.cold > 0 {
		return p.readCold(s, r)
	}
	p.suspect = s.seg.position(0, 0)
	if !p.plain(s) {
		return p.salvageSpan(s, r)
	}
	log, err := p.open(s.seg, s.seg.logName)
	if err != nil {
		return false, err
	}
	defer log.Close()
	w := walker{
		seg: s.seg, file: log, partition: uint64(p.cfg.Partition), end: s.end, next: s.seg.base,
		encryptor: p.cfg.encryptor(s.seg.generation), readSize: p.window(s), inPieces: true, buffer: r.window,
	}
	if i == 0 || p.want.offset() > s.seg.base {
		e, found, err := p.locate(s, log)
		if err != nil {
			return false, err
		}
		if found && e.pos >= s.end { // The hidden batches that the read has met reach into the tail.
			return false, nil
		}
		if found {
			w.pos, w.next, w.time = e.pos, e.offset, e.time-1
		}
		p.skipToBookmark(s, &w)
	}
	for {
		b, head, err := w.record()
		if err != nil || b == nil {
			return false, err
		}
		if !p.wants(&head) {
			continue // it need not be decrypted
		}
		if b, err = w.decrypt(b); err != nil {
			return false, err
		}
		if r.Count == 0 && p.hidden.Has(head.base) && !batch.Batch(b).IsBlock() { // An aborted transaction can be of any size.
			p.want = target{value: p.hidden.Skip(head.base)}
			return p.readSpan(i, r)
		}
		full, err := r.add(p, b, &head)
		if full {
			s.seg.bookmark.set(indexEntry{offset: head.base, time: head.time, pos: w.pos - head.length}, head.length)
		}
		if full || err != nil || r.hasTurn(b) {
			return full || err == nil, err
		}
		// A whole window for the last batch would double the reads of a scan.
		w.readSize = min(w.readSize, max(s.inFile(p.bytes-r.Bytes), windowMin))
		// The reply keeps a large batch already. It would keep the next one too, for a part of its messages or for none.
		if r.Count > 0 && len(b) > windowMax && w.peekLength() > uint64(max(p.bytes-r.Bytes, windowMax)) {
			return true, nil
		}
		// The next batch probably passes through too. It could not be divided, and would be read and verified for nothing.
		if r.Count > 0 && batch.Batch(b).IsCompressed() && p.passesThrough(b) && w.nextLength() > uint64(max(p.bytes-r.Bytes, 0)) {
			return true, nil
		}
	}
}

// window estimates how many bytes to read at once: the wanted messages, plus the records between
// the preceding index entry and them.
func (p *Plan) window(s *span) int {
	guess := s.size*uint64(p.count) + uint64(p.cfg.IndexInterval)
	guess = min(guess, uint64(s.inFile(p.bytes))+uint64(p.cfg.IndexInterval))
	return int(min(max(guess, windowMin), windowMax))
}

func (p *Plan) open(s *segment, name string) (readable, error) {
	f, err := p.cfg.source(cached).open(name)
	switch {
	case err == nil && (s.removalStarted.Load() || s.cold.Load()): // the file may be a spare or evicted, and would otherwise stay in the cache for ever
		f.Close()
		p.cfg.Files.drop(name)
		return nil, ErrStale
	case err == nil:
		return f, nil
	case s.filesAreStale():
		return nil, ErrStale
	case errors.Is(err, disk.ErrNotExist):
		return nil, &CorruptionError{Kind: ErrMissing, Group: s.group, File: name, Reason: "the file does not exist"}
	}
	return nil, err
}

// locate finds the index entry at which to start reading. It rebuilds a corrupt index from the .log file.
func (p *Plan) locate(s *span, log io.ReaderAt) (indexEntry, bool, error) {
	if len(s.memIndex) > 0 && (s.onDisk == 0 || !p.want.after(s.memIndex[0])) {
		e, found := searchEntries(s.memIndex, p.want)
		return e, found, nil
	}
	e, found, err := p.searchFile(s, log)
	if errors.Is(err, errIndex) {
		return p.rebuildIndex(s, log)
	}
	return e, found, err
}

// searchFile searches the index file, and checks that the entry it finds matches the record at its
// position.
func (p *Plan) searchFile(s *span, log io.ReaderAt) (indexEntry, bool, error) {
	f, err := p.open(s.seg, s.seg.indexName)
	if errors.Is(err, ErrStale) {
		return indexEntry{}, false, err
	}
	if err != nil {
		return indexEntry{}, false, errIndex
	}
	defer f.Close()
	seed := s.seg.indexIdentity(p.cfg.IndexInterval).seed()
	e, found, err := searchIndexFile(f, seed, s.onDisk, p.want)
	if err != nil || !found {
		return e, false, err
	}
	var buf [batch.HeaderSize]byte
	// This check only saves a read. No record at or after s.end has the offset and the time of the
	// entry, so the comparison below would fail too.
	if e.pos >= s.end {
		return e, false, errIndex
	}
	if _, err := log.ReadAt(buf[:], int64(e.pos)); err != nil {
		return e, false, errIndex
	}
	if head, err := peekRecord(buf[:]); err != nil || head.base != e.offset || head.time != e.time {
		return e, false, errIndex
	}
	return e, true, nil
}

// rebuildIndex rebuilds the index entries of a span from its .log file, rewrites the index file,
// and searches the entries. Only one reader rebuilds; concurrent readers wait and then use the new
// file.
func (p *Plan) rebuildIndex(s *span, log io.ReaderAt) (indexEntry, bool, error) {
	s.seg.indexMu.Lock()
	defer s.seg.indexMu.Unlock()
	if e, found, err := p.searchFile(s, log); !errors.Is(err, errIndex) {
		return e, found, err
	}
	entries, err := p.replaceIndex(s, log)
	e, found := searchEntries(entries, p.want)
	return e, found, err
}

// replaceIndex derives the entries of a span, and writes them. The caller holds segment.indexMu.
func (p *Plan) replaceIndex(s *span, log io.ReaderAt) ([]indexEntry, error) {
	entries, err := buildIndex(s, log, p.cfg)
	if err != nil {
		return nil, err
	}
	if s.seg.filesAreStale() { // the files may be removed already, and an index created now would be left behind
		return nil, ErrStale
	}
	// An error here costs only speed: the next reader tries again.
	p.writeIndex(s.seg, entries[:min(len(entries), int(s.onDisk))])
	return entries, nil
}

// writeIndex writes the header and the first entries of an index file. Write jobs append
// the later ones.
func (p *Plan) writeIndex(s *segment, entries []indexEntry) {
	f, err := p.cfg.Files.acquire(s.indexName)
	if errors.Is(err, disk.ErrNotExist) {
		f, err = p.cfg.Files.create(s.indexName, 0, false)
	}
	if err != nil {
		return
	}
	defer f.release()
	id := s.indexIdentity(p.cfg.IndexInterval)
	b := id.appendHeader(make([]byte, 0, indexHeaderSize+len(entries)*indexEntrySize))
	_ = f.WriteAt(p.cfg.appendEntries(b, id.seed(), 0, entries), 0)
}

// buildIndex derives the index entries of a span from its .log file, by the rule of segment.append.
func buildIndex(s *span, log io.ReaderAt, cfg *Config) ([]indexEntry, error) {
	w := walker{
		seg: s.seg, file: log, partition: uint64(cfg.Partition), end: s.end, next: s.seg.base,
		encryptor: cfg.encryptor(s.seg.generation), readSize: windowMax, buffer: (&reusedWindow{use: buffer.Serve, wait: turnWait}).take,
	}
	var entries []indexEntry
	for {
		pos := w.pos
		b, head, err := w.record()
		if err != nil || b == nil {
			return entries, err
		}
		entries = indexed(entries, indexEntry{offset: head.base, time: head.time, pos: pos}, cfg.IndexInterval)
	}
}
