package segment

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"slices"
	"sync/atomic"

	"github.com/zeebo/xxh3"

	"galgo/internal/storage/disk"
	"galgo/internal/sys/buffer"
)

// CopyBytes is the number of bytes that one replica requests from another at a time. The batch that
// crosses this limit is the last of a Copy.
const CopyBytes = 1 << 20

// Position is a position in a segment. It refers to the same batch on every replica.
type Position struct {
	Generation, Base uint64 // of the segment
	Pos              uint64 // bytes
	Offset           uint64 // of the batch that starts at Pos; 0 if only the byte position is known
	Edition          uint64 // of the segment
}

// IsZero is a comparison with the zero value that needs no call of the runtime, for each turn of a group.
func (s Position) IsZero() bool { return s.Generation|s.Base|s.Pos|s.Offset|s.Edition == 0 }

// SameSegment reports whether both positions are in the same segment.
func (s Position) SameSegment(o Position) bool {
	return s.Generation == o.Generation && s.Base == o.Base && s.Edition == o.Edition
}

// Before reports whether s is in an older segment than o, or earlier in the same one.
func (s Position) Before(o Position) bool {
	return cmp.Or(cmp.Compare(s.Generation, o.Generation), cmp.Compare(s.Base, o.Base), cmp.Compare(s.Pos, o.Pos)) < 0
}

func (s *segment) position(pos, offset uint64) Position {
	return Position{s.generation, s.base, pos, offset, s.edition}
}

// Scanner reads the batches that were committed in one segment when the scanner was made, for the
// scrub and for repair. Its methods change no file, and may run on any goroutine. They fail with
// ErrStale if the segment has been dropped, or is no longer Local, and with ErrNoMemory.
type Scanner struct {
	span
	cfg         *Config
	tailSuspect *atomic.Bool // points to Store.suspect
}

// Scan returns a scanner for the segment or the replacement at a position, or nil if there is none that is Local.
func (st *Store) Scan(at Position) *Scanner {
	for _, s := range [...]*segment{st.segmentFrom(at), st.rewriter.seg} {
		if s != nil && !st.closed && s.position(0, 0).SameSegment(at) {
			return &Scanner{s.span(s.size, st.tail.unwritten(), st.rewriter.tail.unwritten()), &st.cfg, &st.suspect}
		}
	}
	return nil
}

// Seek returns the position at if its segment is retained and Local, and otherwise the start of the next
// such segment. It returns false if there is no next segment.
//
// A position within a segment that has been replaced leads past the replacement. A slow scrub would
// otherwise never get beyond a segment that is compacted again and again.
func (st *Store) Seek(at Position) (Position, bool) {
	s := st.segmentFrom(at)
	if s != nil && s.base == at.Base && s.edition != at.Edition && at.Pos > 0 {
		s = st.segmentFrom(Position{Generation: at.Generation, Base: at.Base + 1})
	}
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
	for i < len(st.segments) && st.segments[i].residence != Local {
		i++
	}
	if st.closed || at.Generation != st.generation || i == len(st.segments) {
		return nil
	}
	return st.segments[i]
}

// On returns a scanner that reads the same files from another disk; see RepairJob.RunOn.
func (x *Scanner) On(d disk.Disk) *Scanner {
	cfg := *x.cfg
	cfg.Disk = d
	return &Scanner{x.span, &cfg, x.tailSuspect}
}

// File returns the name of the segment's .log file.
func (x *Scanner) File() string { return x.seg.logName }

// End returns the position up to which the file must hold valid batches.
func (x *Scanner) End() uint64 { return x.end }

// RangeSum is the hash of the decrypted batches from the start of a scan up to position End.
type RangeSum struct {
	End uint64
	Sum [16]byte
}

// ScanResult describes a run of valid batches.
type ScanResult struct {
	Sums    []RangeSum // one for each batch
	Corrupt *Position  // the corrupt batch that ended the run, if any
	Next    Position   // after the run, and after that corrupt range
}

// Check verifies the batches that start at or after from, and before position until. It bypasses
// the page cache.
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

// Copy is a run of decrypted batches from one replica.
type Copy struct {
	Replica uint8
	From    Position
	Batches []byte
}

// Copy reads valid batches for another replica, up to the first corrupt batch, whose position it
// also returns. If the batch at from is corrupt, the copy starts after the corrupt range.
func (x *Scanner) Copy(from Position) (c Copy, corrupt *Position, err error) {
	err = x.with(byName, from, func(r *salvageReader) error {
		take := func() *Position {
			c.From = r.position()
			return x.each(r, r.pos+CopyBytes, func(b []byte) {
				if len(c.Batches) == 0 || len(c.Batches)+len(b) <= ReplyMax { // only the last batch can exceed the limit
					// Compaction proposes these bytes, and so waits for other nodes, which may be waiting for this one.
					c.Batches = append(buffer.GrowFor(buffer.Lead, c.Batches, len(b)), b...)
				}
			})
		}
		corrupt = take()
		if corrupt != nil && len(c.Batches) == 0 {
			r.skipCorrupt()
			take()
		}
		return nil
	})
	return c, corrupt, err
}

// each visits the batches that start before until, first in the file and then in memory. It returns
// the position of the corrupt batch that stopped it, or nil.
func (x *Scanner) each(r *salvageReader, until uint64, visit func([]byte)) *Position {
	for r.pos < min(until, x.end) {
		b, err := r.batch()
		if err != nil {
			return new(r.position())
		}
		visit(b)
	}
	for pos, b := range x.unwrittenFrom(r.pos) {
		if pos != r.pos || pos >= until {
			break
		}
		if b == nil {
			x.tailSuspect.Store(true)
			break
		}
		r.pos, r.next = pos+uint64(len(b)), b.BaseOffset()+uint64(b.MessageCount())
		visit(b)
	}
	return nil
}

// BatchStart returns the position at which to start checking when pos is suspect: the start of the
// batch or corrupt range that holds the byte before pos. That preceding batch may be the faulty
// one, since a wrong length would have sent the reader to pos.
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

// CheckIndex verifies the synced part of the index, bypassing the page cache. If it is corrupt,
// CheckIndex reads the whole .log file and returns a patch with a new index. It fails if the log is
// corrupt too.
func (x *Scanner) CheckIndex() (patches []Patch, err error) {
	if x.onDisk == 0 {
		return nil, nil
	}
	for range 2 { // a single failed read does not count as corruption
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
		b := x.cfg.appendEntries(id.appendHeader(nil), id.seed(), 0, entries[:min(len(entries), int(x.onDisk))])
		patches = []Patch{{seg: x.seg, index: true, bytes: b}}
		return nil
	})
	return patches, err
}

// storedEntries returns the valid entries of the index file, and whether its header is valid.
func (x *Scanner) storedEntries(mode readMode) (entries []indexEntry, header bool) {
	f, err := x.cfg.source(mode).open(x.seg.indexName)
	if err != nil {
		return nil, false
	}
	defer f.Close()
	b := make([]byte, indexPos(x.onDisk))
	_, _ = f.ReadAt(b, 0) // bytes that are not read stay zero, and fail their checksum
	id := x.seg.indexIdentity(x.cfg.IndexInterval)
	seed := id.seed()
	for i := range x.onDisk {
		if e, err := decodeIndexEntry(b[indexPos(i):indexPos(i+1)], seed, i); err == nil {
			entries = append(entries, e)
		}
	}
	return entries, bytes.HasPrefix(b, id.appendHeader(nil))
}

// boundaries returns the batch boundaries that the index provides without a read of the .log file.
func (x *Scanner) boundaries() []indexEntry {
	stored, _ := x.storedEntries(byName)
	return slices.DeleteFunc(append(stored, x.memIndex...), func(e indexEntry) bool { return e.pos >= x.end })
}

// with calls read with a salvageReader at a position. The mode must not be cached, because a cached
// file may have lost its directory entry. A missing file reads as an empty one.
func (x *Scanner) with(mode readMode, at Position, read func(*salvageReader) error) error {
	var file io.ReaderAt = bytes.NewReader(nil)
	f, err := x.cfg.source(mode).open(x.seg.logName)
	if err == nil {
		defer f.Close()
		file = f
	}
	if err == nil || errors.Is(err, disk.ErrNotExist) {
		r := x.salvageReader(patched{file, x.patches}, at)
		err = read(r)
		if r.memory.refused {
			err = ErrNoMemory
		}
	}
	if x.seg.gone.Load() || x.seg.cold.Load() && !x.salvageable { // the file may have been reused for another segment
		return ErrStale
	}
	return err
}
