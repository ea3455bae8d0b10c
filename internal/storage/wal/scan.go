package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"

	"galgo/internal/storage/cipher"
	"galgo/internal/sys/buffer"
	"galgo/internal/vsr"
)

// windowSize is how much of a file is read at once, in bytes. A larger record is
// read whole.
const windowSize = 1 << 20

// window is a read buffer over a file. The result of bytes is valid until the next call.
type window struct {
	f   *file
	buf []byte
	at  int64
}

// windowBuffers saves each scan a new buffer. Tests and the simulator recover logs thousands of times.
var windowBuffers = sync.Pool{New: func() any { return new([windowSize]byte) }}

// release lets other windows use the buffer. Like a call of bytes, it ends the validity of the last result.
func (w *window) release() {
	if cap(w.buf) == windowSize {
		windowBuffers.Put((*[windowSize]byte)(w.buf[:windowSize]))
	}
	*w = window{}
}

// bytes returns n bytes of f at off, which are within its size.
func (w *window) bytes(f *file, off, n int64) ([]byte, error) {
	if f == w.f && off >= w.at && off+n <= w.at+int64(len(w.buf)) {
		return w.buf[off-w.at:][:n], nil
	}
	want := min(max(n, windowSize), f.size-off)
	if w.buf == nil {
		w.buf = windowBuffers.Get().(*[windowSize]byte)[:]
	}
	if int64(cap(w.buf)) < want {
		w.buf = buffer.Make(int(want))
	}
	w.buf = w.buf[:want]
	w.f, w.at = f, off
	got, err := f.f.ReadAt(w.buf, off)
	if int64(got) < want {
		w.f = nil
		if err == nil || err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return nil, fmt.Errorf("wal: read %s at byte %d: %w", f.name, off, err)
	}
	f.overlay(w.buf, off)
	return w.buf[:n], nil
}

// record is a verified record.
type record struct {
	frame
	header     vsr.Header // of a prepare, reset or floor
	ref        BodyRef    // of a KindDirect record
	number     uint64     // the op of KindTruncate or KindDirectSynced; the lowest needed file of KindMark
	state      []byte     // valid until the next record is read
	body       []byte     // of a prepare; valid like state
	key        cipher.ID  // the key that the record is encrypted with
	decryptErr error      // why decryption failed; only a lenient scanner returns such records
}

// fault says why there is no valid record at a position. classifyTail decides whether that is the
// end of the log, a torn write or corruption.
type fault struct {
	file  *file
	at    int64
	err   error
	group vsr.GroupID // if hasOp
	op    vsr.Op
	hasOp bool
	trace bool // the position holds remains of a record of this file
}

func (f *fault) position() Position { return Position{f.file.sequence, f.at} }

// asError returns the error for a fault that is corruption.
func (f *fault) asError(reason string) *Error {
	return &Error{
		Kind: ErrDamaged, File: f.file.name, Offset: f.at, Group: f.group, Op: f.op, HasOp: f.hasOp,
		Reason: fmt.Sprintf("%v, although %s", f.err, reason), Next: nextRestore,
	}
}

// scanner reads the records of a log in order, and remembers what recovery needs to know.
type scanner struct {
	files   []*file
	cluster [16]byte
	vault   *cipher.Vault
	lenient bool                           // continue after a record that cannot be decrypted
	visit   func(f *file, r *record) error // an error means that the record is inconsistent with the earlier ones
	win     window
	plain   []byte   // the decrypted payload of the last record
	durable Position // a corrupt body below it is a hole instead of a fault
	holes   []Hole

	chain        uint64   // checksum of the last record
	chained      bool     // false before the first record of a log whose earlier files were freed
	starts       []uint64 // chain before the first record of each file
	marker       Position // the highest sync marker in the records read
	dataEnd      Position // end of the last record that is not a mark
	neededFrom   uint64   // from the last mark
	neededBefore uint64   // from the last mark before dataEnd
	tailMarks    []tailMark
}

// tailMark is a mark after dataEnd.
type tailMark struct {
	end        Position
	neededFrom uint64
}

// coveredNeededFrom returns the lowest needed file, ignoring the marks that no sync marker covers.
func (s *scanner) coveredNeededFrom() uint64 {
	low := s.neededBefore
	for _, m := range s.tailMarks {
		if !s.marker.Less(m.end) {
			low = m.neededFrom
		}
	}
	return max(low, 1)
}

func newScanner(files []*file, o *Options, visit func(*file, *record) error) *scanner {
	return &scanner{
		files: files, cluster: o.Cluster, vault: o.Vault, visit: visit,
		chained: files[0].sequence == 1, starts: make([]uint64, len(files)),
	}
}

// walk reads all records in order. It returns the file index and the fault at which they end;
// classifyTail decides whether that is the end of the log. The error is a disk error, or an *Error
// that refuses the log.
func (s *scanner) walk() (int, *fault, error) {
	for i := 0; ; i++ {
		s.starts[i] = s.chain
		end, err := s.walkFile(s.files[i])
		if err != nil {
			return 0, nil, err
		}
		if i+1 == len(s.files) {
			return i, end, nil
		}
		// This file ends at the invalid record if the next file's first record confirms that.
		next, f, err := s.read(s.files[i+1], blockSize)
		if err != nil || f != nil || next.synced != end.position() {
			return i, end, err
		}
	}
}

// walkFile reads the records of one file and returns the fault after the last one.
func (s *scanner) walkFile(f *file) (*fault, error) {
	var r record // declared outside the loop, because visit makes it escape to the heap
	for at := int64(blockSize); ; {
		next, flt, err := s.read(f, at)
		if flt != nil || err != nil {
			return flt, err
		}
		r = next
		if err := s.visit(f, &r); err != nil {
			flt = &fault{file: f, at: at, err: err, trace: true}
			flt.name(&r)
			return flt, nil
		}
		s.advance(f, &r)
		at += r.size()
	}
}

// advance updates the scanner's state with a valid record.
func (s *scanner) advance(f *file, r *record) {
	s.chain, s.chained = r.sum, true
	if s.marker.Less(r.synced) {
		s.marker = r.synced
	}
	if r.kind == KindMark {
		s.neededFrom = r.number
		s.tailMarks = append(s.tailMarks, tailMark{Position{f.sequence, r.at + r.size()}, r.number})
		return
	}
	s.neededBefore, s.tailMarks = s.neededFrom, s.tailMarks[:0]
	s.dataEnd = Position{f.sequence, r.at + r.size()}
}

// read reads and verifies the record at an offset: bounds, file, checksum, predecessor, and
// the payload of its kind.
func (s *scanner) read(f *file, at int64) (record, *fault, error) {
	r := record{}
	flt := &fault{file: f, at: at, err: errNoFrame}
	if f.size-at < frameSize {
		return r, flt, nil
	}
	b, err := s.win.bytes(f, at, frameSize)
	if err != nil {
		return r, nil, err
	}
	flt.trace = looksLikeFrame(b, f.sequence)
	if r.frame, flt.err = parseFrame(b, f.sequence, at, f.size); flt.err != nil {
		return r, flt, nil
	}
	if b, err = s.win.bytes(f, at, frameSize+int64(r.head)); err != nil {
		return r, nil, err
	}
	if flt.err = r.verify(b, f.salt); flt.err != nil {
		return r, flt, nil
	}
	if s.chained && r.prev != s.chain {
		flt.err = fmt.Errorf("%w: after %016x, want %016x", errChain, r.prev, s.chain)
		return r, flt, nil
	}
	flt.err, err = s.readPayload(f, &r, b[frameSize:])
	if err != nil {
		return r, nil, err
	}
	if flt.err != nil {
		flt.name(&r)
		return r, flt, nil
	}
	return r, nil, nil
}

// name adds the affected op to the fault, if it is known.
func (flt *fault) name(r *record) {
	switch r.kind {
	case KindPrepare, KindDirect, KindReset, KindFloor:
		if r.header.Op > 0 {
			flt.group, flt.op, flt.hasOp = r.group, r.header.Op, true
		}
	case KindTruncate, KindDirectSynced:
		flt.group, flt.op, flt.hasOp = r.group, vsr.Op(r.number), true
	}
}

// readPayload decodes and verifies the payload. The first error is a fault. The second is a disk
// error, or refuses the log: the record is intact, but has a later version or cannot be decrypted.
func (s *scanner) readPayload(f *file, r *record, head []byte) (error, error) {
	if err := r.checkPayload(); err != nil {
		return splitVersion(f, r, err)
	}
	switch {
	case r.kind == KindTruncate || r.kind == KindMark || r.kind == KindDirectSynced:
		r.number = binary.LittleEndian.Uint64(head)
	case r.kind == KindState:
		r.state = head
	case !r.kind.secret():
	case r.encrypted || s.vault != nil:
		return s.readEncrypted(f, r)
	default:
		return s.readPrepare(f, r, head)
	}
	return nil, nil
}

// readPrepare decodes an unencrypted header and verifies the body after it.
func (s *scanner) readPrepare(f *file, r *record, head []byte) (error, error) {
	if err := s.decodeHeader(r, head); err != nil || r.kind != KindPrepare {
		return splitVersion(f, r, err)
	}
	body, err := s.win.bytes(f, r.at+frameSize+vsr.HeaderSize, int64(r.length)-vsr.HeaderSize)
	if err != nil {
		return nil, err
	}
	r.body = body
	return s.passHole(f, r, r.header.CheckBody(body)), nil
}

func (s *scanner) decodeHeader(r *record, head []byte) error {
	h, err := vsr.DecodeHeader(head)
	if err != nil {
		return err
	}
	r.header = h
	if h.Group != r.group || h.Cluster != s.cluster {
		return fmt.Errorf("%w: the prepare header belongs to group %d, cluster %x", errPayload, h.Group, h.Cluster)
	}
	if r.kind == KindDirect {
		r.ref, err = decodeBodyRef(head[vsr.HeaderSize:])
	}
	return err
}

// readEncrypted is readPrepare for an encrypted log. A record with a valid checksum was not torn.
// Any other problem with it therefore refuses the log; as a fault, it might be truncated.
func (s *scanner) readEncrypted(f *file, r *record) (error, error) {
	payload, err := s.win.bytes(f, r.at+frameSize, int64(r.length))
	if err != nil {
		return nil, err
	}
	if r.encrypted {
		if err := checkEncrypted(payload); err != nil {
			return s.passEncryptedHole(f, r, payload, err), nil
		}
		r.key = keyOf(payload)
	}
	if s.plain, err = r.decrypt(s.vault, s.plain[:0], payload); err == nil {
		return nil, s.decodeDecrypted(f, r)
	}
	if s.lenient {
		r.decryptErr = decryptError(f.name, r.at, err)
		return nil, nil
	}
	return nil, decryptError(f.name, r.at, err)
}

// decodeDecrypted decodes and verifies a decrypted payload.
func (s *scanner) decodeDecrypted(f *file, r *record) error {
	err := s.decodeHeader(r, s.plain)
	if err == nil && r.kind == KindPrepare {
		r.body = s.plain[vsr.HeaderSize:]
		err = r.header.CheckBody(r.body)
	}
	if fault, refusal := splitVersion(f, r, err); fault == nil {
		return refusal
	}
	return &Error{Kind: ErrDamaged, File: f.name, Offset: r.at, Reason: "decrypts, but is not a valid " + r.kind.String() + ": " + err.Error(), Next: nextRestore}
}

// splitVersion turns an unknown version from a fault into an error that refuses the log. The frame
// checksum is valid, so a later release wrote the record, and truncating it could lose acknowledged
// data.
func splitVersion(f *file, r *record, err error) (error, error) {
	if !errors.Is(err, ErrVersion) && !errors.Is(err, vsr.ErrHeaderVersion) {
		return err, nil
	}
	return nil, &Error{Kind: ErrVersion, File: f.name, Offset: r.at, Reason: err.Error(), Next: nextUpgrade}
}

// search looks for frames from an offset on, and calls visit for each until it returns false. The
// frames need not be consecutive, and their bodies are not verified: a frame's sync marker is
// protected by the frame's own checksum.
func (s *scanner) search(f *file, from int64, visit func(frame) bool) error {
	for at := from; f.size-at >= frameSize; {
		if _, err := s.win.bytes(f, at, frameSize); err != nil {
			return err
		}
		skip, found := findFrame(s.win.buf[at-s.win.at:], f.sequence) // all that was read with it
		at += skip
		if !found {
			continue
		}
		r, ok, err := s.frameAt(f, at)
		if err != nil {
			return err
		}
		if !ok {
			at += alignment
			continue
		}
		if !visit(r) {
			return nil
		}
		at += r.size()
	}
	return nil
}

// findFrame returns the offset of the first bytes that look like a frame. If there are
// none, it returns how much of b was searched.
func findFrame(b []byte, file uint64) (int64, bool) {
	i := 0
	// Every start searches the zeros after the end of the log, so b is skipped at once if it lacks the first byte of the magic number.
	if len(b) >= frameSize && bytes.IndexByte(b, frameMagic&0xff) < 0 {
		i = (len(b) - frameSize) / alignment * alignment
	}
	for ; i+frameSize <= len(b); i += alignment {
		if looksLikeFrame(b[i:], file) {
			return int64(i), true
		}
	}
	return int64(i), false
}

// frameAt returns the frame at an offset, or false if no valid frame begins there.
func (s *scanner) frameAt(f *file, at int64) (frame, bool, error) {
	b, err := s.win.bytes(f, at, frameSize)
	if err != nil {
		return frame{}, false, err
	}
	r, err := parseFrame(b, f.sequence, at, f.size)
	if err != nil {
		return frame{}, false, nil
	}
	if b, err = s.win.bytes(f, at, frameSize+int64(r.head)); err != nil {
		return frame{}, false, err
	}
	return r, r.verify(b, f.salt) == nil, nil
}
