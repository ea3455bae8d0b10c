package segment

import (
	"bytes"
	"errors"
	"io"
	"sync/atomic"

	"galgo/internal/batch"
	"galgo/internal/storage/disk"
)

// Export is a snapshot of a store from which any goroutine may read the batches, for a backup.
type Export struct {
	Manifest
	cfg   *Config
	spans []span // one for each of Segments
	pin   *pin   // nil unless the files are pinned
}

// pin keeps the files of dropped segments, and of a deleted group, from being removed or reused.
type pin struct {
	broken atomic.Bool // Unpin or Close has been called, so the files may change.
}

// Export returns a snapshot, without any I/O. Its reads fail with ErrStale once their segment has been dropped.
func (st *Store) Export() *Export {
	x := &Export{Manifest: st.Manifest(), cfg: &st.cfg, spans: make([]span, len(st.segments))}
	written := st.WrittenBelow()
	for i, s := range st.segments {
		var unwritten []tailBatch
		if s.last >= written {
			unwritten = st.tail.unwritten()
		}
		x.spans[i] = s.span(s.size, unwritten, st.rewriter.tail.unwritten())
	}
	return x
}

// Pin is Export, except that the snapshot stays readable until Unpin or Close. The store removes no file meanwhile.
func (st *Store) Pin() *Export {
	x := st.Export()
	if st.pin == nil {
		st.pin = new(pin)
		st.pin.broken.Store(st.closed)
	}
	x.pin = st.pin
	return x
}

// Unpin ends all calls of Pin. Removals may then be due.
func (st *Store) Unpin() {
	if st.pin != nil {
		st.pin.broken.Store(true)
		st.pin = nil
	}
}

// Read verifies and decrypts the batches of segment i from the byte position from up to until, and passes each to visit,
// which must not keep it. offset is that of the batch at from. The error is that of visit, ErrStale, a *CorruptionError
// or an I/O error.
func (x *Export) Read(i int, from, offset, until uint64, visit func(batch.Batch) error) error {
	s := &x.spans[i]
	w := &walker{
		seg: s.seg, file: bytes.NewReader(nil), partition: uint64(x.cfg.Partition), encryptor: x.cfg.encryptor(s.seg.generation),
		pos: from, next: offset, end: min(s.end, until), readSize: CopyBytes, buffer: reusedBuffer(),
	}
	if w.pos < w.end {
		f, err := x.cfg.source(byName).open(s.seg.logName)
		if err == nil {
			defer f.Close()
			w.file = f
		} else if !errors.Is(err, disk.ErrNotExist) {
			return err
		}
		w.file = patched{w.file, s.patches}
	}
	for w.pos < w.end {
		b, _, err := w.record()
		if err == nil {
			b, err = w.decrypt(b)
		}
		if x.stale(s.seg) { // The file may have been reused for another segment.
			return ErrStale
		}
		if err == nil {
			err = visit(b)
		}
		if err != nil {
			return err
		}
	}
	return s.readUnwritten(w, until, visit)
}

func (x *Export) stale(s *segment) bool {
	if x.pin != nil {
		return x.pin.broken.Load()
	}
	return s.gone.Load()
}

// readUnwritten continues a walk with the batches that are only in memory.
func (s *span) readUnwritten(w *walker, until uint64, visit func(batch.Batch) error) error {
	for _, b := range s.unwritten {
		if b.pos != w.pos || b.pos >= until {
			continue
		}
		if body := batch.Batch(b.body); body.ValidateStored() != nil || body.BaseOffset() != w.next {
			return w.corruption("the batch is corrupt in memory")
		}
		if err := visit(b.body); err != nil {
			return err
		}
		w.pos, w.next = b.pos+uint64(len(b.body)), b.base+uint64(b.count)
	}
	if w.pos != until {
		return w.fault(io.EOF)
	}
	return nil
}
