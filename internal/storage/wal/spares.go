package wal

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"galgo/internal/storage/disk"
)

// RemoveSpares removes the files without a record at the end of a log that is not open, and returns their size. It goes
// from the last to the first, and syncs after each, so that a crash leaves no gap. It also removes what a failed Open has copied.
// After ErrPoisoned a removal may not be durable.
func RemoveSpares(d disk.Disk, dir string) (freed int64, _ error) {
	names, err := listDir(d, dir)
	if err != nil {
		return 0, err
	}
	names.markLeftoverSpares(d, dir)
	l := &Log{d: d, dir: dir}
	for _, name := range names.temps {
		if err := l.remove(name); err != nil {
			return 0, fmt.Errorf("remove a temporary file: %w", err)
		}
	}
	for i, sequence := range slices.Backward(names.sequences) {
		if i == 0 || names.sequences[i-1] != sequence-1 { // Open needs the evidence of a loss.
			break
		}
		size, err := l.spareSize(&names, sequence)
		if err != nil || size == 0 {
			return freed, err
		}
		if err := l.remove(l.fileName(sequence, fileSuffix)); err != nil {
			return freed, fmt.Errorf("remove a spare file: %w", err)
		}
		freed += size
	}
	return freed, nil
}

// NewestFile returns the name of the last file of a log, or "" if it has none.
func NewestFile(d disk.Disk, dir string) (string, error) {
	names, err := listDir(d, dir)
	if err != nil || len(names.sequences) == 0 {
		return "", err
	}
	l := &Log{dir: dir}
	return l.fileName(slices.Max(names.sequences), fileSuffix), nil
}

// spareSize returns the size of a file, or 0 if it has records, or if a heads file shows that it has had some.
func (l *Log) spareSize(names *dirNames, sequence uint64) (int64, error) {
	if slices.Contains(names.heads, sequence) {
		return 0, nil
	}
	f, err := openFile(l.d, l.fileName(sequence, fileSuffix))
	if err != nil {
		return 0, err
	}
	s := newScanner([]*file{f}, &l.o, nil)
	found, err := s.summarize(f, blockSize)
	s.win.release()
	if err := errors.Join(err, f.f.Close()); err != nil || found.frames > 0 || f.sequence != sequence {
		return 0, err
	}
	return f.size, nil
}

// markLeftoverSpares counts the spares after a gap as temporary files, if a spare also precedes the gap. Files are used in
// order, so the missing ones never had a record. A power loss brings a removed spare back if the sync of that removal has failed.
func (names *dirNames) markLeftoverSpares(d disk.Disk, dir string) {
	l := &Log{d: d, dir: dir}
	for len(names.sequences) > 0 {
		before, after := splitAtGap(names.sequences)
		if len(before) < 2 { // The first file is no spare, and may have been left while it was empty.
			return
		}
		spares := names.sequences[len(before)-1:]
		if names.showRecords(l, spares[0], spares) {
			return
		}
		names.sequences, names.temps = before, append(names.temps, l.fileNames(after)...)
	}
}

// showRecords reports whether one of some files may have records, or a heads file shows that any from a sequence on has had some.
func (names *dirNames) showRecords(l *Log, from uint64, files []uint64) bool {
	mayHaveRecords := func(sequence uint64) bool {
		size, _ := l.spareSize(names, sequence) // A file that cannot be read may have some.
		return size == 0
	}
	return len(names.heads) > 0 && slices.Max(names.heads) >= from || slices.ContainsFunc(files, mayHaveRecords)
}

// gap returns the error for the missing files between one and some later ones.
//
// If only spares follow, the missing files may have been spares too. But they may as well have held the newest acknowledged
// records, of which those spares are the only evidence. So the operator decides, and is told how.
func (names *dirNames) gap(d disk.Disk, dir string, before uint64, after []uint64) *Error {
	l := &Log{d: d, dir: dir}
	err := l.missing(before+1, after[0]-1, fmt.Sprintf("file %d is there", after[0]))
	if !names.showRecords(l, before+1, after) {
		err.Next = fmt.Sprintf(nextSpares, strings.Join(l.fileNames(after), ", "))
	}
	return err
}
