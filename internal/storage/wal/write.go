package wal

import (
	"encoding/binary"
	"fmt"
	"slices"

	"galgo/internal/storage/disk"
	"galgo/internal/sys/buffer"
	"galgo/internal/vsr"
)

// markReserve is the space that data records leave free at the end of each file, so that a mark
// always fits.
const markReserve = disk.Sector

const _ = uint(markReserve - frameSize - 8)

// batch is the working memory of one Write, reused by the next.
type batch struct {
	spans     []span
	scratch   []byte     // frames, headers and padding
	bufs      [][]byte   // the bytes to write: parts of scratch, with bodies between them
	locations []location // of each record
	mark      [1]Record
}

// unfinished is a batch that the log has accepted, and its progress. It outlives its Write call
// only if the disk is full.
type unfinished struct {
	recs    []Record // nil if there is no such batch
	sync    bool
	spans   []span   // that are still to be written
	encoded bool     // batch.bufs holds the bytes of the first span
	start   int64    // the file offset for those bytes
	synced  Position // the sync marker in those bytes
}

// span is the part of a batch that goes into one file.
type span struct {
	from, to int   // records
	size     int64 // of the new file, if the span begins one; else 0
}

// Write appends records in order, with one vectored write for each file that they span. With sync
// it returns when the records are durable. Without sync they are readable at once, and durable
// after the next Write with sync, Sync or Mark.
//
// After ErrPoisoned it is unknown which records are durable, and the log can only be closed. After
// ErrUnfinished the log retains recs and the memory that they point to: the caller must neither
// modify nor resubmit them. The next successful Write completes them, even if it has no records
// itself. After any other error, such as disk.ErrNoSpace, nothing was written and the log remains
// usable. Write panics if a record does not continue its group.
func (l *Log) Write(recs []Record, sync bool) error {
	l.uncached = sync
	return l.accept(recs, sync)
}

// WriteBeforeSync is Write without sync, for records that wait for the next Sync. Like a Write with sync, it bypasses the
// page cache, and so takes as long as the device does.
func (l *Log) WriteBeforeSync(recs []Record) error {
	l.uncached = true
	return l.accept(recs, false)
}

func (l *Log) accept(recs []Record, sync bool) error {
	for i := range recs {
		if k := recs[i].Kind; k == 0 || k > KindDirectSynced || k.own() {
			panic(fmt.Sprintf("wal: bug: Write cannot accept a record of kind %v", k))
		}
	}
	if err := l.finish(); err != nil { // It may complete a KindForget.
		return err
	}
	return l.write(l.withForgets(recs), sync)
}

func (l *Log) write(recs []Record, sync bool) error {
	if err := l.finish(); err != nil {
		return err
	}
	if len(recs) == 0 {
		return l.syncIf(sync)
	}
	l.stage(recs)
	return l.writeStaged(recs, sync)
}

func (l *Log) writeStaged(recs []Record, sync bool) error {
	if err := l.plan(recs); err != nil {
		l.unstage(recs)
		return err
	}
	l.batch.locations = l.batch.locations[:0]
	l.unfinished = unfinished{recs: recs, sync: sync, spans: l.batch.spans}
	err := l.finish()
	if Full(err) {
		return fmt.Errorf("%w: %w", ErrUnfinished, err)
	}
	return err
}

// finish writes the rest of the accepted batch, if there is one, and publishes it to readers. The
// writer calls it before anything else; see "A full disk" in the package comment.
func (l *Log) finish() error {
	u := &l.unfinished
	if err := l.poisoned(); err != nil || u.recs == nil {
		return err
	}
	for ; len(u.spans) > 0; u.spans, u.encoded = u.spans[1:], false {
		if err := l.writeSpan(u); err != nil {
			return err
		}
	}
	recs, sync := u.recs, u.sync
	*u = unfinished{}
	if err := l.syncIf(sync); err != nil {
		return err
	}
	l.publish(recs)
	return nil
}

func (l *Log) syncIf(wanted bool) error {
	if !wanted {
		return nil
	}
	return l.Sync()
}

// Sync makes all completed writes durable. It may run concurrently with a Write, whose records are
// then left for the next Sync, like those of an unfinished write. Any failure poisons the log, even
// a full disk.
func (l *Log) Sync() error {
	l.syncing.Lock()
	defer l.syncing.Unlock()
	if err := l.poisoned(); err != nil { // after a failed fsync, another one may succeed although data was lost
		return err
	}
	to, release := l.progress.beginSync()
	if to.file == nil {
		return nil
	}
	err := to.file.f.Sync()
	release()
	if err != nil {
		return l.poison(err)
	}
	l.progress.endSync(to)
	l.mu.Lock()
	l.stats.Syncs++
	l.mu.Unlock()
	return nil
}

// Mark makes all written records durable, and durably appends a mark record (KindMark) unless a
// sync marker already covers them. Its errors are those of Write.
func (l *Log) Mark() error {
	if err := l.WriteSyncMarker(); err != nil {
		return err
	}
	return l.Sync()
}

// WriteSyncMarker is Mark without the fsync of the mark itself. Directly after a Sync it waits
// for the device only as the last write did.
func (l *Log) WriteSyncMarker() error {
	if err := l.finish(); err != nil {
		return err
	}
	if err := l.Sync(); err != nil {
		return err
	}
	if !l.progress.markedEnd().Less(l.dataEnd) {
		return nil
	}
	return l.writeMark(false)
}

func (l *Log) writeMark(sync bool) error {
	l.batch.mark[0] = Record{Kind: KindMark, Op: vsr.Op(l.neededFrom)}
	return l.write(l.batch.mark[:], sync)
}

// scratchKeep limits the scratch buffer that an encrypted log keeps between writes, in bytes. With
// encryption the buffer holds whole bodies.
const scratchKeep = 4 << 20

// payloadSize returns the length of a record's payload on disk.
func (l *Log) payloadSize(r *Record) int64 {
	if l.encrypts(r) {
		return r.clearSize() + encryptedOverhead
	}
	return r.clearSize()
}

// clearSize is payloadSize for an unencrypted record.
func (r *Record) clearSize() int64 {
	switch r.Kind {
	case KindPrepare:
		return vsr.HeaderSize + int64(len(r.Body))
	case KindDirect:
		return vsr.HeaderSize + bodyRefSize
	case KindReset, KindFloor:
		return vsr.HeaderSize
	case KindTruncate, KindMark, KindDirectSynced:
		return 8
	case KindState:
		return int64(len(r.State))
	case KindForget:
		return 0
	}
	panic(fmt.Sprintf("wal: bug: unexpected record of kind %v", r.Kind))
}

// headSize returns how much of a record's payload the checksum of its frame covers.
func (l *Log) headSize(r *Record) int64 {
	switch {
	case l.encrypts(r):
		return encryptedHead
	case r.Kind == KindPrepare:
		return vsr.HeaderSize
	}
	return r.clearSize()
}

// inScratch returns how much of a record's payload is copied into the scratch buffer: all of it if
// the record is encrypted, and otherwise only the head.
func (l *Log) inScratch(r *Record) int64 {
	if l.encrypts(r) {
		return l.payloadSize(r)
	}
	return l.headSize(r)
}

func (l *Log) sizeOf(r *Record) int64 { return frameSize + roundUp(l.payloadSize(r), alignment) }

// plan divides a batch into spans, and creates every file that the batch needs. Nothing is written
// yet, so a full disk only fails the batch and does not poison the log.
func (l *Log) plan(recs []Record) error {
	b := &l.batch
	b.spans = b.spans[:0]
	cur := span{}
	end, size := l.end, l.cur.size
	for i := range recs {
		reserved := int64(markReserve)
		if recs[i].Kind == KindMark {
			reserved = 0
		}
		n := roundUp(l.sizeOf(&recs[i]), disk.Sector)
		if end+n+reserved > size || l.leaving {
			cur.to = i
			if cur.to > cur.from || cur.size > 0 {
				b.spans = append(b.spans, cur)
			}
			size = max(l.o.FileSize, blockSize+n+reserved)
			if err := l.reserve(rolls(b.spans), size); err != nil {
				return err
			}
			cur = span{from: i, size: size}
			end = blockSize
		}
		end += l.sizeOf(&recs[i])
	}
	cur.to = len(recs)
	b.spans = append(b.spans, cur)
	return nil
}

// rolls counts the spans that begin a file.
func rolls(spans []span) int {
	n := 0
	for _, s := range spans {
		if s.size > 0 {
			n++
		}
	}
	return n
}

// roll switches to the next file. It syncs the current one first, because the sync marker of the
// next file's first record must say where the current file ends.
func (l *Log) roll() error {
	if err := l.Sync(); err != nil {
		return err
	}
	l.cur, l.end = l.takeSpare(), blockSize
	l.beginHeads(l.cur)
	l.mu.Lock()
	l.files = append(l.files, l.cur)
	l.mu.Unlock()
	return nil
}

// writeSpan writes the next span. It is encoded once, so that each attempt writes the same bytes.
func (l *Log) writeSpan(u *unfinished) error {
	s := u.spans[0]
	recs := u.recs[s.from:s.to]
	if !u.encoded {
		if s.size > 0 {
			if err := l.roll(); err != nil {
				return err
			}
		}
		u.start, u.synced, u.encoded = l.end, l.progress.durableEnd(), true
		l.encode(recs, u.synced)
	}
	write := disk.File.WritevAt
	if l.uncached {
		write = disk.WriteUncached
	}
	if err := write(l.cur.f, l.batch.bufs, u.start); err != nil {
		return l.poisonUnlessFull(err)
	}
	l.heads.flush()
	clear(l.batch.bufs) // frees the bodies
	if l.o.Vault != nil && cap(l.batch.scratch) > scratchKeep {
		l.batch.scratch = nil
	}
	l.progress.wrote(written{file: l.cur, end: l.end, marker: u.synced})
	for i := range recs {
		if recs[i].Kind != KindMark {
			l.dataEnd = Position{l.cur.sequence, l.end}
		}
	}
	return nil
}

// encode fills scratch, bufs and locations, and advances end and chain past the records. Each
// record gets the given sync marker. The last one is padded to the end of a sector.
func (l *Log) encode(recs []Record, synced Position) {
	b, start := &l.batch, l.end
	b.bufs = b.bufs[:0]
	b.scratch = grown(b.scratch[:0], l.scratchBytes(recs))
	done := 0 // bytes of scratch that are in bufs
	for i := range recs {
		r := &recs[i]
		size := l.sizeOf(r)
		if i == len(recs)-1 {
			size = roundUp(l.end+size, disk.Sector) - l.end
		}
		pad := size - frameSize - l.payloadSize(r)
		l.appendFrame(r, uint16(pad), synced)
		if len(r.Body) > 0 && !l.encrypts(r) {
			b.bufs = append(b.bufs, b.scratch[done:], r.Body)
			done = len(b.scratch)
		}
		b.scratch = append(b.scratch, zeros[:pad]...)
		b.locations = append(b.locations, location{l.cur.sequence, uint32(l.end / alignment), uint32(l.payloadSize(r))})
		l.end += size
	}
	b.bufs = append(b.bufs, b.scratch[done:])
	if end := min(roundUp(l.end, blockSize), l.cur.size); end > l.end && roundUp(start, blockSize) < l.end {
		// A block is read from the device before a part of it is changed, unless it is in memory. The
		// block in which a write begins is, but that in which it ends was last used a whole cycle of the log ago.
		b.bufs = append(b.bufs, zeros[:end-l.end])
	}
}

var zeros [blockSize]byte

// scratchBytes returns the capacity that scratch needs for these records: it must not be
// reallocated while bufs point into it.
func (l *Log) scratchBytes(recs []Record) int {
	n := int64(disk.Sector)
	for i := range recs {
		n += frameSize + l.inScratch(&recs[i]) + alignment
	}
	return int(n)
}

// grown returns b, or a new buffer if the capacity of b is below n.
func grown(b []byte, n int) []byte {
	if cap(b) < n {
		return buffer.Make(n + min(n/4, scratchKeep))[:0]
	}
	return b
}

// appendFrame appends to scratch the frame of a record, and the part of its payload that
// belongs there.
func (l *Log) appendFrame(r *Record, pad uint16, synced Position) {
	start := len(l.batch.scratch)
	b := l.batch.scratch[:start+frameSize+int(l.inScratch(r))]
	head := uint32(l.headSize(r))
	f := frame{
		kind: r.Kind, encrypted: l.encrypts(r), pad: pad, file: l.cur.sequence, group: r.Group, synced: synced, at: l.end,
		length: uint32(l.payloadSize(r)), head: head, prev: l.chain,
	}
	f.put(b[start:])
	l.putPayload(b[start+frameSize:], r)
	l.chain = finalizeFrame(b[start:start+frameSize+int(head)], l.cur.salt)
	l.batch.scratch = b
	if l.o.Repairable {
		l.heads.pending = appendHead(l.heads.pending, b[start:][:f.headBytes()])
	}
}

func (l *Log) putPayload(b []byte, r *Record) {
	switch r.Kind {
	case KindPrepare, KindDirect, KindReset, KindFloor:
		if l.encrypts(r) {
			l.encryptPayload(b, r)
			return
		}
		r.putHeader(b)
	case KindTruncate, KindMark, KindDirectSynced:
		binary.LittleEndian.PutUint64(b, uint64(r.Op))
	case KindState:
		copy(b, r.State)
	}
}

// putHeader encodes the prepare header, followed by the BodyRef if the record has one.
func (r *Record) putHeader(b []byte) {
	r.Header.PutHeader(b)
	if r.Kind == KindDirect {
		r.BodyRef.put(b[vsr.HeaderSize:])
	}
}

// publish adds a batch to the index, where readers see it.
func (l *Log) publish(recs []Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range recs {
		l.apply(&recs[i], l.batch.locations[i])
	}
	l.stats.Records += uint64(len(recs))
	l.stats.Writes += uint64(len(l.batch.spans))
}

// apply adds one record to the index. It does nothing for a group that was forgotten while
// the batch was written.
func (l *Log) apply(r *Record, at location) {
	if r.Kind == KindForget {
		delete(l.pendingForgets, r.Group)
	}
	g := l.groups[r.Group]
	if g == nil {
		return
	}
	switch r.Kind {
	case KindPrepare:
		g.push(r.Header, at)
	case KindDirect:
		g.pushDirect(r.Header, at, *r.BodyRef)
	case KindDirectSynced:
		g.setDirectSynced(r.Op)
	case KindTruncate:
		g.cut(r.Op)
	case KindState:
		g.state, g.kept.state = at, slices.Clone(r.State)
	case KindReset:
		g.reset(r.Header, at)
	case KindFloor:
		g.floor(r.Header, at)
	}
}
