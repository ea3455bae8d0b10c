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

// With Options.Mend each file that has records has a file <sequence>.heads beside it. That holds the first
// headerFields bytes of the file, and then the head of each record: its bytes without the body of a prepare,
// padded to alignment.
//
// Such a file is never synced, and errors on it are ignored. So any part of it may be missing or out of date:
// restore.go says which heads count.
const (
	headsSuffix  = ".heads"
	headerFields = 64

	// sealedPrefix is how much of a sealed prepare it takes to read its header.
	sealedPrefix = sealedHead + cipher.HeadSize + vsr.HeaderSize
)

// headBytes is the length of the head of a record, with its frame.
func (f *frame) headBytes() int64 {
	n := f.length
	switch {
	case f.kind != KindPrepare:
	case f.sealed:
		n = min(n, sealedPrefix)
	default:
		n = f.head
	}
	return frameSize + int64(n)
}

func appendHead(to, head []byte) []byte {
	return append(append(to, head...), zeros[:-len(head)&(alignment-1)]...)
}

// headsWriter appends to the heads of the current file.
type headsWriter struct {
	f       disk.File // nil if the file could not be opened
	end     int64
	pending []byte // of the records that were encoded last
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

// beginHeads directs the heads of further records to the beginning of those of f.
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

// readHeads returns as much of the heads of a file as can be read.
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

// renewHeads brings the heads up to date after a recovery. found are the files that had some.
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

// collect adds the heads of all records of a file that was recovered.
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

// replace makes what is pending the content of a file that has old. It leaves alone what is right, as
// a power loss may tear what is written.
func (w *headsWriter) replace(old []byte) {
	all, same := w.pending, 0
	for same+alignment <= min(len(all), len(old)) && bytes.Equal(all[same:same+alignment], old[same:same+alignment]) {
		same += alignment
	}
	if w.f != nil && same < len(old) {
		_ = w.f.Truncate(int64(same))
	}
	if w.pending, w.end = all[same:], int64(same); same < len(all) {
		w.flush()
	}
	w.pending = nil // it may be as large as a file
}

func (l *Log) removeHeads(sequence uint64) {
	if l.o.Repairable {
		_ = l.d.Remove(l.fileName(sequence, headsSuffix)) // or the next Open does
	}
}
