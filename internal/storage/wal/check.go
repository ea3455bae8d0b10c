package wal

import (
	"errors"
	"fmt"
	"slices"

	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
)

// Checker scrubs an open log: it rereads the durable records from the device, bypassing the page
// cache.
type Checker struct {
	l       *Log
	at, end Position
	chain   uint64 // checksum of the record before at, unless at is the first record of its file
}

// Damage describes a corrupt file of an open log, which the next Open could not read as it was
// written.
type Damage struct {
	File     string
	Sequence uint64
	Err      error
}

// Checker returns a Checker for the log from its first file to its current durable end.
func (l *Log) Checker() *Checker { return &Checker{l: l, end: l.progress.durableEnd()} }

// Done reports whether the Checker has reached its end.
func (c *Checker) Done() bool { return !c.at.Less(c.end) }

// Next checks about 1 MiB. It may run concurrently with any other use of the log. After it has
// found corruption, it continues with the next file.
func (c *Checker) Next() (bytes int64, damage *Damage) {
	if first := c.l.oldest(); c.at.File < first {
		c.at = Position{first, blockSize}
	}
	from := *c
	var err error
	for range 2 { // retry once: a single failed read may be transient
		*c = from
		if bytes, err = c.read(); err == nil {
			return bytes, nil
		}
	}
	if !c.l.Freed(c.at.File) {
		damage = &Damage{c.l.fileName(c.at.File, fileSuffix), c.at.File, err}
	}
	c.at = Position{c.at.File + 1, blockSize}
	return bytes, damage
}

func (c *Checker) read() (bytes int64, _ error) {
	f, s, err := c.l.reopen(c.at.File)
	if err != nil {
		return 0, err
	}
	defer f.f.Close()
	defer s.win.release()
	for !c.Done() && bytes < windowSize {
		s.chain, s.chained = c.chain, c.at.Offset > blockSize
		r, flt, err := s.read(f, c.at.Offset)
		if err != nil {
			return bytes, err
		}
		if flt != nil {
			return bytes, c.endFile(flt)
		}
		c.chain, c.at.Offset, bytes = r.sum, c.at.Offset+r.size(), bytes+r.size()
	}
	return bytes, nil
}

// endFile moves to the next file. It returns an error if the next file's first record shows that
// the current file has more records than were read. If that first record is itself corrupt, both
// files are reported.
func (c *Checker) endFile(flt *fault) error {
	damage := fmt.Errorf("at byte %d: %w", flt.at, flt.err)
	if c.at.File == c.end.File {
		return damage
	}
	if f, s, err := c.l.reopen(c.at.File + 1); err == nil {
		defer f.f.Close()
		if r, flt, err := s.read(f, blockSize); err == nil && flt == nil && r.synced != c.at {
			return damage
		}
	}
	c.at = Position{c.at.File + 1, blockSize}
	return nil
}

func (l *Log) reopen(sequence uint64) (*file, *scanner, error) {
	f, err := openFile(disk.Device(l.d), l.fileName(sequence, fileSuffix))
	if err != nil {
		return nil, nil, err
	}
	if err := l.checkOwner(f, sequence); err != nil {
		return nil, nil, errors.Join(err, f.f.Close())
	}
	s := newScanner([]*file{f}, &l.o, nil)
	s.chained = false
	return f, s, nil
}

// RenewSpares recreates the spare files whose headers are corrupt, and returns their names.
func (l *Log) RenewSpares() (renewed []string, err error) {
	l.spareMu.Lock()
	spares := slices.Clone(l.spares)
	l.spareMu.Unlock()
	for _, s := range spares {
		f, _, err := l.reopen(s.sequence)
		if err == nil {
			f.f.Close()
		}
		if _, refused := errors.AsType[*Error](err); refused || errors.Is(err, disk.ErrNotExist) {
			if err := l.renewSpare(s); err != nil {
				return renewed, err
			}
			renewed = append(renewed, s.name)
		}
	}
	return renewed, nil
}

func (l *Log) renewSpare(old *file) error {
	l.spareMu.Lock()
	defer l.spareMu.Unlock()
	i := slices.Index(l.spares, old)
	if i < 0 {
		return fmt.Errorf("wal: %s is no longer a spare file", old.name)
	}
	s, err := l.makeFile(old.sequence, old.size, disk.CreateReserved)
	if err == nil {
		old.f.Close()
		l.spares[i] = s
	}
	return err
}

// Freed reports whether a file is no longer part of the log.
func (l *Log) Freed(sequence uint64) bool { return sequence < l.oldest() }

// Leave rolls to the next file if the given one is the current file, so that Reclaim can free it.
// Only the writer may call it.
func (l *Log) Leave(sequence uint64) error {
	if err := l.finish(); err != nil || l.cur.sequence != sequence {
		return err
	}
	l.leaving = true
	defer func() { l.leaving = false }()
	return l.writeMark(true)
}

// KeepFloor caches the header of a released op. Reclaim uses it if the op's record has become
// corrupt.
func (l *Log) KeepFloor(h vsr.Header) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if g := l.groups[h.Group]; g != nil {
		g.kept.floor = &h
	}
}

// kept is a group's in-memory copy of the records that Reclaim must rewrite, in case they are
// corrupt on disk.
type kept struct {
	floor *vsr.Header
	state []byte
}
