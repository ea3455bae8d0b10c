package segment

import (
	"slices"

	"galgo/internal/message/batch"
)

// Rewriter builds the replacement of some consecutive sealed segments, its inputs, and swaps it in once it covers all
// their offsets. Compaction uses it. Like Store.Append, it takes committed operations, so all replicas build the same
// files, and a replacement is as durable as the active segment: the manifest lists it, and the write-ahead log has its
// records above the checkpoint.
//
// A replacement has the base offset of its first input, so its edition distinguishes their files and positions.
//
// The primary prepares its operations from an earlier state. By the time they are applied, retention or a purge may
// have dropped an input, or another primary may have begun another rewrite. Such operations change nothing.
type Rewriter struct {
	st   *Store
	seg  *segment // the replacement; nil if there is none
	last uint64   // last offset of the inputs
	tail tail     // the records of replacements that are not written yet
}

// Input identifies a segment among the inputs of a rewrite.
type Input struct{ Last, Edition uint64 }

// Rewriter returns the store's rewriter.
func (st *Store) Rewriter() *Rewriter { return &st.rewriter }

// Replacement returns the start of the replacement that is being built. ok is false if there is none.
func (w *Rewriter) Replacement() (_ Position, ok bool) {
	if w.seg == nil {
		return Position{}, false
	}
	return w.seg.position(0, w.seg.base), true
}

// Begin abandons the current replacement, and starts one with op as its edition. It does nothing and returns false
// unless the inputs, of which there must be at least one, are the sealed segments from offset base on.
func (w *Rewriter) Begin(op, base uint64, inputs []Input) bool {
	all := w.st.segments[w.st.Find(base):]
	matches := func(s *segment, in Input) bool { return s.sealed && in == Input{s.last, s.edition} }
	if len(all) < len(inputs) || all[0].base != base || !slices.EqualFunc(all[:len(inputs)], inputs, matches) {
		return false
	}
	w.Abandon(op)
	w.seg, w.last = newSegment(&w.st.cfg, w.st.generation, base, op), inputs[len(inputs)-1].Last
	return true
}

// Abandon drops the replacement, if there is one. Its files are removed like those of any dropped segment.
func (w *Rewriter) Abandon(op uint64) {
	if w.seg != nil {
		w.st.discard([]*segment{w.seg}, op)
		w.seg, w.last = nil, 0
		w.st.publish()
	}
}

// MaySwap reports whether a record that is not applied yet may complete the replacement of an edition. Any may, if the start of
// that replacement is not applied either.
func (w *Rewriter) MaySwap(edition uint64, b batch.Batch) bool {
	return w.seg == nil || w.seg.edition != edition || b.BaseOffset()+uint64(b.MessageCount()) > w.last
}

// Swap says that one segment has taken the place of the segments From..To-1. Both are 0 if there was no swap.
type Swap struct{ From, To int }

// Append adds a record to the replacement of an edition. It does nothing and returns false unless the record continues
// that replacement within the bounds of the inputs. The record that reaches their last offset causes the swap.
func (w *Rewriter) Append(edition uint64, b Batch) (_ Swap, ok bool) {
	st, s := w.st, w.seg
	if s == nil || s.edition != edition {
		return Swap{}, false
	}
	r, _ := peekRecord(b.Body)
	swap := Swap{st.Find(s.base), st.Find(w.last) + 1}
	newest, complete := st.segments[swap.To-1].time, r.end() == w.last+1
	if r.base != s.next() || r.end() > w.last+1 || r.time <= s.time || r.time > newest || complete != (r.time == newest) {
		return Swap{}, false
	}
	pos := s.appendBatch(&r, b.Body, st.cfg.IndexInterval)
	w.tail.push(tailRun{op: b.Op, sum: b.Sum, body: b.Body, base: r.base, count: r.count, time: r.time, seg: s, pos: pos})
	defer st.publish()
	if !complete {
		return Swap{}, true
	}
	w.swap(swap, b.Op)
	return swap, true
}

func (w *Rewriter) swap(swap Swap, op uint64) {
	st, s := w.st, w.seg
	inputs := st.segments[swap.From:swap.To]
	for _, in := range inputs {
		in.replaced = true
		st.exclude(in)
	}
	st.discard(inputs, op)
	st.segments = slices.Concat(st.segments[:swap.From], segmentList{s}, st.segments[swap.To:])
	st.include(s)
	st.tail.hideThrough(s.last, s.time)
	s.sealed, w.seg, w.last = true, nil, 0
}
