package record

import (
	"math"

	"galgo"
	"galgo/internal/message/batch"
)

// Usual sums up records of the kind that most producers send: with a value, without headers or attributes, and with a key that
// is null or fits into a user header.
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
	at, size, earliest, latest := uint(0), 0, math.MaxInt, math.MinInt
	for index := range uint(count) {
		rest := records[at:]
		if len(rest) < headMax {
			var padded [headMax]byte
			copy(padded[:], rest)
			rest = padded[:]
		}
		head := (*[headMax]byte)(rest)
		length, start := shortIn(head, 0)
		time, next := shortIn(head, start+1) // after the attributes
		offset, next := shortIn(head, next)
		key, next := shortIn(head, next)
		if head[start] != 0 || offset != 2*index || length|time|key >= long {
			return u, false
		}
		next += at
		switch {
		case key == encodedNull:
			u.AnyKeyless = true
		case key&1 == 0 && key >= 2*galgo.ValueMin && key <= 2*galgo.ValueMax:
			next += key / 2
			size += entryOverhead + len(nameKey) + int(key/2)
		default:
			return u, false
		}
		if next+2 > uint(len(records)) {
			return u, false
		}
		value := uint(records[next])
		if value >= 0x80 {
			next++
			value += uint(records[next])<<7 - 0x80
		}
		end := next + value/2 + 2 // The number of headers follows the value.
		if value&1 != 0 || value >= long || end > uint(len(records)) || records[end-1] != 0 || length != 2*(end-at-start) {
			return u, false
		}
		delta := int(time>>1) ^ -int(time&1)
		at, size, earliest, latest = end, size+int(value/2), min(earliest, delta), max(latest, delta)
	}
	u.FramesSize, u.Earliest, u.Latest = size+int(count)*batch.FrameHeaderSize, int64(earliest), int64(latest)
	return u, at == uint(len(records))
}

const (
	// headMax covers the fields of a usual record that precede its key.
	headMax = 16
	// encodedNull is -1 as shortIn returns it.
	encodedNull = 1
	// long is the least result of shortIn for a varint of more than two bytes.
	long = 1 << 14
)

// shortIn returns a varint of one or two bytes, and the position after it. It leaves the sign in the lowest bit, so a length is
// twice its value.
func shortIn(head *[headMax]byte, at uint) (encoded, next uint) {
	encoded = uint(head[at%headMax])
	if encoded < 0x80 {
		return encoded, at + 1
	}
	return encoded - 0x80 + uint(head[(at+1)%headMax])<<7, at + 2
}
