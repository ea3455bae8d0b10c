package segment

import (
	"bytes"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"galgo/internal/message/batch"
	"galgo/internal/storage/disk"
	"galgo/internal/sys/buffer"
)

// Export is a snapshot of a store from which any goroutine may read the batches, for a backup.
type Export struct {
	Manifest
	st     *Store
	cfg    *Config
	spans  []span      // one for each of Segments
	pinned atomic.Bool // No file of the store is removed or reused.
	remote ReadFunc    // replaces the fields above for the snapshot of another node
}

// ReadFunc is the method Export.Read.
type ReadFunc func(i int, from, offset, until uint64, visit func(batch.Batch) error) error

// NewRemoteExport returns the snapshot of a store on another node.
func NewRemoteExport(m Manifest, read ReadFunc) *Export { return &Export{Manifest: m, remote: read} }

// NewExport returns a snapshot of a store, without any I/O. Its reads fail with ErrStale once their segment has been
// dropped, unless it is pinned: the store then removes no file until Unpin or Close, except to evict a segment
// whose upload the export has. A store has one pin at most.
func NewExport(st *Store, pin bool) *Export {
	x := &Export{Manifest: st.Manifest(), st: st, cfg: &st.cfg, spans: make([]span, len(st.segments))}
	if pin && !st.closed {
		st.pin.Unpin()
		st.pin, st.tier.sealed = x, nil
		x.pinned.Store(true)
	}
	written := st.WrittenBelow()
	for i, s := range st.segments {
		var unwritten []tailRun
		if s.last >= written {
			unwritten = st.tail.unwritten()
		}
		x.spans[i] = s.span(s.size, unwritten, st.rewriter.tail.unwritten())
	}
	return x
}

// Unpin ends the pin, if there is one, on the store's goroutine. Removals may then be due.
func (x *Export) Unpin() {
	if x != nil && x.pinned.Swap(false) {
		x.st.pin, x.st.tier.sealed = nil, nil
	}
}

// packs reports whether x is pinned, and has the segment without an upload. x may be nil.
func (x *Export) packs(s *segment) bool {
	if x == nil || !x.pinned.Load() {
		return false
	}
	info, listed := x.find(s.generation, s.base, s.edition)
	return listed && !info.Upload.Exists()
}

// IsLocal reports whether the replica still has the file of segment i for this export. Otherwise Read gives ErrStale. For the
// snapshot of another node only Read can tell, and IsLocal is true.
func (x *Export) IsLocal(i int) bool {
	return x.remote != nil || !x.spans[i].seg.cold.Load() || x.packs(x.spans[i].seg)
}

// Read verifies and decrypts the batches of segment i from the byte position from up to until, and passes each to visit,
// which must not keep it. offset is that of the batch at from. The error is that of visit, ErrStale, ErrNoMemory, a *CorruptionError
// or an I/O error.
func (x *Export) Read(i int, from, offset, until uint64, visit func(batch.Batch) error) error {
	return x.read(i, from, offset, until, false, visit)
}

// ReadAnyFile is Read that also tries a Damaged or Leaving file. The caller must verify the batches against the upload.
func (x *Export) ReadAnyFile(i int, from, offset, until uint64, visit func(batch.Batch) error) error {
	return x.read(i, from, offset, until, true, visit)
}

// exportTurnWait is long, because an export holds up no other job, and its failure repeats a whole upload.
const exportTurnWait = 30 * time.Second

func (x *Export) read(i int, from, offset, until uint64, anyFile bool, visit func(batch.Batch) error) error {
	if x.remote != nil {
		return x.remote(i, from, offset, until, visit)
	}
	if !anyFile && !x.IsLocal(i) {
		return ErrStale
	}
	s := &x.spans[i]
	w := &walker{
		seg: s.seg, file: bytes.NewReader(nil), partition: uint64(x.cfg.Partition), encryptor: x.cfg.encryptor(s.seg.generation),
		pos: from, next: offset, end: min(s.end, until), readSize: CopyBytes, buffer: (&reusedWindow{use: buffer.Export, wait: exportTurnWait}).take,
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
		if s.seg.gone.Load() && !x.pinned.Load() { // The file may have been reused for another segment.
			return ErrStale
		}
		if !anyFile && !x.IsLocal(i) {
			return ErrStale
		}
		if err == nil {
			err = visit(b)
		}
		if err != nil {
			return x.explain(w, err)
		}
	}
	return x.explain(w, x.readUnwritten(s, w, until, visit))
}

// explain corrects an error of the walker, which blames any failure in a dropped segment on the drop, even if it is pinned.
func (x *Export) explain(w *walker, err error) error {
	if errors.Is(err, ErrStale) && x.pinned.Load() {
		return &CorruptionError{Kind: ErrCorrupt, Group: w.seg.group, File: w.seg.logName, Pos: w.pos, Reason: "the batch cannot be read"}
	}
	return err
}

// readUnwritten continues a walk with the batches that are only in memory.
func (x *Export) readUnwritten(s *span, w *walker, until uint64, visit func(batch.Batch) error) error {
	for pos, b := range s.unwrittenFrom(w.pos) {
		if pos != w.pos || pos >= until {
			break
		}
		if b == nil || b.BaseOffset() != w.next {
			x.st.suspect.Store(true)
			return w.corruption("the batch is corrupt in memory")
		}
		if err := visit(b); err != nil {
			return err
		}
		w.pos, w.next = pos+uint64(len(b)), b.BaseOffset()+uint64(b.MessageCount())
	}
	if w.pos != until {
		return w.fault(io.EOF)
	}
	return nil
}
