package gaps

import (
	"encoding/binary"
	"errors"
)

// AppendOp encodes an op of the metadata, as an OffsetFetch response and a ListOffsets request have it under Tag.
func AppendOp(b []byte, op uint64) []byte { return binary.BigEndian.AppendUint64(b, op) }

// DecodeOp returns 0 unless AppendOp has written b.
func DecodeOp(b []byte) uint64 {
	if len(b) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(b)
}

// Range has the offsets From to To-1.
type Range = struct{ From, To uint64 }

// End describes a partition in the response to such a ListOffsets, in Kafka's offsets. The integers are big-endian.
//
//	off  size  field
//	  0    49  gap      as for Fetch
//	 49     8  cleaned  compaction has read nothing from this offset on
//	           only if the partition can tell what the op had committed:
//	 57     8  stable   the first offset of a transaction that it had not, or the high watermark
//	 65     8  next     the offset after the last record that is neither in such a transaction nor aborted
//	 73        hidden   their ranges below next, ascending: first and end offset, u64
type End struct {
	Gap          Field
	Cleaned      uint64
	Known        bool
	Stable, Next uint64
	Hidden       []Range
}

// Append appends the encoded field to b.
func (e *End) Append(b []byte) []byte {
	be := binary.BigEndian
	if b = be.AppendUint64(e.Gap.Append(b), e.Cleaned); !e.Known {
		return b
	}
	b = be.AppendUint64(be.AppendUint64(b, e.Stable), e.Next)
	for _, r := range e.Hidden {
		b = be.AppendUint64(be.AppendUint64(b, r.From), r.To)
	}
	return b
}

var errEnd = errors.New("the end of a partition has a wrong length, or offsets that do not ascend")

// DecodeEnd reads what Append has written for a partition with a high watermark.
func DecodeEnd(b []byte, watermark uint64) (e End, err error) {
	const head, pair = fieldSize + 8, 16
	if len(b) < head || (len(b)-head)%pair != 0 {
		return e, errEnd
	}
	be := binary.BigEndian
	e.Gap, err = Decode(b[:fieldSize])
	if e.Cleaned, b = be.Uint64(b[fieldSize:]), b[head:]; err != nil || len(b) == 0 {
		return e, err
	}
	e.Known, e.Stable, e.Next = true, be.Uint64(b), be.Uint64(b[8:])
	if min(e.Stable, e.Next) < e.Gap.Base || max(e.Stable, e.Next) > watermark {
		return End{}, errEnd
	}
	least := e.Stable
	for b = b[pair:]; len(b) > 0; b = b[pair:] {
		r := Range{be.Uint64(b), be.Uint64(b[8:])}
		if r.From < least || r.To <= r.From || r.To >= e.Next {
			return End{}, errEnd
		}
		e.Hidden, least = append(e.Hidden, r), r.To+1
	}
	return e, nil
}
