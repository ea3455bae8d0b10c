package segment

import (
	"bytes"
	"errors"
	"io"
	"slices"

	"github.com/zeebo/xxh3"

	"galgo/internal/batch"
	"galgo/internal/storage/disk"
)

// CopyBytes is how much one replica asks another for at a time. The batch that passes it is the last.
const CopyBytes = 1 << 20

// Position is a position in a segment. It means the same on every replica.
type Position struct {
	Generation, Base uint64 // of the segment
	Pos              uint64 // bytes
	Offset           uint64 // of the batch that begins there; not set in a mere suspicion
}

// SameSegment reports whether both are in one file.
func (s Position) SameSegment(o Position) bool {
	return s.Generation == o.Generation && s.Base == o.Base
}

func (s *segment) position(pos, offset uint64) Position {
	return Position{s.generation, s.base, pos, offset}
}

// Scanner reads the committed batches of one segment, as of the moment when it was made. Its methods
// change no file, and may run on any goroutine. They fail with ErrStale if the segment is gone.
type Scanner struct {
	span
	cfg       *Config
	unwritten []tailBatch // behind the end of the span
}

// Scan returns the examination of the segment of a spot; nil if there is no such segment.
func (st *Store) Scan(at Position) *Scanner {
	s := st.segmentFrom(at)
	if s == nil || s.base != at.Base {
		return nil
	}
	x := &Scanner{span: s.span(s.size), cfg: &st.cfg}
	for _, b := range st.tail.unwritten() {
		if b.seg == s {
			x.end, x.unwritten = min(x.end, b.pos), append(x.unwritten, b)
		}
	}
	return x
}

// Seek returns at if its segment is retained, or else the beginning of the next one; false if there is none.
func (st *Store) Seek(at Position) (Position, bool) {
	s := st.segmentFrom(at)
	if s != nil && (s.base != at.Base || at.Pos == 0) {
		at = s.position(0, s.base)
	}
	return at, s != nil
}

func (st *Store) segmentFrom(at Position) *segment {
	i := st.segments.find(target{value: at.Base})
	if i < len(st.segments) && st.segments[i].base < at.Base {
		i++
	}
	if st.closed || at.Generation != st.generation || i == len(st.segments) {
		return nil
	}
	return st.segments[i]
}

// On returns the examination of the files on another disk: see RepairJob.RunOn.
func (x *Scanner) On(d disk.Disk) *Scanner {
	cfg := *x.cfg
	cfg.Disk = d
	return &Scanner{x.span, &cfg, x.unwritten}
}

// File is the name of the segment's log.
func (x *Scanner) File() string { return x.seg.logName }

// End is the position up to which the file must have batches.
func (x *Scanner) End() uint64 { return x.end }

// RangeSum is the hash of the decrypted batches from some spot up to End.
type RangeSum struct {
	End uint64
	Sum [16]byte
}

// ScanResult is a run of sound batches.
type ScanResult struct {
	Sums    []RangeSum // up to the end of each
	Corrupt *Position  // the damage that has ended it, if any
	Next    Position   // behind the batches, and behind that damage
}

// Check reads from the device the batches that begin at from or behind it, and before until.
func (x *Scanner) Check(from Position, until uint64) (s ScanResult, err error) {
	err = x.with(fromDevice, from, func(r *salvageReader) error {
		h := xxh3.New()
		s.Corrupt = x.each(r, until, func(b []byte) {
			h.Write(b)
			s.Sums = append(s.Sums, RangeSum{r.pos, h.Sum128().Bytes()})
		})
		if s.Corrupt != nil {
			r.skipCorrupt()
		}
		s.Next = r.position()
		return nil
	})
	return s, err
}

// Copy is a run of decrypted batches that a replica has.
type Copy struct {
	Replica uint8
	From    Position
	Batches []byte
}

// Copy reads sound batches for another replica, up to the first damage. If that is at from, they begin behind it.
func (x *Scanner) Copy(from Position) (c Copy, corrupt *Position, err error) {
	err = x.with(byName, from, func(r *salvageReader) error {
		take := func() *Position {
			c.From = r.position()
			return x.each(r, r.pos+CopyBytes, func(b []byte) {
				if len(c.Batches) == 0 || len(c.Batches)+len(b) <= ReplyMax { // only the last can be so large
					c.Batches = append(c.Batches, b...)
				}
			})
		}
		if corrupt = take(); corrupt != nil && len(c.Batches) == 0 {
			r.skipCorrupt()
			take()
		}
		return nil
	})
	return c, corrupt, err
}

// each visits the batches that begin before until, in the file and then in memory, and returns where damage stops it.
func (x *Scanner) each(r *salvageReader, until uint64, visit func([]byte)) *Position {
	for r.pos < min(until, x.end) {
		b, err := r.batch()
		if err != nil {
			return new(r.position())
		}
		visit(b)
	}
	for _, b := range x.unwritten {
		if b.pos == r.pos && b.pos < until && batch.Batch(b.body).Validate() == nil {
			r.pos, r.next = b.pos+uint64(len(b.body)), b.base+uint64(b.count)
			visit(b.body)
		}
	}
	return nil
}

// BatchStart returns where to begin with a suspicion about a position: at the batch or the damage that has the byte
// before it. That batch may be the wrong one, and have led the reader astray by its length.
func (x *Scanner) BatchStart(pos uint64) (at Position, err error) {
	err = x.with(byName, Position{}, func(r *salvageReader) error {
		r.seek(target{byPosition: true, value: max(pos, 1) - 1})
		for at = r.position(); r.pos < min(pos, x.end); {
			at = r.position()
			if _, err := r.batch(); err != nil {
				r.skipBatch()
			}
		}
		return nil
	})
	return at, err
}

// CheckIndex reads the synced part of the index from the device. If that is damaged it returns a new one, for which
// it reads the whole log. It fails if the log is damaged too.
func (x *Scanner) CheckIndex() (patches []Patch, err error) {
	if x.onDisk == 0 {
		return nil, nil
	}
	for range 2 { // one failed read is no damage
		if entries, header := x.storedEntries(fromDevice); header && len(entries) == int(x.onDisk) {
			return nil, nil
		}
	}
	err = x.with(fromDevice, Position{}, func(r *salvageReader) error {
		entries, err := buildIndex(&x.span, r.file, x.cfg)
		if err != nil {
			return err
		}
		id := x.seg.indexIdentity(x.cfg.IndexInterval)
		b := appendEntries(id.appendHeader(nil), id.seed(), 0, entries[:min(len(entries), int(x.onDisk))])
		patches = []Patch{{seg: x.seg, index: true, bytes: b}}
		return nil
	})
	return patches, err
}

// storedEntries returns the entries of the index file that verify, and whether its header does.
func (x *Scanner) storedEntries(mode readMode) (entries []indexEntry, header bool) {
	f, err := x.cfg.source(mode).open(x.seg.indexName)
	if err != nil {
		return nil, false
	}
	defer f.Close()
	b := make([]byte, indexPos(x.onDisk))
	_, _ = f.ReadAt(b, 0) // what is not read stays zero, and does not verify
	id := x.seg.indexIdentity(x.cfg.IndexInterval)
	seed := id.seed()
	for i := range x.onDisk {
		if e, err := decodeIndexEntry(b[indexPos(i):indexPos(i+1)], seed, i); err == nil {
			entries = append(entries, e)
		}
	}
	return entries, bytes.HasPrefix(b, id.appendHeader(nil))
}

// boundaries returns the borders of batches that are known without the log.
func (x *Scanner) boundaries() []indexEntry {
	stored, _ := x.storedEntries(byName)
	return slices.DeleteFunc(append(stored, x.memIndex...), func(e indexEntry) bool { return e.pos >= x.end })
}

// with gives read a rover at a spot. It opens the file by its name, as one that is kept open may have lost that.
// A missing file reads as an empty one.
func (x *Scanner) with(mode readMode, at Position, read func(*salvageReader) error) error {
	var file io.ReaderAt = bytes.NewReader(nil)
	f, err := x.cfg.source(mode).open(x.seg.logName)
	if err == nil {
		defer f.Close()
		file = f
	}
	if err == nil || errors.Is(err, disk.ErrNotExist) {
		err = read(x.salvageReader(patched{file, x.patches}, at))
	}
	if x.seg.gone.Load() { // its file may be that of another segment by now
		return ErrStale
	}
	return err
}
