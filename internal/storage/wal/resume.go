package wal

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
)

// resume makes the recovered records durable and prepares the log for writing. It fails only with
// disk errors, after which the next Open starts over.
func (l *Log) resume(s *scanner, v verdict) error {
	l.spares = l.files[v.index+1:]
	l.files = l.files[: v.index+1 : v.index+1]
	l.cur, l.end, l.chain = l.files[v.index], v.end, s.chain
	l.dataEnd = s.dataEnd
	marker := s.marker
	var err error
	if v.torn || s.marker.Less(s.dataEnd) || l.empty() || s.coveredNeededFrom() < l.files[0].sequence {
		marker, err = l.replaceTail(s, v)
	} else {
		err = l.rewriteMarks(s)
	}
	if err == nil {
		err = l.renameSpares()
	}
	if err != nil {
		return err
	}
	l.progress.start(Position{l.cur.sequence, l.end}, marker)
	return nil
}

// empty reports whether nothing was ever written. resume then replaces the only file, because the
// directory fsync after its creation may have failed, and no later fsync would make its name
// durable.
func (l *Log) empty() bool { return len(l.files) == 1 && l.end == blockSize }

// rewriteMarks rewrites and syncs the trailing marks that no sync marker covers. The records before
// a mark are durable, because a mark is written only after an fsync. But the mark's own fsync may
// have failed, which leaves it only in the page cache.
//
// A power loss during this write can destroy these marks. So resume calls rewriteMarks only if
// earlier marks already record which files are needed.
func (l *Log) rewriteMarks(s *scanner) error {
	from := int64(blockSize)
	for _, p := range []Position{s.dataEnd, s.marker, s.durable} {
		if p.File == l.cur.sequence {
			from = max(from, p.Offset)
		}
	}
	if from >= l.end {
		return nil
	}
	var w window
	defer w.release()
	b, err := w.bytes(l.cur, from, l.end-from)
	if err != nil {
		return err
	}
	if err := l.cur.f.WriteAt(b, from); err != nil {
		return fmt.Errorf("wal: %w", err)
	}
	if err := l.cur.f.Sync(); err != nil {
		return fmt.Errorf("wal: %w", err)
	}
	return nil
}

// replaceTail replaces the last file with a copy of its valid records, followed by a mark. The old
// file may hold acknowledged records, so it stays until the copy is durable and has been read back.
// replaceTail returns the log's highest sync marker.
func (l *Log) replaceTail(s *scanner, v verdict) (marker Position, err error) {
	old := l.cur
	temp := l.fileName(old.sequence, tempSuffix)
	f, err := l.takeTemp(temp, old.size)
	if err != nil {
		return marker, err
	}
	end := v.end
	marker = s.marker
	if err := l.copyPrefix(f, old, end); err != nil {
		return marker, errors.Join(err, f.Close())
	}
	copied := &file{f: f, name: temp, fileHeader: old.fileHeader}
	// Data records always leave space for a mark. If a mark has already taken that space, there is
	// no tail after it to replace.
	marked := end+markReserve <= old.size && !l.empty()
	if v.before.File > 0 { // the first record of a file says where the previous file ended
		err = l.markCopy(copied, v.before)
	}
	if err == nil && marked {
		err = writeTornFrame(copied, l.end)
	}
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		// start is the previous-record checksum that the first record of the copy must have. No
		// test fails without this comparison: the record was verified in the old file, and its own
		// checksum covers that field.
		start := s.starts[v.index]
		if end == blockSize {
			start = s.chain
		}
		err = l.verifyCopy(copied, start, v.index > 0, s.durable)
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return marker, fmt.Errorf("wal: replace the tail of %s: %w", old.name, err)
	}
	installed, err := l.install(temp, old.fileHeader)
	if err != nil {
		return marker, err
	}
	l.cur, l.files[v.index] = installed, installed
	if err := old.f.Close(); err != nil {
		return marker, err
	}
	if marked {
		marker = Position{installed.sequence, l.end}
		if err := l.markCopy(installed, marker); err != nil {
			return marker, err
		}
		if err := installed.f.Sync(); err != nil {
			return marker, fmt.Errorf("wal: %w", err)
		}
	}
	return marker, nil
}

// writeTornFrame writes a frame without a checksum, which recovery takes for a torn write. It stays
// in the copy until the copy's name is durable. If the directory fsync after the rename fails, no
// later fsync makes that name durable, and the next Open cannot know about the failure. But it
// finds this torn tail, and therefore replaces the file again.
func writeTornFrame(to *file, at int64) error {
	var b [frameSize]byte
	f := frame{kind: KindMark, file: to.sequence, at: at}
	f.put(b[:]) // and no checksum
	if err := to.f.WriteAt(b[:], at); err != nil {
		return fmt.Errorf("wal: %w", err)
	}
	return nil
}

// takeTemp returns a file of the given size under a temporary name. It reuses the last spare if
// that has the right size, so that a node can start on a full disk; otherwise it creates a file.
func (l *Log) takeTemp(temp string, size int64) (disk.File, error) {
	n := len(l.spares) - 1
	if n < 0 || l.spares[n].size != size {
		f, err := l.createTemp(temp, size, disk.Disk.Create)
		if err != nil {
			return nil, fmt.Errorf("%w; the tail of %s has to be copied before the log can be used: free %d bytes of disk space", err, l.cur.name, size)
		}
		return f, nil
	}
	spare := l.spares[n]
	l.spares = l.spares[:n]
	l.nextSequence = spare.sequence
	return l.renameToTemp(spare, temp)
}

// renameToTemp durably renames a file to a temporary name. Only then may the file be overwritten:
// otherwise a power loss could restore the old name with the wrong content.
func (l *Log) renameToTemp(f *file, temp string) (disk.File, error) {
	if err := f.f.Close(); err != nil {
		return nil, fmt.Errorf("wal: %w", err)
	}
	if err := l.d.Rename(f.name, temp); err != nil {
		return nil, fmt.Errorf("wal: %w", err)
	}
	if err := l.d.SyncDir(l.dir); err != nil {
		return nil, l.poison(err)
	}
	opened, err := l.d.Open(temp)
	if err != nil {
		return nil, fmt.Errorf("wal: %w", err)
	}
	return opened, nil
}

// renameSpares renames each spare to a temporary name and back. The directory fsync after their
// creation may have failed, and no later fsync would make those names durable. The names are
// removed from last to first and restored from first to last, so that a crash leaves no gap.
func (l *Log) renameSpares() error {
	temp := func(f *file) string { return l.fileName(f.sequence, tempSuffix) }
	for _, f := range slices.Backward(l.spares) {
		raw, err := l.renameToTemp(f, temp(f))
		if err == nil {
			err = raw.Close()
		}
		if err != nil {
			return err
		}
	}
	for i, f := range l.spares {
		installed, err := l.install(temp(f), f.fileHeader)
		if err != nil {
			return err
		}
		l.spares[i] = installed
	}
	return nil
}

// copyPrefix copies the first size bytes of a file. verifyCopy checks the result.
func (l *Log) copyPrefix(to disk.File, from *file, size int64) error {
	var w window
	defer w.release()
	for off := int64(0); off < size; off += windowSize {
		b, err := w.bytes(from, off, min(windowSize, size-off))
		if err != nil {
			return err
		}
		if err := to.WriteAt(b, off); err != nil {
			return fmt.Errorf("wal: %w", err)
		}
	}
	return nil
}

// markCopy appends a mark with the given sync marker to a copy of the last file.
func (l *Log) markCopy(to *file, synced Position) error {
	l.batch.mark[0] = Record{Kind: KindMark, Op: vsr.Op(l.neededFrom)}
	at := l.end
	l.encode(l.batch.mark[:], synced)
	if err := to.f.WriteAt(bytes.Join(l.batch.bufs, nil), at); err != nil {
		return fmt.Errorf("wal: %w", err)
	}
	return nil
}

// verifyCopy reads a copy back before it replaces the original. It must end at the same offset, and
// with the same checksum, as the recovered log. start is the checksum of the record before the
// copy's first. It is checked only if chained is true; chained is false for the first file of a log
// whose earlier files were freed.
func (l *Log) verifyCopy(f *file, start uint64, chained bool, durable Position) error {
	s := newScanner([]*file{f}, &l.o, func(*file, *record) error { return nil })
	defer s.win.release()
	s.chain, s.chained, s.durable = start, s.chained || chained, durable
	_, flt, err := s.walk()
	if err != nil {
		return err
	}
	if flt.at != l.end || s.chain != l.chain {
		return fmt.Errorf("the copy differs from the original: it ends at byte %d with checksum %016x, want %d with %016x: %w", flt.at, s.chain, l.end, l.chain, flt.err)
	}
	return nil
}
