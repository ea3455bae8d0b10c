package partition

import (
	"encoding/binary"
	"fmt"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/storage/segment"
)

// CodeOutdated is the result of an operation of compaction that no longer fits the state, and has changed nothing.
const CodeOutdated = galgo.CodeInvalidOffset

// RewriteInputsMax bounds the inputs of a Rewrite.
const RewriteInputsMax = 1024

// Rewrite is the body of OpRewrite, which begins the replacement of some segments; see segment.Rewriter. Without
// inputs, it only abandons the current replacement. OpRaise must precede it.
//
//	off  size  field
//	  0     8  generation
//	  8     8  base        first offset of the first input
//	 16        inputs, 16 bytes each: last offset u64, edition u64
//	           only from level 5 on, if retention has released the inputs and the run thins them: u8, 1
type Rewrite struct {
	Generation, Base uint64
	Inputs           []segment.Input
	Thins            bool
}

// Append encodes the operation as the body of a log entry, and appends it to b.
func (r Rewrite) Append(b []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint64(le.AppendUint64(b, r.Generation), r.Base)
	for _, in := range r.Inputs {
		b = le.AppendUint64(le.AppendUint64(b, in.Last), in.Edition)
	}
	if r.Thins {
		return append(b, 1)
	}
	return b
}

// DecodeRewrite reads the body of OpRewrite.
func DecodeRewrite(b []byte) (Rewrite, error) {
	const unit = 16
	thins := len(b) > 2*unit && len(b)%unit == 1 && b[len(b)-1] == 1
	if thins {
		b = b[:len(b)-1]
	}
	if len(b) < unit || len(b)%unit != 0 || len(b) > unit*(1+RewriteInputsMax) {
		return Rewrite{}, fmt.Errorf("partition: rewrite body has %d bytes, want %d and as many for each of at most %d inputs", len(b), unit, RewriteInputsMax)
	}
	le := binary.LittleEndian
	r := Rewrite{Generation: le.Uint64(b), Base: le.Uint64(b[8:]), Thins: thins}
	for b = b[unit:]; len(b) > 0; b = b[unit:] {
		r.Inputs = append(r.Inputs, segment.Input{Last: le.Uint64(b), Edition: le.Uint64(b[8:])})
	}
	return r, nil
}

func (m *Machine) applyRewrite(e *Entry) Result {
	r, w := decoded(m, e, DecodeRewrite), m.log.store.Rewriter()
	switch {
	case len(r.Inputs) == 0:
		w.Abandon(e.Op)
	case !m.raised() || r.Generation != m.Generation() || !w.Begin(e.Op, r.Base, r.Inputs):
		return Result{Code: CodeOutdated}
	}
	m.history.thinningBegun = r.Thins
	return Result{}
}

// applyRewritten adds a record to the replacement whose edition is in Entry.Offset.
func (m *Machine) applyRewritten(e *Entry) Result {
	b := batch.Batch(e.Body)
	if len(b) < batch.HeaderSize || b.Length() != uint64(len(b)) || b.MessageCount() == 0 || b.Messages() > b.MessageCount() || b.PartitionID() != uint64(m.partition) {
		panic(fmt.Sprintf("partition: group %d: op %d: a body of %d bytes is not a record of this partition", m.group, e.Op, len(b)))
	}
	switch swapped, ok := m.log.appendRewritten(e.Offset, e.Batch()); {
	case !ok:
		return Result{Code: CodeOutdated}
	case swapped && m.history.thinningBegun:
		l := &m.history.losses
		l.Thinned = max(l.Thinned, b.BaseOffset()+uint64(b.MessageCount()))
		l.ThinnedAt, m.history.thinningBegun = max(l.ThinnedAt+1, e.Timestamp), false
	}
	return Result{}
}
