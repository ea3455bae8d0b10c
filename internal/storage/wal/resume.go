package wal

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
)

// resume makes what was recovered durable, and the log ready to be written. An error from
// here on is one of the disk, never a refusal, and the next Open starts over.
func (l *Log) resume(s *scanner, v verdict) error {
	l.spares = l.files[v.index+1:]
	l.files = l.files[: v.index+1 : v.index+1]
	l.cur, l.end, l.chain = l.files[v.index], v.end, s.chain
	l.dataEnd = s.dataEnd
	witness := s.witness
	var err error
	if v.torn || s.witness.Less(s.dataEnd) || l.empty() || s.witnessedNeededFrom() < l.files[0].sequence {
		witness, err = l.replaceTail(s, v)
	} else {
		err = l.rewriteMarks(s)
	}
	if err == nil {
		err = l.renameSpares()
	}
	if err != nil {
		return err
	}
	l.progress.start(Position{l.cur.sequence, l.end}, witness)
	return nil
}

// empty reports whether nothing was ever written. If so, resume replaces the only file: the
// sync behind its rename may have failed, and then no later sync makes its name durable.
func (l *Log) empty() bool { return len(l.files) == 1 && l.end == blockSize }

// rewriteMarks writes the marks at the end of the log again, where nothing witnesses them,
// and syncs them. The records before a mark are durable, since a mark is written only
// behind a sync. The mark itself may be only in the cache: its own sync may have failed.
//
// A power loss during this write can destroy these marks. So resume calls rewriteMarks only
// if earlier marks already say which files are needed.
func (l *Log) rewriteMarks(s *scanner) error {
	from := int64(blockSize)
	for _, p := range []Position{s.dataEnd, s.witness, s.durable} {
		if p.File == l.cur.sequence {
			from = max(from, p.Offset)
		}
	}
	if from >= l.end {
		return nil
	}
	b, err := (&window{}).bytes(l.cur, from, l.end-from)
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

// replaceTail replaces the last file by a copy of its valid records, followed by a mark
// and nothing else. The old file stays until the copy is durable and was read back: it may
// hold bytes that were acknowledged. replaceTail returns up to where the log is witnessed.
func (l *Log) replaceTail(s *scanner, v verdict) (witness Position, err error) {
	old := l.cur
	temp := l.fileName(old.sequence, tempSuffix)
	f, err := l.takeTemp(temp, old.size)
	if err != nil {
		return witness, err
	}
	end := v.end
	witness = s.witness
	if err := l.copyPrefix(f, old, end); err != nil {
		return witness, errors.Join(err, f.Close())
	}
	copied := &file{f: f, name: temp, fileHeader: old.fileHeader}
	// There is always room: data leaves it for a mark, and behind a mark that took it there
	// is no tail to replace.
	marked := end+markRoom <= old.size && !l.empty()
	if v.before.File > 0 { // the first record of a file says where the one before ended
		err = l.markCopy(copied, v.before)
	}
	if err == nil && marked {
		err = writeTrace(copied, l.end)
	}
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		// start is the checksum that the first record of the copy names as its
		// predecessor. No test fails without this comparison: the record was verified in
		// its old place, and its own checksum covers that field.
		start := s.starts[v.index]
		if end == blockSize {
			start = s.chain
		}
		err = l.verifyCopy(copied, start, v.index > 0, s.durable)
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return witness, fmt.Errorf("wal: replace the tail of %s: %w", old.name, err)
	}
	placed, err := l.place(temp, old.fileHeader)
	if err != nil {
		return witness, err
	}
	l.cur, l.files[v.index] = placed, placed
	if err := old.f.Close(); err != nil {
		return witness, err
	}
	if marked {
		witness = Position{placed.sequence, l.end}
		if err := l.markCopy(placed, witness); err != nil {
			return witness, err
		}
		if err := placed.f.Sync(); err != nil {
			return witness, fmt.Errorf("wal: %w", err)
		}
	}
	return witness, nil
}

// writeTrace writes a frame without a checksum at an offset, as a torn write might leave
// it. The copy has it until its name is durable. If the sync of the directory fails after
// the rename, no later sync makes that name durable, and the next start cannot know about
// the failure. But it finds a torn tail, and so replaces the file once more.
func writeTrace(to *file, at int64) error {
	var b [frameSize]byte
	f := frame{kind: KindMark, file: to.sequence, at: at}
	f.put(b[:]) // and no checksum
	if err := to.f.WriteAt(b[:], at); err != nil {
		return fmt.Errorf("wal: %w", err)
	}
	return nil
}

// takeTemp returns a file of a size under a temporary name. It takes the last spare if that
// has the size, so that a node can start on a full disk; otherwise it creates a file.
func (l *Log) takeTemp(temp string, size int64) (disk.File, error) {
	n := len(l.spares) - 1
	if n < 0 || l.spares[n].size != size {
		f, err := l.createTemp(temp, size, disk.Disk.Create)
		if err != nil {
			return nil, fmt.Errorf("%w; the tail of %s has to be copied before the log can be used: make room for %d bytes", err, l.cur.name, size)
		}
		return f, nil
	}
	spare := l.spares[n]
	l.spares = l.spares[:n]
	l.nextSequence = spare.sequence
	return l.renameToTemp(spare, temp)
}

// renameToTemp gives a file a temporary name, and returns when its old name is durably
// gone. Only then may the file be written: otherwise a power loss could bring the old
// name back, with the wrong content.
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

// renameSpares gives the spares a temporary name, and then their own name again. The sync
// of the directory may have failed after they were made, and then no later sync makes
// their names durable. Names are taken from the last spare to the first, and given back
// in order, so that a crash leaves no gap.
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
		placed, err := l.place(temp(f), f.fileHeader)
		if err != nil {
			return err
		}
		l.spares[i] = placed
	}
	return nil
}

// copyPrefix copies the first size bytes of a file. verifyCopy finds what it missed.
func (l *Log) copyPrefix(to disk.File, from *file, size int64) error {
	var w window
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

// markCopy writes a mark at the end of the log, into a copy of the last file. The mark says
// that the log was synced up to the given position.
func (l *Log) markCopy(to *file, synced Position) error {
	l.batch.mark[0] = Record{Kind: KindMark, Op: vsr.Op(l.neededFrom)}
	at := l.end
	l.encode(l.batch.mark[:], synced)
	if err := to.f.WriteAt(bytes.Join(l.batch.bufs, nil), at); err != nil {
		return fmt.Errorf("wal: %w", err)
	}
	return nil
}

// verifyCopy reads a copy back before it replaces the original. It must end at the same
// offset, with the same last checksum, as the log that was recovered. start is the
// checksum of the record before the first one. It is compared only if chained, which is
// false for the first file of a log whose beginning was freed.
func (l *Log) verifyCopy(f *file, start uint64, chained bool, durable Position) error {
	s := newScanner([]*file{f}, &l.o, func(*file, *record) error { return nil })
	s.chain, s.chained, s.durable = start, s.chained || chained, durable
	_, flt, err := s.walk()
	if err != nil {
		return err
	}
	if flt.at != l.end || s.chain != l.chain {
		return fmt.Errorf("the copy ends at %d with chain %016x, want %d with %016x: %w", flt.at, s.chain, l.end, l.chain, flt.err)
	}
	return nil
}
