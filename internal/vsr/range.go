package vsr

import "encoding/binary"

// Range is a byte range of a segment, for segment repair. The hosts exchange these messages in the
// core's frames, and the core never sees them.
//
//	request_copy  requests the batches from Pos on
//	copy          Data holds the batches from Pos on; End is not 0 if the sender found corruption
//	request_sum   requests the hash of the batches from Pos to End
//	sum           Sum is the hash of the batches up to End; End is 0 if the sender has none
//	recheck       the sender's batches from Pos to End differ; End 0: it rejected a checkpoint of the group
type Range struct {
	Question         uint64 // request id, which the response echoes
	Generation, Base uint64 // of the segment
	Pos, Offset      uint64 // byte position of a batch, and offset of its first message
	End              uint64
	Sum              [16]byte
	// Edition is that of the segment. A frame has it in the first half of the sum, which only the kind sum uses.
	Edition uint64
}

const rangeSize = 64

// AboutRange reports whether messages of this kind have a Range.
func (k MessageKind) AboutRange() bool { return k >= MessageRequestCopy && k <= MessageRecheck }

func (r *Range) append(b []byte, kind MessageKind) []byte {
	le := binary.LittleEndian
	for _, v := range [...]uint64{r.Question, r.Generation, r.Base, r.Pos, r.Offset, r.End} {
		b = le.AppendUint64(b, v)
	}
	if kind == MessageSum {
		return append(b, r.Sum[:]...)
	}
	return append(le.AppendUint64(b, r.Edition), r.Sum[8:]...)
}

func decodeRange(b []byte, kind MessageKind) Range {
	n := func(i int) uint64 { return binary.LittleEndian.Uint64(b[8*i:]) }
	r := Range{Question: n(0), Generation: n(1), Base: n(2), Pos: n(3), Offset: n(4), End: n(5), Sum: [16]byte(b[48:])}
	if kind != MessageSum {
		r.Edition = n(6)
		clear(r.Sum[:8])
	}
	return r
}
