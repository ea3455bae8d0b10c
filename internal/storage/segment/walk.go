package segment

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"galgo/internal/message/batch"
	"galgo/internal/storage/cipher"
	"galgo/internal/sys/buffer"
)

// Bounds, in bytes, of one read of a .log file.
const (
	windowMin = 64 << 10
	windowMax = 4 << 20
)

// windowPiece is how much of its window a poll reads at once, unless a record is larger. The record is then verified while it
// is in the CPU cache, and a large one that does not fit into the reply is not read.
const windowPiece = 128 << 10

// walker iterates over the records of a .log file and verifies each one: its checksums, that its
// offset and timestamp continue the previous record, and that it ends within the readable range. It
// verifies encrypted records without decrypting them; see decrypt.
type walker struct {
	seg       *segment
	file      io.ReaderAt
	partition uint64
	encryptor *encryptor // nil if the records are not encrypted

	pos, end uint64 // bytes of the .log file that are still to be read
	next     uint64 // offset with which the record at pos must start
	time     uint64 // µs, of the record before pos; 0 if unknown

	window   []byte // bytes of the .log file, starting at position at
	at       uint64
	unread   uint64             // bytes by which the window can grow
	readSize int                // size of a window
	inPieces bool               // see windowPiece
	buffer   func(n int) []byte // allocates a window, or returns nil for ErrNoMemory; records share its memory

	firstReadSize int // replaces readSize for the first window, unless it is 0
}

// record returns the next record, or nil at the end. The error is a *CorruptionError, ErrStale if
// the segment is gone or cold, ErrNoMemory, or an I/O error.
func (w *walker) record() ([]byte, recordHead, error) {
	if w.pos == w.end {
		return nil, recordHead{}, nil
	}
	if w.end-w.pos < batch.HeaderSize {
		return nil, recordHead{}, w.corruption(fmt.Sprintf("the last %d bytes are too few for a batch header", w.end-w.pos))
	}
	b, err := w.bytes(batch.HeaderSize)
	if err != nil {
		return nil, recordHead{}, err
	}
	head, _ := peekRecord(b)
	if err := w.checkHead(&head); err != nil {
		return nil, recordHead{}, err
	}
	b, err = w.bytes(head.length)
	if err != nil {
		return nil, recordHead{}, err
	}
	if err := w.check(b); err != nil {
		return nil, recordHead{}, w.corruption(err.Error())
	}
	w.pos += head.length
	w.next, w.time = head.end(), head.time
	return b, head, nil
}

// nextLength returns the unverified length of the next record, or 0 if its header has not been read.
func (w *walker) nextLength() uint64 {
	if w.pos < w.at || w.pos+batch.HeaderSize > w.at+uint64(len(w.window)) {
		return 0
	}
	head, _ := peekRecord(w.window[w.pos-w.at:])
	return head.length
}

// peekLength is nextLength, but reads the header if necessary, and without a window. It returns 0 after an error.
func (w *walker) peekLength() uint64 {
	length := w.nextLength()
	if length > 0 || w.end-w.pos < batch.HeaderSize {
		return length
	}
	header := make([]byte, batch.HeaderSize)
	n, _ := w.file.ReadAt(header, int64(w.pos))
	if n < len(header) {
		return 0
	}
	head, _ := peekRecord(header)
	return head.length
}

// check verifies the checksums of a record. It does not decrypt it.
func (w *walker) check(b []byte) error {
	if w.encryptor != nil {
		return checkEncrypted(b)
	}
	return batch.Batch(b).ValidateStored()
}

// decrypt decrypts, in place, the record that was read last, and returns the batch. The
// record cannot be read again from the window.
func (w *walker) decrypt(b []byte) ([]byte, error) {
	if w.encryptor == nil {
		return b, nil
	}
	from := w.pos - uint64(len(b)) - w.at
	end := from + uint64(len(b))
	space := w.window[end : end+cipher.TagSize : end+cipher.TagSize] // may hold the start of the next record, so it is restored below
	saved := [cipher.TagSize]byte(space)
	err := w.encryptor.decrypt(w.window[from : end : end+cipher.TagSize])
	copy(space, saved[:])
	if err != nil {
		e := w.corruptionAt(w.pos-uint64(len(b)), err.Error())
		if e, ok := e.(*CorruptionError); ok {
			e.Kind = errorKind(err)
		}
		return nil, e
	}
	return b, nil
}

// checkHead checks the header of a record before its checksums are verified: the length, because
// that many bytes are read next, and the offset, partition and timestamp.
func (w *walker) checkHead(r *recordHead) error {
	switch {
	case r.length < batch.HeaderSize || r.length > RecordMax || r.length > w.end-w.pos:
		return w.corruption(fmt.Sprintf("batch header gives a length of %d bytes, with %d bytes left", r.length, w.end-w.pos))
	case r.base != w.next:
		return w.corruption(fmt.Sprintf("batch at offset %d, want %d", r.base, w.next))
	case r.partition != w.partition:
		return w.corruption(fmt.Sprintf("batch of partition %d, want %d", r.partition, w.partition))
	case r.time <= w.time:
		return w.corruption(fmt.Sprintf("batch timestamp %d µs is not after the previous one, %d", r.time, w.time))
	}
	return nil
}

// bytes returns the next n bytes. It reads a new window if they are not in this one.
func (w *walker) bytes(n uint64) ([]byte, error) {
	if w.pos < w.at || w.pos+n > w.at+uint64(len(w.window))+w.unread {
		w.unread, w.firstReadSize = min(max(n, uint64(cmp.Or(w.firstReadSize, w.readSize))), w.end-w.pos), 0
		w.window, w.at = nil, w.pos // The last one may have the turn.
		w.window = w.newWindow(int(w.unread))
		if w.window == nil {
			w.unread = 0
			return nil, fmt.Errorf("%w of %d bytes", ErrNoMemory, n)
		}
	}
	from, have := w.pos-w.at, uint64(len(w.window))
	if from+n > have {
		more := w.unread
		if w.inPieces { // The next header is for nextLength.
			more = min(more, max(from+n+batch.HeaderSize-have, windowPiece))
		}
		w.window, w.unread = w.window[:have+more], w.unread-more
		if got, err := w.file.ReadAt(w.window[have:], int64(w.at+have)); err != nil && uint64(got) < more {
			return nil, w.fault(err)
		}
	}
	return w.window[from : from+n : from+n], nil
}

// newWindow returns room for n bytes, or nil. For an encrypted .log file it adds cipher.TagSize bytes
// of capacity, which the cipher needs after the last record.
func (w *walker) newWindow(n int) []byte {
	if w.encryptor == nil {
		return w.buffer(n)[:0]
	}
	return w.buffer(n + cipher.TagSize)[:0]
}

func (w *walker) fault(err error) error {
	if w.seg.filesAreStale() {
		return ErrStale
	}
	if errors.Is(err, io.EOF) {
		return &CorruptionError{Kind: ErrMissing, Group: w.seg.group, File: w.seg.logName, Pos: w.pos,
			Reason: fmt.Sprintf("the file ends before byte %d, up to which it was written", w.end)}
	}
	return fmt.Errorf("segment: group %d: read %s at byte %d: %w", w.seg.group, w.seg.logName, w.pos, err)
}

func (w *walker) corruption(reason string) error { return w.corruptionAt(w.pos, reason) }

func (w *walker) corruptionAt(pos uint64, reason string) error {
	if w.seg.filesAreStale() {
		return ErrStale
	}
	return &CorruptionError{Kind: ErrCorrupt, Group: w.seg.group, File: w.seg.logName, Pos: pos, Reason: reason}
}

// turnWait is how long a job waits for the turn of a large batch. Other jobs wait behind it, and the batch that has the turn
// may need one of those.
const turnWait = 2 * time.Second

// reusedWindow gives a walker the same memory each time. It is for callers that need a record only until they read the next one.
type reusedWindow struct {
	use     buffer.Use
	wait    time.Duration
	bytes   []byte
	refused bool // a window was not admitted, and so is no later large one
}

// reusedBuffer returns a function for walker.buffer that takes the turns of a transfer.
func reusedBuffer() func(n int) []byte {
	return (&reusedWindow{use: buffer.Follow, wait: turnWait}).take
}

func (w *reusedWindow) take(n int) []byte {
	if cap(w.bytes) >= n && !buffer.IsOversize(cap(w.bytes)) { // Each oversize batch takes a turn of its own.
		return w.bytes[:n]
	}
	w.bytes = nil // It may have the turn.
	switch {
	case !needsTurn(n):
		w.bytes = buffer.Make(n)
	case !w.refused:
		w.bytes = buffer.Admit(w.use, n, w.wait).Make()
		w.refused = w.bytes == nil
	}
	return w.bytes
}

// needsTurn reports whether a window has its size from a large batch.
func needsTurn(n int) bool { return n > windowMax+cipher.TagSize }
