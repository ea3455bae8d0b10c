package segment

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"sort"
)

// Range is the offsets from From up to, but not including, To.
type Range struct{ From, To uint64 }

// Ranges is a set of offsets, as ascending ranges that do not touch. Plans share it, so no method changes an element.
type Ranges []Range

// After returns the ranges that end after an offset.
func (rs Ranges) After(offset uint64) Ranges {
	return rs[sort.Search(len(rs), func(i int) bool { return rs[i].To > offset }):]
}

// Within returns the ranges that have any of the offsets from..to-1.
func (rs Ranges) Within(from, to uint64) Ranges {
	rs = rs.After(from)
	n := sort.Search(len(rs), func(i int) bool { return rs[i].From >= to })
	return rs[:n:n]
}

// Has reports whether an offset is in the set.
func (rs Ranges) Has(offset uint64) bool { return len(rs) > 0 && rs.Skip(offset) > offset }

// Skip returns the first offset from the given one on that is not in the set.
func (rs Ranges) Skip(offset uint64) uint64 {
	if rs = rs.After(offset); len(rs) > 0 && rs[0].From <= offset {
		return rs[0].To
	}
	return offset
}

// SkipBack returns the offset after the last one below the given one that is not in the set.
func (rs Ranges) SkipBack(below uint64) uint64 {
	if rs = rs.After(below - 1); len(rs) > 0 && rs[0].From < below {
		return rs[0].From
	}
	return below
}

// count returns how many of the offsets from..to-1 are in the set.
func (rs Ranges) count(from, to uint64) (n uint64) {
	for _, r := range rs.Within(from, to) {
		n += min(r.To, to) - max(r.From, from)
	}
	return n
}

// countBack goes back from below by at most wanted offsets that are not in the set, but not past first. It returns the
// offset that it reaches, and how many it has counted.
func (rs Ranges) countBack(below, first, wanted uint64) (from, counted uint64) {
	for _, r := range slices.Backward(rs.Within(first, below)) {
		n := below - min(r.To, below)
		if counted+n >= wanted {
			break
		}
		below, counted = max(r.From, first), counted+n
	}
	n := min(wanted-counted, below-first)
	return below - n, counted + n
}

// Union returns the offsets of both sets. It may append to rs.
func (rs Ranges) Union(other Ranges) Ranges {
	if len(rs) == 0 || len(other) == 0 || other[0].From > rs[len(rs)-1].To {
		return append(rs, other...)
	}
	before := rs[:sort.Search(len(rs), func(i int) bool { return rs[i].To >= other[0].From })]
	return append(slices.Clip(before), NewRanges(slices.Concat(rs[len(before):], other))...)
}

// NewRanges sorts and joins ranges, in place.
func NewRanges(all []Range) Ranges {
	slices.SortFunc(all, func(a, b Range) int { return cmp.Compare(a.From, b.From) })
	joined := all[:0]
	for _, r := range all {
		if n := len(joined) - 1; n >= 0 && joined[n].To >= r.From {
			joined[n].To = max(joined[n].To, r.To)
		} else {
			joined = append(joined, r)
		}
	}
	return joined
}

// Size returns the number of bytes that Append appends.
func (rs Ranges) Size() int { return 4 + 16*len(rs) }

// Append appends the number of ranges as a u32, and the two offsets of each as u64.
func (rs Ranges) Append(b []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint32(b, uint32(len(rs)))
	for _, r := range rs {
		b = le.AppendUint64(le.AppendUint64(b, r.From), r.To)
	}
	return b
}

var errRanges = errors.New("the ranges of offsets are cut short, out of order, or beyond the end of the partition")

// CutRanges decodes what Append has written for a partition that ends at an offset, and returns the bytes after it.
func CutRanges(b []byte, end uint64) (rs Ranges, rest []byte, _ error) {
	le := binary.LittleEndian
	if len(b) < 4 || uint64(le.Uint32(b)) > uint64(len(b)-4)/16 {
		return nil, nil, errRanges
	}
	rest = b[4:]
	for i := range int(le.Uint32(b)) {
		r := Range{le.Uint64(rest), le.Uint64(rest[8:])}
		if r.From >= r.To || r.To > end || i > 0 && r.From <= rs[i-1].To {
			return nil, nil, errRanges
		}
		rs, rest = append(rs, r), rest[16:]
	}
	return rs, rest, nil
}
