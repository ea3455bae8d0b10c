package record

import (
	"encoding/binary"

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
	if count == 0 || count > long/2 {
		return u, false
	}
	var latest, keys uint // Few variables fit into registers, so rare cases write to u.
	values, rest := uint(0), records
	for index := uint(0); index < 2*uint(count); index += 2 {
		var head uint64
		if len(rest) >= 8 {
			head = binary.LittleEndian.Uint64(rest)
		} else {
			head = padded(rest)
		}
		length, head, start := shortIn(head, 0)
		attributes := uint8(head)
		time, head, next := shortIn(head>>8, start+1)
		offset, _, next := shortIn(head, next)
		end := start + length/2
		if attributes != 0 || offset != index || length|time >= long || length&1 != 0 || end > uint(len(rest)) || next+2 >= end {
			return u, false
		}
		switch {
		case index == 0 && time != 0:
			return u, false
		case time&1 != 0:
			u.Earliest = min(u.Earliest, ^int64(time/2))
		default:
			latest = max(latest, time)
		}
		key, next := shortAt(rest, next)
		switch {
		case key == encodedNull:
			u.AnyKeyless = true
		case key&1 == 0 && key >= 2*galgo.ValueMin && key <= 2*galgo.ValueMax:
			next += key / 2
			keys += entryOverhead + uint(len(nameKey)) + key/2
		default:
			return u, false
		}
		if next+1 >= end {
			return u, false
		}
		value, next := shortAt(rest, next)
		if value&1 != 0 || next+value/2+1 != end || rest[end-1] != 0 { // The number of headers follows the value.
			return u, false
		}
		values, rest = values+value/2, rest[end:]
	}
	u.FramesSize, u.Latest = int(keys+values)+int(count)*batch.FrameHeaderSize, int64(latest/2)
	return u, len(rest) == 0
}

const (
	// encodedNull is -1 as shortIn returns it.
	encodedNull = 1
	// long is the least result of shortIn for a varint of more than two bytes.
	long = 1 << 14
)

func padded(short []byte) uint64 {
	var b [8]byte
	copy(b[:], short)
	return binary.LittleEndian.Uint64(b[:])
}

// shortIn returns the varint of one or two bytes with which a word begins, the rest of the word, and the position of that. It
// leaves the sign in the lowest bit, so a length is twice its value.
func shortIn(word uint64, at uint) (encoded uint, rest uint64, next uint) {
	if word&0x80 == 0 {
		return uint(uint8(word)), word >> 8, at + 1
	}
	return uint(word&0x7f | word>>1&0x7f80), word >> 16, at + 2
}

// shortAt is shortIn for two bytes of b.
func shortAt(b []byte, at uint) (encoded, next uint) {
	encoded = uint(b[at])
	if encoded < 0x80 {
		return encoded, at + 1
	}
	return encoded - 0x80 + uint(b[at+1])<<7, at + 2
}
