package wal

import (
	"errors"
	"fmt"
	"io"

	"galgo/internal/storage/cipher"
	"galgo/internal/sys/buffer"
	"galgo/internal/vsr"
)

// Read returns a prepare with its body, which the caller owns. It verifies all checksums on every
// call. The error is ErrNotFound, an *Error of kind ErrDamaged, or an error from the disk or
// Options.Bodies.
func (l *Log) Read(g vsr.GroupID, op vsr.Op) (vsr.Prepare, error) {
	return l.readOp(g, op, false)
}

// Header returns the header of an op, from the last released op on. Its errors are those of Read.
func (l *Log) Header(g vsr.GroupID, op vsr.Op) (vsr.Header, error) {
	p, err := l.readOp(g, op, true)
	return p.Header, err
}

// lockOp finds an op and read-locks its file.
func (l *Log) lockOp(id vsr.GroupID, op vsr.Op, headerOnly bool) (*file, entry, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	e, ok := l.find(id, op, headerOnly)
	if !ok {
		return nil, e, fmt.Errorf("%w: group %d op %d", ErrNotFound, id, op)
	}
	f := l.fileOf(e.at)
	f.readers.RLock() // before mu is unlocked, so that f is not recycled in between
	return f, e, nil
}

func (l *Log) readOp(id vsr.GroupID, op vsr.Op, headerOnly bool) (vsr.Prepare, error) {
	f, e, err := l.lockOp(id, op, headerOnly)
	if err != nil {
		return vsr.Prepare{}, err
	}
	defer f.readers.RUnlock()
	p, err := l.readAt(f, e.at, headerOnly)
	if err == nil && (p.Group != id || p.Op != op || p.Identity != e.id) {
		err = fmt.Errorf("%w: found group %d op %d %v, want %v", errPayload, p.Group, p.Op, p.Identity, e.id)
	}
	if err != nil {
		return vsr.Prepare{}, readError(f, e.at, id, op, err)
	}
	return p, nil
}

// find looks up an op in the index. It finds the last released op only with headerOnly, because its
// body may have been freed.
func (l *Log) find(id vsr.GroupID, op vsr.Op, headerOnly bool) (entry, bool) {
	g := l.groups[id]
	switch {
	case g == nil:
		return entry{}, false
	case op > g.base && op <= g.last():
		return g.entries[op-g.base-1], true
	case headerOnly && op == g.base && g.baseAt.file != 0:
		return entry{g.baseID, g.baseAt}, true
	}
	return entry{}, false
}

// fileOf returns the file of an index entry. It counts from the first file, since the
// sequence has no gap.
func (l *Log) fileOf(at location) *file {
	i := at.file - l.files[0].sequence
	if i >= uint64(len(l.files)) {
		panic(fmt.Sprintf("wal: bug: index names file %d, log has %d to %d", at.file, l.files[0].sequence, l.files[len(l.files)-1].sequence))
	}
	return l.files[i]
}

// readAt reads and verifies a prepare. With headerOnly the record may also be a reset or a
// floor, which hold no more than a header.
func (l *Log) readAt(f *file, at location, headerOnly bool) (vsr.Prepare, error) {
	size := at.size
	if headerOnly && l.o.Vault == nil {
		size = min(size, vsr.HeaderSize+bodyRefSize)
	}
	r, b, err := readFrame(f, at, size)
	if err != nil {
		return vsr.Prepare{}, err
	}
	payload, err := l.decryptRead(&r, b[frameSize:])
	if headerOnly && l.o.Repairable && errors.Is(err, errEncryptedSum) {
		if h, ok := peekHeader(l.o.Vault, b[frameSize:]); ok {
			return vsr.Prepare{Header: h}, nil
		}
	}
	if err != nil {
		return vsr.Prepare{}, err
	}
	h, err := vsr.DecodeHeader(payload)
	if err != nil { // only for a better message: the zero header would fail the next check too
		return vsr.Prepare{}, fmt.Errorf("%w: %w", errPayload, err)
	}
	if h.Cluster != l.o.Cluster || r.kind != KindPrepare && r.kind != KindDirect && !headerOnly {
		return vsr.Prepare{}, fmt.Errorf("%w: %v of cluster %x", errPayload, r.kind, h.Cluster)
	}
	p := vsr.Prepare{Header: h}
	switch {
	case headerOnly:
	case r.kind == KindDirect:
		p.Body, err = l.readDirect(&p.Header, payload)
		return p, err
	default:
		p.Body = payload[vsr.HeaderSize:]
		if err := h.CheckBody(p.Body); err != nil {
			return vsr.Prepare{}, fmt.Errorf("%w: %w", errPayload, err)
		}
	}
	return p, nil
}

// decryptRead decrypts a payload in place. An unencrypted payload is returned unchanged.
func (l *Log) decryptRead(r *frame, payload []byte) ([]byte, error) {
	if !r.encrypted {
		return r.decrypt(l.o.Vault, nil, payload)
	}
	if err := checkEncrypted(payload); err != nil {
		return nil, err
	}
	const text = encryptedHead + cipher.HeadSize
	return r.decrypt(l.o.Vault, payload[text:text], payload)
}

// readFrame reads a frame and size bytes of its payload, and verifies the frame.
func readFrame(f *file, at location, size uint32) (frame, []byte, error) {
	b := buffer.Make(frameSize + int(size))
	if n, err := f.f.ReadAt(b, at.offset()); n < len(b) {
		if err == nil || err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return frame{}, nil, &diskError{err}
	}
	r, err := parseFrame(b, f.sequence, at.offset(), f.size)
	if err == nil && (r.length != at.size || r.head > size) {
		err = fmt.Errorf("%w: length %d, want %d", errBounds, r.length, at.size)
	}
	if err == nil {
		err = r.verify(b, f.salt)
	}
	if err == nil { // only for a better message: callers check kind, length and header too
		err = r.checkPayload()
	}
	return r, b, err
}

// diskError is a failure to read the file or a directly written body. It does not mean that the
// record is corrupt.
type diskError struct{ error }

func (e *diskError) Unwrap() error { return e.error }

// readError names file, offset, group and op of a read that failed.
func readError(f *file, at location, id vsr.GroupID, op vsr.Op, err error) error {
	if d, ok := err.(*diskError); ok {
		return fmt.Errorf("wal: read group %d op %d: %s at %d: %w", id, op, f.name, at.offset(), d.error)
	}
	if _, kind := cipherErrorKind(err); kind != nil {
		e := decryptError(f.name, at.offset(), err)
		e.Group, e.Op, e.HasOp = id, op, true
		return e
	}
	return &Error{
		Kind: ErrDamaged, File: f.name, Offset: at.offset(), Group: id, Op: op, HasOp: true,
		Reason: err.Error(), Next: "restore the file from a copy, or rebuild this replica from its peers",
	}
}
