package replica

import "galgo/internal/vsr"

// ReaderTicksMax bounds how long a reader waits for an op that another node has decided.
const ReaderTicksMax = 100

// reader waits until an op has been applied here.
type reader struct {
	op    vsr.Op
	ticks int
	run   func(found bool)
}

// Readers wait for ops, each for a bounded time.
type Readers []reader

func (r *Readers) Add(op vsr.Op, run func(bool)) { *r = append(*r, reader{op, ReaderTicksMax, run}) }

// RunApplied runs the readers whose op is applied.
func (r *Readers) RunApplied(applied vsr.Op) {
	r.runWhere(func(w *reader) (found, over bool) { return w.op <= applied, w.op <= applied })
}

// Tick passes time: readers that have waited long enough run with false.
func (r *Readers) Tick() {
	r.runWhere(func(w *reader) (found, over bool) {
		w.ticks--
		return false, w.ticks <= 0
	})
}

// runWhere removes the readers that judge calls over, and runs them in order.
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
