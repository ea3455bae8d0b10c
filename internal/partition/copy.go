package partition

import (
	"encoding/binary"
	"fmt"
	"math"

	"galgo/internal/partition/queue"
	"galgo/internal/storage/segment"
)

// A mirror's copy is an import that OpSource has begun. Unlike a restore it is read, cleaned and backed up while it lasts. See
// docs/internals/decisions/0051-mirrors.md.

// Source is the body of OpSource, which needs feature level 5. OpRaise must precede it. The partition only stores the fields
// other than version and start.
//
//	off  size  field
//	  0     8  version              1 begins the copy, and each later one is higher by 1
//	  8     8  epoch                of the source's history, signed
//	 16     8  current              when the copy last had all of the source, µs
//	 24     8  tombstone retention  the lowest of the source since then, µs
//	 32     8  start                a copy that has never had a batch moves forward to this offset
//	 40     8  end                  the highest known of the source
//	 48     8  thinned at           of the source, when the copy began or a loss was accepted; see Losses
//	 56     8  thinned              from level 7, only if it is not 0; see ImportRequest.Thinned
type Source struct {
	Version                     uint64
	Epoch                       int64
	Current, TombstoneRetention uint64
	Start, End, ThinnedAt       uint64
}

const sourceSize = 56

// Append appends the fields that a partition stores.
func (s Source) Append(b []byte) []byte {
	for _, n := range [...]uint64{s.Version, uint64(s.Epoch), s.Current, s.TombstoneRetention, s.Start, s.End, s.ThinnedAt} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

// DecodeSource reads what Append has written.
func DecodeSource(b []byte) (Source, error) {
	le := binary.LittleEndian
	if len(b) != sourceSize || le.Uint64(b[32:]) > importedMax {
		return Source{}, fmt.Errorf("partition: the source of a copy has %d bytes, want %d, with a start of at most %d", len(b), sourceSize, uint64(importedMax))
	}
	return Source{le.Uint64(b), int64(le.Uint64(b[8:])), le.Uint64(b[16:]), le.Uint64(b[24:]), le.Uint64(b[32:]), le.Uint64(b[40:]), le.Uint64(b[48:])}, nil
}

// decodeSourceOp reads the body of OpSource.
func decodeSourceOp(b []byte) (op Import, _ error) {
	if len(b) == sourceSize+8 {
		b, op.thinned = b[:sourceSize], binary.LittleEndian.Uint64(b[sourceSize:])
		if op.thinned == 0 || op.thinned > importedMax {
			return op, fmt.Errorf("partition: the source of a copy is thinned below %d, want 1 to %d", op.thinned, uint64(importedMax))
		}
	}
	source, err := DecodeSource(b)
	op.source = &source
	return op, err
}

// Copy is what the next request of a mirror has to continue.
type Copy struct {
	Source     Source // the last one; zero if the copy has not begun
	First      uint64 // messages below it are deleted
	Next, Time uint64 // the end, and the last stamp in µs
	Ended      bool   // the partition takes no more imports
	Held       bool   // retention would delete messages now, if the source did not have them
}

// Deletable returns the ImportRequest.DeleteBelow that leaves the copy no message below an offset.
func (c *Copy) Deletable(below uint64) uint64 {
	below = min(below, c.Next)
	if c.Source.Version == 0 || below <= max(c.First, c.Source.Start) {
		return 0
	}
	return below
}

// CopyOf returns the copy as of the frontier.
func CopyOf(m *Machine, r Retention) Copy {
	f := &m.frontier
	c := Copy{Source: f.source, First: m.log.first(), Next: f.next, Time: f.time, Ended: f.imports == imported || f.imports == notImported && f.time > 0}
	from, _ := holds{m, &r}.due()
	from = min(from, m.log.store.Find(holds{m, &r}.from(byTruncation)))
	r.Mirrored = false
	to, _ := holds{m, &r}.due()
	for ; from < to && !c.Held; from++ {
		c.Held = m.log.store.At(from).Messages() > 0
	}
	return c
}

// SourceVersion returns that of the last OpSource, or 0 if the partition has never been a copy.
func (f *Frontier) SourceVersion() uint64 { return f.source.Version }

// Copying reports whether a copy has begun and not ended.
func (f *Frontier) Copying() bool { return f.Importing() && f.source.Version > 0 }

// IncompleteEnd returns the end of a copy that may lack messages.
func (f *Frontier) IncompleteEnd() *ImportEnd { return &ImportEnd{Next: f.next, Time: f.time} }

func isCopying(m *Machine) bool { return m.imports == importing && m.history.source.Version > 0 }

// applyCopy applies an Import that begins or continues a copy.
func applyCopy(m *Machine, e *Entry, op *Import) {
	switch store := (segment.Importer{Store: m.log.store}); {
	case op.source != nil:
		m.imports, m.history.source = importing, *op.source
		if op.source.Version > m.frontier.source.Version { // as in Frontier.applied
			m.frontier.source = *op.source
		}
		l := &m.history.losses
		if op.thinned > l.Thinned {
			l.Thinned, l.ThinnedAt = op.thinned, max(l.ThinnedAt+1, e.Timestamp)
		}
		if store.Time() == 0 && op.source.Start > store.Next() {
			store.SkipTo(op.source.Start)
			m.arrived++ // This wakes the readers that wait at the former end.
		}
	case op.end != nil:
		store.FinishCopy(op.end.Time)
		m.history.losses.endThinningAt(store.Next())
		m.imports, m.history.History = imported, op.end.history()
		m.Transactions.aborted = m.Transactions.aborted.Union(op.end.Aborted)
	default:
		m.log.appendCopied(e.Batch())
		end := uint64(0)
		for b := range op.batches() {
			if b.Messages() > 0 {
				end = b.BaseOffset() + uint64(b.MessageCount())
			} else { // It may stand for a marker, so a restore to a time must treat the partition as one with transactions.
				m.Transactions.decided = max(m.Transactions.decided, 1)
			}
			m.arrived += uint64(max(b.PolledSize(), 1))
		}
		m.Transactions.noteCopied(op.base, max(end, op.base))
	}
}

// noteCopied counts the empty blocks after the last message of a copy as aborted, so that readers reach the end (M2). The
// import began at base, and its messages end at end. A block that has messages must end with one.
//
// Earlier empty blocks need no range, except for abortedBefore. So a copy has at most two.
func (t *Transactions) noteCopied(base, end uint64) {
	if end > base {
		t.aborted = t.aborted.Within(t.log.first()-1, t.log.first())
	}
	if next := t.log.store.Next(); end < next {
		t.aborted = t.aborted.Union(Ranges{{From: end, To: next}})
	}
}

// history returns the History with which a copy ends. Unless it says Restored already, the first send leaves a gap above its
// ResumeAt (M14). A recovery during the copy causes one too, because it may have come after the copy was found complete.
func (e *ImportEnd) history() History {
	if e.SourceEnd > e.Next {
		return History{ResumeAt: min(e.SourceEnd, e.Next+epochOffsets)}
	}
	return History{Lineage: Lineage{Restored: e.Complete}}
}

// appendCopied adds the batches of a copy. Their timestamps decide when they expire.
func (l *messageLog) appendCopied(b segment.Batch) {
	segment.Importer{Store: l.store}.AppendServed(b)
	for len(l.ages) < l.store.Len() {
		l.ages = append(l.ages, age{})
	}
	l.ages[len(l.ages)-1].copiedHere = true
}

// Remains says what the source of a mirror still has below the offset up to which it has thinned a partition. A source never gets
// a record back, so this stays true. Only the primary knows it.
type Remains struct {
	Below uint64
	Kept  *queue.Pins
}

// thinnedBelow returns Below, or 0 without Remains.
func (r *Remains) thinnedBelow() uint64 {
	if r == nil {
		return 0
	}
	return r.Below
}

// remains returns nil unless retention may thin a copy. Compaction would need the later records of each key that stays.
func (h holds) remains() *Remains {
	if !h.rule.Mirrored || h.rule.Compaction.Enabled {
		return nil
	}
	return h.log.sourceRemains.Load()
}

// A source deletes whole segments, so it exceeds its limits by one. Kafka's have up to 7 days and 1 GiB by default.
const (
	sourceSlackTime  = 8 * 24 * 60 * 60 * 1e6 // µs
	sourceSlackBytes = 2 << 30
)

// heldForSource returns the bytes of a copy that exceed its limits by more than the segments of a source explain. Consumers may
// delay the retention of the source, and a compacted copy is not thinned.
func (m *Machine) heldForSource(r Retention) (bytes uint64) {
	if !r.Mirrored {
		return 0
	}
	widen := func(limit *uint64, slack uint64) {
		if *limit > 0 {
			*limit += min(slack, math.MaxUint64-*limit)
		}
	}
	widen(&r.Expiry, sourceSlackTime)
	widen(&r.Bytes, sourceSlackBytes)
	widen(&r.Keep, sourceSlackBytes)
	end := max(m.log.expired(r), m.log.oversized(r))
	for i := (holds{m, &r}).expendable(); i < end; i++ {
		bytes += m.log.store.At(i).Size
	}
	return bytes
}
