package vsr

import "encoding/binary"

// Range is a part of a segment. Messages about one travel beside those of the core, which never sees them.
//
//	request_copy  the batches from Pos on?
//	copy          Data has them from Pos on; End is not 0 if the sender has met damage
//	request_sum   the hash of the batches from Pos to End?
//	sum           Sum is that of those up to End; End is 0 if the sender has none
//	recheck       the sender has other batches from Pos to End; End 0: it has rejected a checkpoint of the group
type Range struct {
	Question         uint64 // an answer repeats it
	Generation, Base uint64 // of the segment
	Pos, Offset      uint64 // where a batch begins, and its first message
	End              uint64
	Sum              [16]byte
}

const rangeSize = 64

// AboutRange reports whether messages of this kind have a Range.
func (k MessageKind) AboutRange() bool { return k >= MessageRequestCopy && k <= MessageRecheck }

func (r *Range) append(b []byte) []byte {
	for _, v := range [...]uint64{r.Question, r.Generation, r.Base, r.Pos, r.Offset, r.End} {
		b = binary.LittleEndian.AppendUint64(b, v)
	}
	return append(b, r.Sum[:]...)
}

func decodeRange(b []byte) Range {
	n := func(i int) uint64 { return binary.LittleEndian.Uint64(b[8*i:]) }
	return Range{n(0), n(1), n(2), n(3), n(4), n(5), [16]byte(b[48:])}
}
