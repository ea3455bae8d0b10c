package partition

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"galgo/internal/message/codec"
	"galgo/internal/storage/segment"
)

// The metadata decides transactions, and identifies each by the op of its own log that began it. A partition records
// which offsets each open transaction has, and which were aborted. The batches themselves are stored like all others, and
// the end of a transaction takes no offset. See "Transactions" in docs/internals/partitions.md.

type (
	// Range is some consecutive offsets.
	Range = segment.Range
	// Ranges is a set of offsets.
	Ranges = segment.Ranges
	// Beyond counts the offsets after the end of a partition that transactions keep from its readers.
	Beyond = segment.Beyond
)

// TransactionEnd is the body of OpEndTransaction. Repeating it changes nothing. OpRaise must precede it.
//
//	off  size  field
//	  0     8  begun      op of the metadata that began the transaction
//	  8     8  decided    op of the metadata that decided it, or a later one
//	 16     1  committed  1, or 0 if it is aborted
type TransactionEnd struct {
	Begun, Decided uint64
	Committed      bool
}

// TransactionEndSize is the length of an encoded TransactionEnd.
const TransactionEndSize = 17

// Append encodes the operation as the body of a log entry, and appends it to b.
func (t TransactionEnd) Append(b []byte) []byte {
	le := binary.LittleEndian
	return append(le.AppendUint64(le.AppendUint64(b, t.Begun), t.Decided), boolByte(t.Committed))
}

// DecodeTransactionEnd reads the body of OpEndTransaction.
func DecodeTransactionEnd(b []byte) (TransactionEnd, error) {
	if len(b) != TransactionEndSize || b[16] > 1 {
		return TransactionEnd{}, fmt.Errorf("partition: the end of a transaction has %d bytes, want %d, of which the last is 0 or 1", len(b), TransactionEndSize)
	}
	return TransactionEnd{binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:]), b[16] == 1}, nil
}

// AbortedRemoved is the body of OpAbortedRemoved, which records that rewrites have removed all aborted messages below an
// offset.
//
//	off  size  field
//	  0     8  generation
//	  8     8  below
//	 16        kept        only if there are any, from level 5: count u32, and for each range its first and end offset, u64
type AbortedRemoved struct {
	Generation, Below uint64
	// Kept has the exceptions. The aborted ranges that overlap it may have messages that were spared for queues.
	Kept Ranges
}

// Append encodes the operation as the body of a log entry, and appends it to b.
func (a AbortedRemoved) Append(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, a.Generation), a.Below)
	if len(a.Kept) > 0 {
		b = a.Kept.Append(b)
	}
	return b
}

// DecodeAbortedRemoved reads the body of OpAbortedRemoved.
func DecodeAbortedRemoved(b []byte) (AbortedRemoved, error) {
	kept, rest, err := segment.CutRanges(b[min(len(b), 16):], math.MaxUint64)
	if len(b) != 16 && (err != nil || len(kept) == 0 || len(rest) > 0) {
		return AbortedRemoved{}, fmt.Errorf("partition: the removal of aborted messages has %d bytes, want 16, and then nothing or ascending ranges", len(b))
	}
	return AbortedRemoved{binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:]), kept}, nil
}

// OpenTransaction is a transaction that has messages in a partition, and whose end the partition has not applied.
type OpenTransaction struct {
	Begun   uint64
	Offsets Ranges // not empty
}

// TransactionState is what a checkpoint or a backup knows of the transactions of a partition.
type TransactionState struct {
	Decided uint64            // the highest TransactionEnd.Decided so far
	Open    []OpenTransaction // by their first offsets
	Aborted Ranges
}

// Used reports whether the partition has ever had a transaction.
func (s *TransactionState) Used() bool { return s.Decided > 0 || len(s.Open)+len(s.Aborted) > 0 }

// unended is an OpenTransaction in a Machine.
type unended struct {
	OpenTransaction
	committed bool // see NoteCommit; not a part of the replicated state
}

// Transactions is the part of a Machine that follows transactions.
type Transactions struct {
	log     *messageLog
	decided uint64
	open    []*unended // by their first offsets
	byBegun map[uint64]*unended
	aborted Ranges
	ranges  int // of the open ones
	recent  recentCommits
}

func loadTransactions(log *messageLog, s *TransactionState) Transactions {
	t := Transactions{log: log, decided: s.Decided, aborted: slices.Clip(s.Aborted), recent: recentCommits{forgotten: s.Decided}}
	for _, o := range s.Open {
		for _, r := range o.Offsets {
			t.add(o.Begun, r)
		}
	}
	return t
}

// State returns a copy of the state.
func (t *Transactions) State() TransactionState {
	s := TransactionState{Decided: t.decided}
	if len(t.aborted) > 0 {
		s.Aborted = slices.Clip(t.aborted)
	}
	for _, o := range t.open {
		s.Open = append(s.Open, OpenTransaction{o.Begun, slices.Clone(o.Offsets)})
	}
	return s
}

// add records the offsets of a batch.
func (t *Transactions) add(begun uint64, r segment.Range) {
	o := t.byBegun[begun]
	if o == nil {
		if t.byBegun == nil {
			t.byBegun = map[uint64]*unended{}
		}
		o = &unended{OpenTransaction: OpenTransaction{Begun: begun}}
		t.open, t.byBegun[begun] = append(t.open, o), o
	} else if last := &o.Offsets[len(o.Offsets)-1]; last.To == r.From {
		last.To = r.To
		return
	}
	o.Offsets = append(o.Offsets, r)
	t.ranges++
}

// NoteCommit records that the metadata has committed a transaction whose end this replica has not applied. That outcome is
// final, and the applied messages are durable, so a poll with PollRequest.EarlyCommits need not wait for the end to be replicated.
func (m *Machine) NoteCommit(begun uint64) {
	if o := m.Transactions.byBegun[begun]; o != nil && !o.committed {
		o.committed = true
		m.arrived++ // This wakes the readers that wait at the stable offset.
		m.publish()
	}
}

// end applies the end of a transaction, and reports whether the partition had messages of it.
func (t *Transactions) end(e TransactionEnd, time uint64) bool {
	t.decided = max(t.decided, e.Decided)
	o := t.byBegun[e.Begun]
	if o == nil {
		return false
	}
	i := slices.Index(t.open, o)
	t.open, t.ranges = slices.Delete(t.open, i, i+1), t.ranges-len(o.Offsets)
	delete(t.byBegun, e.Begun)
	if e.Committed {
		t.recent.add(o.Offsets, e.Decided, time)
	} else {
		t.aborted = t.aborted.Union(o.Offsets.After(t.log.store.Low()))
	}
	return true
}

// forgetDropped forgets the aborted offsets whose segments are gone, except for those that abortedBefore counts.
func (t *Transactions) forgetDropped() {
	if len(t.aborted) > 0 {
		t.aborted = t.aborted.After(max(t.log.store.Low(), 1) - 1)
	}
}

// abortedBefore counts the aborted offsets that directly precede the first retained one. A reader that is among them has lost
// nothing.
func (t *Transactions) abortedBefore(first uint64) uint64 {
	return first - t.aborted.SkipBack(first)
}

// forgetRemoved forgets the aborted offsets below an offset. It keeps those after the last committed message, from which
// ends derives where that message is, and the ranges that overlap kept.
func (t *Transactions) forgetRemoved(below uint64, kept Ranges) {
	end, _ := t.ends()
	later := t.aborted.After(min(below, end))
	var spared Ranges
	for _, r := range t.aborted[:len(t.aborted)-len(later)] {
		if len(kept.Within(r.From, r.To)) > 0 {
			spared = append(spared, r)
		}
	}
	t.aborted = append(spared, later...)
}

// purge keeps the highest decision, because a late batch of an ended transaction may still arrive.
func (t *Transactions) purge() { *t = Transactions{log: t.log, decided: t.decided} }

// ends returns the offset after the last message that a reader of committed messages may get, and what follows it. Unless
// that end is the first offset of the partition, there is a message just before it.
func (t *Transactions) ends() (end uint64, _ Beyond) { return t.endsBefore(t.open) }

// End returns the offset after the newest message that readers get.
func (t *Transactions) End() uint64 {
	end, _ := t.ends()
	return end
}

// earlyEnds is like ends, but counts the transactions of NoteCommit as ended.
func (t *Transactions) earlyEnds() (end uint64, _ Beyond) {
	open := t.open
	for len(open) > 0 && open[0].committed {
		open = open[1:]
	}
	return t.endsBefore(open)
}

func (t *Transactions) endsBefore(open []*unended) (end uint64, _ Beyond) {
	next := t.log.store.Next()
	if len(open)+len(t.aborted) == 0 {
		return next, Beyond{}
	}
	stable, first := next, t.log.first()
	if len(open) > 0 {
		stable = max(open[0].Offsets[0].From, first)
	}
	end = max(t.aborted.SkipBack(stable), first)
	return end, Beyond{Aborted: stable - end, Unstable: next - stable}
}

// stable returns the offset below which all transactions have ended.
func (t *Transactions) stable() uint64 {
	if len(t.open) > 0 {
		return t.open[0].Offsets[0].From
	}
	return t.log.store.Next()
}

// oldest returns the transaction that keeps readers at the stable offset, or 0.
func (t *Transactions) oldest() (begun uint64) {
	if len(t.open) == 0 {
		return 0
	}
	return t.open[0].Begun
}

// Open yields the open transactions, oldest first.
func (t *Transactions) Open(yield func(begun uint64) bool) {
	for _, o := range t.open {
		if !yield(o.Begun) {
			return
		}
	}
}

// Ranges returns the number of ranges that the partition remembers, of open and aborted transactions.
func (t *Transactions) Ranges() int { return t.ranges + len(t.aborted) }

// RangesOf returns the number of ranges of an open transaction. Its batches share a range while no other batch is between them.
func (t *Transactions) RangesOf(begun uint64) int {
	if o := t.byBegun[begun]; o != nil {
		return len(o.Offsets)
	}
	return 0
}

// Size returns the number of bytes that Append appends.
func (s *TransactionState) Size() int {
	n := 8 + s.Aborted.Size() + 8
	for _, o := range s.Open {
		n += 8 + o.Offsets.Size()
	}
	return n
}

// Append appends the highest decision u64, the aborted ranges, the number of open transactions u64, and for each the op
// that began it u64 and its ranges.
func (s *TransactionState) Append(b []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint64(s.Aborted.Append(le.AppendUint64(b, s.Decided)), uint64(len(s.Open)))
	for _, o := range s.Open {
		b = o.Offsets.Append(le.AppendUint64(b, o.Begun))
	}
	return b
}

// CutTransactionState decodes what Append has written for a partition that ends at an offset, and returns the bytes after it.
func CutTransactionState(b []byte, end uint64) (_ TransactionState, rest []byte, ok bool) {
	d := decoder{codec.NewReader("transactions", b)}
	s := d.transactions(end)
	return s, d.Unread(), d.Err() == nil
}

func (d *decoder) transactions(end uint64) TransactionState {
	s, seen := TransactionState{Decided: d.Uint64("decided"), Aborted: d.ranges(end)}, map[uint64]bool{0: true}
	for n := d.Uint64("open"); n > 0 && d.Err() == nil; n-- {
		o := OpenTransaction{d.Uint64("begun"), d.ranges(end)}
		d.FailIf("open transaction", seen[o.Begun] || len(o.Offsets) == 0 || len(s.Open) > 0 && o.Offsets[0].From <= s.Open[len(s.Open)-1].Offsets[0].From)
		s.Open, seen[o.Begun] = append(s.Open, o), true
	}
	return s
}

func (d *decoder) ranges(end uint64) Ranges {
	rs, rest, err := segment.CutRanges(d.Unread(), end)
	d.FailIf("ranges", err != nil)
	d.Bytes("ranges", uint64(d.Left()-len(rest)))
	return rs
}

// Unreadable returns the offsets that a copy of the partition must hide for ever: the aborted ones, and those of the open
// transactions that have not committed.
func (s *TransactionState) Unreadable(committed func(begun uint64) bool) Ranges {
	all := slices.Clone(s.Aborted)
	for _, o := range s.Open {
		if !committed(o.Begun) {
			all = append(all, o.Offsets...)
		}
	}
	if len(all) == 0 {
		return nil
	}
	return segment.NewRanges(all)
}
