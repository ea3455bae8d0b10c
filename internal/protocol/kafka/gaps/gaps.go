// Package gaps has the tagged field of Fetch by which galgo tells a mirror where a partition may have lost records. It takes
// the place of Kafka's leader epochs. The fields of OffsetFetch and ListOffsets tell it a consistent point, and those of
// DescribeShareGroupOffsets its queues.
package gaps

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Tag asks for the field, as an empty tagged field at the top level of a request. Each partition of
// the response that has no error then has a Field under the same tag.
const Tag uint32 = 0x67617073 // "gaps"

// ClientID is that of every mirror. A source shows it the messages that only queues keep beyond retention, because a mirror
// deletes all below the first offset that it is told.
const ClientID = "galgo-mirror"

// In returns what a request or a response has under Tag, which may be empty.
func In(tags *kmsg.Tags) (field []byte, found bool) { return under(tags, Tag) }

func under(tags *kmsg.Tags, wanted uint32) (field []byte, found bool) {
	tags.Each(func(tag uint32, b []byte) {
		if tag == wanted {
			field, found = b, true
		}
	})
	return field, found
}

// Field describes the last gap and the thinning of a partition, in Kafka's offsets. It is at least as new as the records of its response.
// The integers are big-endian.
//
//	off  size  field
//	  0     8  base      of the offset epoch, which also stands for each offset of a gap that does not exist
//	  8     8  previous  the end of the gap before the last
//	 16     8  from      the first offset of the last gap
//	 24     8  to        the offset after it
//	 32     1  due       1 if the fetched offset is beyond the end, where the next record leaves a gap; else 0
//	 33     8  thinned   below this offset retention may have removed all records but those that queues have pinned; at least base
//	 41     8  at        when it last did, in µs, or 0. It may do so again below that offset, when pins have ended
type Field struct {
	Base, Previous, From, To uint64
	Due                      bool
	Thinned, ThinnedAt       uint64
}

const fieldSize = 49

// Append appends the encoded field to b.
func (f Field) Append(b []byte) []byte {
	for _, n := range [...]uint64{f.Base, f.Previous, f.From, f.To} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	due := byte(0)
	if f.Due {
		due = 1
	}
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(append(b, due), f.Thinned), f.ThinnedAt)
}

// Decode reads what Append has written.
func Decode(b []byte) (Field, error) {
	if len(b) != fieldSize || b[32] > 1 {
		return Field{}, fmt.Errorf("the gaps of a partition have %d bytes, want %d, of which byte 32 is 0 or 1", len(b), fieldSize)
	}
	be := binary.BigEndian
	f := Field{be.Uint64(b), be.Uint64(b[8:]), be.Uint64(b[16:]), be.Uint64(b[24:]), b[32] == 1, be.Uint64(b[33:]), be.Uint64(b[41:])}
	if f.Base > f.Previous || f.Previous > f.From || f.From > f.To || f.Base > f.Thinned || int64(f.To|f.Thinned) < 0 {
		return Field{}, fmt.Errorf("the gaps of a partition have offsets that do not ascend: %+v", f)
	}
	return f, nil
}

// Continues reports whether the partition still has the history of a copy that ends at the fetched offset. epoch is the result
// of the call for the last records of the copy, or -1 if it has none. After two new gaps the start of the first is unknown, so
// that counts as a loss.
func (f Field) Continues(offset uint64, epoch int64) (newEpoch int64, ok bool) {
	if epoch < 0 || offset < f.Base { // The first offset tells of a purge.
		return int64(f.To), true
	}
	known := max(uint64(epoch), f.Base)
	return int64(f.To), !f.Due && (known == f.To || known == f.Previous && offset <= f.From)
}
