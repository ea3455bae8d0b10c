package record

import (
	"math/bits"

	"galgo"
	"galgo/internal/message/batch"
)

// Usual sums up records of the kind that most producers send: with a value, without headers or attributes, and with a key that
// is null or fits into a user header. The first has the time of the batch.
type Usual struct {
	FramesSize       int   // of all records as frames, without timestamp headers
	Earliest, Latest int64 // the range of their timestamp deltas
	AnyKeyless       bool
}

// ScanUsual is a shortcut for a Scanner that reads count records, which must be all. It is several times as fast. ok is false
// if a record is malformed, and may be false for any other that is not usual. The Scanner then has the verdict.
func ScanUsual(records []byte, count uint32) (u Usual, ok bool) {
	if len(records) >= unusual/2 || !beginsWithItsBatch(records) {
		return u, false
	}
	var s usualScan
	left := s.scan(records)
	if left > 0 && left <= headMax {
		var padded [2 * headMax]byte
		copy(padded[:], records[len(records)-left:])
		left = s.scan(padded[:left+headMax]) - headMax
	}
	keyed := int(count - s.keyless)
	u.FramesSize = int(s.contents) + keyed*(entryOverhead+len(nameKey)) + int(count)*batch.FrameHeaderSize
	u.Earliest, u.Latest, u.AnyKeyless = -int64(s.earliest+1)/2, int64(s.latest/2), s.keyless > 0
	return u, uint64(s.next) == 2*uint64(count) && left == 0 && s.earliest|s.latest < unusual
}

// beginsWithItsBatch reports whether the timestamp delta of the first record is 0.
func beginsWithItsBatch(records []byte) bool {
	return len(records) > 3 && records[2+records[0]>>7] == 0
}

const (
	// headMax is the most that a usual record has before its value: five varints of two bytes, the attributes and the key.
	headMax = 5*2 + 1 + galgo.ValueMax
	// encodedNull is -1 as shortAt returns it.
	encodedNull = 1
	// unusual is less than what shortAt and lengthOf return for a varint that is too long, or a length that is negative.
	unusual = 1 << 30
)

// usualScan is the state of ScanUsual. Its deltas are encoded as by shortAt.
type usualScan struct {
	next             uint32 // offset delta
	earliest, latest uint32 // the timestamp deltas below and above 0
	keyless          uint32
	contents         uint // bytes of keys and values
}

// scan reads records while they are usual and more than headMax bytes are left, which spares it most checks of bounds. It
// returns how many are left.
func (s *usualScan) scan(rest []byte) (left int) {
	next, contents := s.next, s.contents
	for len(rest) > headMax {
		head := (*[headMax]byte)(rest)
		length, at := shortAt(head, 0)
		last := at + lengthOf(length) - 1 // It has the number of headers.
		if head[at] != 0 || last >= uint(len(rest)) || rest[last] != 0 {
			break
		}
		time, offset := uint32(head[at+1]), uint32(head[at+2])
		if (time|offset<<8)&0x8081 == 0 { // Both deltas have one byte, and that of the time is not negative.
			at += 3
		} else {
			time, at = shortAt(head, at+1)
			offset, at = shortAt(head, at)
			if time&1 != 0 {
				time, s.earliest = 0, max(s.earliest, time)
			}
		}
		if time > s.latest {
			s.latest = time
		}
		encodedKey, at := shortAt(head, at&7) // The mask changes nothing, but tells the compiler the bound.
		key := lengthOf(encodedKey)
		if key-galgo.ValueMin > galgo.ValueMax-galgo.ValueMin {
			if encodedKey != encodedNull {
				break
			}
			key = 0
			s.keyless++
		}
		encodedValue, at := shortAt(head, at+key)
		value := lengthOf(encodedValue)
		if offset != next || at+value != last {
			break
		}
		next, contents, rest = next+2, contents+key+value, rest[last+1:]
	}
	s.next, s.contents = next, contents
	return len(rest)
}

// shortAt returns a varint of one or two bytes, and the position after it. It leaves the sign in the lowest bit.
func shortAt(head *[headMax]byte, at uint) (encoded uint32, next uint) {
	encoded = uint32(head[at])
	if encoded < 0x80 {
		return encoded, at + 1
	}
	return encoded - 0x80 + uint32(int8(head[at+1]))<<7, at + 2 // A third byte sets the high bits.
}

// lengthOf decodes a result of shortAt. A sign becomes the highest bit.
func lengthOf(encoded uint32) uint { return uint(bits.RotateLeft32(encoded, -1)) }
