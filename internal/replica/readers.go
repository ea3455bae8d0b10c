package replica

import "galgo/internal/vsr"

// ReaderTicksMax is the longest time for which a read waits for an op to be applied on this node.
const ReaderTicksMax = 100

type reader struct {
	op    vsr.Op
	ticks int
	run   func(found bool)
}

// Readers is a queue of reads, each of which waits until its op has been applied on this node.
type Readers []reader

// Add queues a read. run gets true once op is applied, or false after ReaderTicksMax.
func (r *Readers) Add(op vsr.Op, run func(bool)) { *r = append(*r, reader{op, ReaderTicksMax, run}) }

// RunApplied runs the reads whose op has been applied.
func (r *Readers) RunApplied(applied vsr.Op) {
	r.runWhere(func(w *reader) (found, over bool) { return w.op <= applied, w.op <= applied })
}

// Tick runs the reads that have timed out.
func (r *Readers) Tick() {
	r.runWhere(func(w *reader) (found, over bool) {
		w.ticks--
		return false, w.ticks <= 0
	})
}

// runWhere removes the reads for which evaluate returns over, and then runs them in order.
func (r *Readers) runWhere(evaluate func(*reader) (found, over bool)) {
	if len(*r) == 0 {
		return
	}
	var due []func()
	kept := (*r)[:0]
	for i := range *r {
		w := (*r)[i]
		if found, over := evaluate(&w); over {
			due = append(due, func() { w.run(found) })
		} else {
			kept = append(kept, w)
		}
	}
	clear((*r)[len(kept):])
	*r = kept
	for _, f := range due {
		f()
	}
}
