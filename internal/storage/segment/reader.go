package segment

import (
	"errors"
	"fmt"

	"galgo/internal/message/batch"
	"galgo/internal/storage/disk"
)

// Location is the file and position of a record.
type Location struct {
	File string
	Pos  uint64 // bytes
}

// String returns the file and the position in it.
func (p Location) String() string { return fmt.Sprintf("%s at byte %d", p.File, p.Pos) }

// Reader reads and verifies the batches of all Local segments of a store, and checks the indexes. It is for
// offline tools: the store must not change while it reads.
type Reader struct {
	st      *Store
	next    int     // index of the next segment
	w       *walker // of the current segment; nil between segments
	file    readable
	buffer  func(n int) []byte
	entries []indexEntry // the entries that the current segment's index must have
	memory  []tailRun    // the batches of the current segment that follow those in its file
	problem func(error)
}

// Reader returns a reader at the first retained message. It calls problem for every index that does
// not match its .log file. Such an index loses no data, because the server rebuilds it.
func (st *Store) Reader(problem func(error)) *Reader {
	return &Reader{st: st, buffer: reusedBuffer(), problem: problem}
}

// Next returns the next batch, decrypted, and its location. The batch is nil at the end, and valid
// until the next call. The error is a *CorruptionError or an I/O error.
func (r *Reader) Next() ([]byte, Location, error) {
	for {
		if r.w == nil {
			if len(r.memory) > 0 {
				return r.nextInMemory()
			}
			if r.next == len(r.st.segments) {
				return nil, Location{}, nil
			}
			if err := r.openSegment(); err != nil {
				return nil, Location{}, err
			}
			continue
		}
		at := Location{r.w.seg.logName, r.w.pos}
		b, head, err := r.w.record()
		if err != nil {
			r.Close()
			return nil, at, err
		}
		if b != nil {
			if b, err = r.w.decrypt(b); err != nil {
				r.Close()
				return nil, at, err
			}
			r.entries = indexed(r.entries, indexEntry{offset: head.base, time: head.time, pos: at.Pos}, r.st.cfg.IndexInterval)
			return b, at, nil
		}
		if err := r.endSegment(); err != nil {
			return nil, at, err
		}
	}
}

// Close closes the file that is being read.
func (r *Reader) Close() {
	if r.file != nil {
		r.file.Close()
	}
	r.file, r.w = nil, nil
}

// openSegment moves to the next segment, and opens its file unless all its batches are in memory.
func (r *Reader) openSegment() (err error) {
	s := r.st.segments[r.next]
	part := s.span(s.size, r.st.tail.unwritten(), r.st.rewriter.tail.unwritten())
	r.next, r.memory = r.next+1, part.unwritten
	if part.end == 0 || s.residence != Local {
		return nil
	}
	if r.file, err = r.st.cfg.source(cached).open(s.logName); err != nil {
		return err
	}
	r.entries = r.entries[:0]
	r.w = &walker{
		seg: s, file: r.file, partition: uint64(r.st.cfg.Partition), end: part.end, next: s.base,
		encryptor: r.st.cfg.encryptor(s.generation), readSize: windowMax, buffer: r.buffer,
	}
	return nil
}

// endSegment closes the current segment, and compares its index and its last offset with the
// records that were read.
func (r *Reader) endSegment() error {
	s, end, whole := r.w.seg, r.w.next, r.w.end == r.w.seg.size
	err := r.compareIndex(s)
	r.Close()
	if err == nil && whole && end != s.last+1 {
		err = &CorruptionError{Kind: ErrCorrupt, Group: s.group, File: s.logName, Pos: s.size,
			Reason: fmt.Sprintf("the segment ends at offset %d, but the checkpoint says %d", end, s.last+1)}
	}
	return err
}

func (r *Reader) compareIndex(s *segment) error {
	b, err := readAll(r.st.cfg.source(byName), s.indexName)
	if errors.Is(err, disk.ErrNotExist) && s.upload.Exists() { // A crash has interrupted its eviction.
		return nil
	}
	if errors.Is(err, disk.ErrNotExist) {
		r.problem(fmt.Errorf("%s: the index is missing; the server rebuilds it", s.indexName))
		return nil
	}
	if err != nil {
		return err
	}
	want := s.indexIdentity(r.st.cfg.IndexInterval)
	if id, err := decodeIndexHeader(b); err != nil || id != want {
		r.problem(fmt.Errorf("%s: the index header is corrupt or belongs to another segment; the server rebuilds the index", s.indexName))
		return nil
	}
	for i := range min(s.onDisk, uint32(len(r.entries))) {
		from := indexPos(i)
		if int64(len(b)) < from+indexEntrySize {
			r.problem(fmt.Errorf("%s: the index has only %d of %d entries; the server rebuilds it", s.indexName, i, s.onDisk))
			return nil
		}
		if e, err := decodeIndexEntry(b[from:from+indexEntrySize], want.seed(), i); err != nil || e.withoutTime() != r.entries[i] {
			r.problem(fmt.Errorf("%s at byte %d: entry %d does not point at the batch at byte %d; the server rebuilds the index", s.indexName, from, i, r.entries[i].pos))
			return nil
		}
	}
	return nil
}

// nextInMemory returns the next unwritten batch. Right after recovery, these are the batches that
// only the write-ahead log holds.
func (r *Reader) nextInMemory() ([]byte, Location, error) {
	run := &r.memory[0]
	at := Location{run.seg.logName, run.pos}
	b, rest, err := batch.Split(run.body)
	if err == nil {
		err = b.ValidateStored()
	}
	run.body, run.pos = rest, run.pos+uint64(len(b))
	if len(rest) == 0 {
		r.memory = r.memory[1:]
	}
	if err != nil {
		return nil, at, &CorruptionError{Kind: ErrCorrupt, Group: run.seg.group, File: at.File, Pos: at.Pos, Reason: "in the write-ahead log: " + err.Error()}
	}
	return b, at, nil
}
