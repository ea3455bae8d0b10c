package wal

import (
	"bytes"
	"errors"
	"io"
	"slices"

	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
)

// With Options.Repairable, each log file that has records is accompanied by <sequence>.heads, a
// second copy of everything that peers cannot supply. It holds the first headerFields bytes of the
// log file, and then the head of each record, padded to alignment. The head is the record without
// the body of a prepare.
//
// A heads file is never synced, and I/O errors on it are ignored, so any part of it may be missing
// or stale. restoreHeads decides which copies can be trusted.
const (
	headsSuffix  = ".heads"
	headerFields = 64

	// encryptedPrefix is the part of an encrypted prepare that is needed to read its header.
	encryptedPrefix = encryptedHead + cipher.HeadSize + vsr.HeaderSize
)

// headBytes is the length of the head of a record, with its frame.
func (f *frame) headBytes() int64 {
	n := f.length
	switch {
	case f.kind != KindPrepare:
	case f.encrypted:
		n = min(n, encryptedPrefix)
	default:
		n = f.head
	}
	return frameSize + int64(n)
}

func appendHead(to, head []byte) []byte {
	return append(append(to, head...), zeros[:-len(head)&(alignment-1)]...)
}

// headsWriter appends to the heads file of the current log file.
type headsWriter struct {
	f       disk.File // nil if the file could not be opened
	end     int64
	pending []byte // heads of the most recently encoded records
}

func (w *headsWriter) flush() {
	if w.f != nil {
		_ = w.f.WriteAt(w.pending, w.end)
	}
	w.end += int64(len(w.pending))
	w.pending = w.pending[:0]
}

func (w *headsWriter) close() {
	if w.f != nil {
		_ = w.f.Close()
	}
	w.f, w.end, w.pending = nil, 0, w.pending[:0]
}

// beginHeads switches to the heads file of f, and starts at its beginning.
func (l *Log) beginHeads(f *file) {
	if !l.o.Repairable {
		return
	}
	l.heads.close()
	name := l.fileName(f.sequence, headsSuffix)
	opened, err := l.d.Open(name)
	if errors.Is(err, disk.ErrNotExist) {
		opened, err = l.d.Create(name, 0)
	}
	if err == nil {
		l.heads.f = opened
	}
	var block [blockSize]byte
	f.put(block[:])
	l.heads.pending = append(l.heads.pending, block[:headerFields]...)
}

// readHeads returns as much of a heads file as can be read.
func (l *Log) readHeads(sequence uint64, limit int64) []byte {
	f, err := l.d.Open(l.fileName(sequence, headsSuffix))
	if err != nil {
		return nil
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil
	}
	b := make([]byte, min(size, limit))
	n, _ := io.ReadFull(io.NewSectionReader(f, 0, size), b)
	return b[:n]
}

// renewHeads brings the heads files up to date after recovery. found lists those that exist.
func (l *Log) renewHeads(found []uint64) error {
	if !l.o.Repairable {
		return nil
	}
	for _, sequence := range found {
		if !slices.ContainsFunc(l.files, func(f *file) bool { return f.sequence == sequence }) {
			l.removeHeads(sequence)
		}
	}
	var w window
	defer w.release()
	for _, f := range l.files {
		old := l.readHeads(f.sequence, f.size)
		l.beginHeads(f)
		if err := l.heads.collect(&w, f); err != nil {
			return err
		}
		l.heads.replace(old)
	}
	return nil
}

// collect adds the heads of all records of a recovered log file to pending.
func (w *headsWriter) collect(from *window, f *file) error {
	for at := int64(blockSize); f.size-at >= frameSize; {
		b, err := from.bytes(f, at, frameSize)
		if err != nil {
			return err
		}
		r, end := parseFrame(b, f.sequence, at, f.size)
		if end != nil {
			break
		}
		if b, err = from.bytes(f, at, r.headBytes()); err != nil {
			return err
		}
		w.pending = appendHead(w.pending, b)
		at += r.size()
	}
	return nil
}

// replace makes pending the content of a heads file that now holds old. It does not rewrite the
// matching prefix, because a power loss could tear that write.
func (w *headsWriter) replace(old []byte) {
	all, same := w.pending, 0
	for same+alignment <= min(len(all), len(old)) && bytes.Equal(all[same:same+alignment], old[same:same+alignment]) {
		same += alignment
	}
	if w.f != nil && same < len(old) {
		_ = w.f.Truncate(int64(same))
	}
	w.pending, w.end = all[same:], int64(same)
	if same < len(all) {
		w.flush()
	}
	w.pending = nil // it may be as large as a file
}

func (l *Log) removeHeads(sequence uint64) {
	if l.o.Repairable {
		_ = l.d.Remove(l.fileName(sequence, headsSuffix)) // on failure, the next Open removes it
	}
}
