package partition

import (
	"fmt"

	"galgo"
	"galgo/internal/storage/segment"
)

// A restore fills a new partition with OpImport, OpAdopt and OpImportQueue, and ends with OpImported. OpRaise must precede them. The offset in their
// prepare is the end that the partition must have: 0 for the first, which decides where the partition starts. An
// operation that does not continue the partition changes nothing, so duplicates and a change of primary are harmless.

// CodeNotImportable refuses an import into a partition that has taken a send instead.
const CodeNotImportable = galgo.CodeInvalidCommand

// importPhase says how far a partition has come with a restore or a copy. Checkpoints store it.
type importPhase uint8

const (
	notImported importPhase = iota
	importing
	imported
)

// purged returns the phase after a purge. The rest of the import would have been deleted too.
func (p importPhase) purged() importPhase {
	if p == importing {
		return imported
	}
	return p
}

// importTarget is the part of the state, or of the frontier, that an import has to continue.
type importTarget struct {
	phase      importPhase
	raised     bool
	next, time uint64
	version    uint64 // of the Source
}

// check returns the code of an Import whose prepare has the offset after.
func (t importTarget) check(after uint64, s *Import) galgo.Code {
	switch {
	case t.phase == notImported && t.time > 0:
		return CodeNotImportable
	case s.source != nil:
		if t.phase == imported || t.phase == importing && t.version == 0 || !t.raised || after != t.next || s.source.Version != t.version+1 {
			return CodeOutdated
		}
	case t.version > 0 && s.isOnlyForRestores(), t.version == 0 && s.end != nil && s.end.isOfCopy():
		return CodeOutdated
	case s.queue != nil: // It has no span, and follows the batches.
		if t.phase != importing || after != t.next {
			return CodeOutdated
		}
	case t.phase == imported, !t.raised, after != t.next:
		return CodeOutdated
	case t.phase == importing && (s.base != t.next || s.firstTime <= t.time):
		return CodeOutdated
	}
	return galgo.CodeOK
}

// applyImport applies an Import.
func applyImport(m *Machine, e *Entry) Result {
	op, err := DecodeImport(e.Operation, e.Body, m.partition)
	if err != nil {
		panic(fmt.Sprintf("partition: group %d: op %d: %v", m.group, e.Op, err))
	}
	store := segment.Importer{Store: m.log.store}
	if code := (importTarget{m.imports, m.raised(), store.Next(), store.Time(), m.history.source.Version}).check(e.Offset, &op); code != galgo.CodeOK {
		return Result{Code: code}
	}
	if op.queue != nil {
		if !m.Queues.Restore(op.queue, m.QueueLog(e.Timestamp)) {
			return Result{Code: CodeOutdated}
		}
		return Result{}
	}
	defer func() { m.frontier.imports = max(m.frontier.imports, m.imports) }() // as in Frontier.applied
	if op.source != nil || isCopying(m) {
		applyCopy(m, e, &op)
		return Result{}
	}
	if m.imports == notImported {
		store.SkipTo(op.base)
		m.imports, m.log.deletedBelow = importing, op.base
	}
	if op.end == nil {
		if op.adopt != nil {
			store.Adopt(e.Op, op.adopt.Segments)
		} else {
			store.Append(e.Batch())
		}
		for len(m.log.ages) < store.Len() {
			m.log.ages = append(m.log.ages, age{inherited: true}) // so that its timestamps decide when it expires
		}
		m.arrived += uint64(len(e.Body))
		return Result{}
	}
	store.Finish(op.end.Time)
	if m.imports = imported; op.end.First > m.log.deletedBelow {
		m.log.deletedBelow = op.end.First
		m.log.dropThrough(op.end.First-1, e.Op)
	}
	m.Transactions.aborted = op.end.Aborted
	if op.end.Thinned > 0 {
		m.history.losses.Thinned, m.history.losses.ThinnedAt = op.end.Thinned, max(e.Timestamp, 1)
	}
	for _, o := range op.end.Offsets {
		m.consumers.store(o, e.Timestamp)
		m.purges.forget(o.Kind, o.Key)
	}
	return Result{}
}

// LacksImport reports whether m has yet to apply the end of a restore: of one that it has begun, or that is expected.
func LacksImport(m *Machine, expected bool) bool {
	if isCopying(m) {
		return false
	}
	return m.imports == importing || expected && m.imports == notImported
}

// Importing reports whether an import has begun and not ended. The primary must propose no OpSend meanwhile.
func (f *Frontier) Importing() bool { return f.imports == importing }

// CheckImport returns the code that an import would get if it were appended to the replicated log now.
func (f *Frontier) CheckImport(after uint64, op *Import) galgo.Code {
	return importTarget{f.imports, f.raised, f.next, f.time, f.source.Version}.check(after, op)
}

// NoteImport records that an import which has passed CheckImport was appended to the replicated log.
func (f *Frontier) NoteImport(op *Import) {
	if f.imports = importing; op.end != nil {
		f.imports, f.next, f.time = imported, op.base, max(f.time, op.end.Time)
		if f.open.gaps {
			f.open = openSegment{}
		}
		if f.source.Version > 0 {
			f.open, f.history = openSegment{}, op.end.history()
		}
	}
	if op.source != nil {
		if f.source = *op.source; f.time == 0 {
			f.next = max(f.next, f.source.Start)
		}
	}
	if op.adopt != nil {
		f.next, f.time, f.open = op.adopt.last().Last+1, op.lastTime, openSegment{}
	}
	for b := range op.batches() {
		f.advance(b)
	}
}

// OpenSegment returns the base offset of the segment that would take the next batch. ok is false if that batch starts one.
func (f *Frontier) OpenSegment() (base uint64, ok bool) { return f.open.base, f.open.size > 0 }

func (f *Frontier) inheritImport(e *Entry) {
	if op, err := DecodeImport(e.Operation, e.Body, f.partition); err == nil && f.CheckImport(e.Offset, &op) == galgo.CodeOK {
		f.NoteImport(&op)
	}
}

// validateImported checks what only an import or a gap can cause.
func (c *Checkpoint) validateImported() error {
	for _, s := range c.Segments {
		if s.Removed > 0 && s.Edition == 0 && (c.imports == notImported && c.history.ResumeAt <= s.Last || c.imports != importing && !s.Sealed) {
			return fmt.Errorf("the segment at offset %d has gaps, which no compaction, import or loss has left", s.Base)
		}
	}
	return nil
}

func (d *decoder) importPhase() importPhase {
	n := d.Uint64("import phase")
	d.FailIf("import phase", n > uint64(imported))
	return importPhase(n)
}
