package segment

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"sort"

	"galgo/internal/message/compression"
)

// The index of a segment is sparse, and derived from its .log file. It has an entry for the first
// record, and for each record that starts at least IndexInterval bytes after the last indexed one.
// It speeds up searches and is never trusted: if an entry fails its checksum, or does not point at
// the record that it describes, the reader rebuilds the index from the log.
//
// File header:
//
//	off  size  field
//	  0     8  magic       "galgoidx"
//	  8     4  version     1
//	 12     4  interval    minimum bytes of log between entries
//	 16     8  group
//	 24     8  generation  of the last purge before the segment
//	 32     8  base        first offset of the segment
//	 40     8  edition     see Info
//	 48    12  reserved    zero
//	 60     4  crc         CRC-32C of bytes 0..60
//
// Entry i, at byte 64 + 32·i:
//
//	off  size  field
//	  0     8  offset     of the record's first message; strictly increasing
//	  8     8  timestamp  of the record, µs; strictly increasing
//	 16     6  position   of the record in the log, bytes; strictly increasing
//	 22     6  newest     bounds the producers' times since the previous entry; see timeBound
//	 28     4  check      CRC-32C of the header's bytes 0..60, then of bytes 0..28; XOR the complement of i
//
// Below level 7, and where those times are not known, the entry ends otherwise:
//
//	off  size  field
//	 16     8  position
//	 24     4  number     i
//	 28     4  crc        CRC-32C of the header's bytes 0..60, then of bytes 0..28
//
// Both forms depend on i, so that a misplaced entry is detected. Timestamps of records only
// increase, so the timestamp of an entry is also the highest up to that record.
const (
	indexMagic      = "galgoidx"
	indexVersion    = 1
	indexHeaderSize = 64
	indexEntrySize  = 32
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errIndex means that an index is corrupt. No exported function returns it.
var errIndex = errors.New("segment: index does not match its log")

// indexEntry points at a record.
type indexEntry struct {
	offset uint64
	time   uint64 // µs
	pos    uint64
	newest timeBound // of the records from the previous entry up to this one
}

// withoutTime returns the part of the entry that is the same on all replicas.
func (e indexEntry) withoutTime() indexEntry {
	e.newest = unknownBound
	return e
}

// timeBound is a time in ms that no message exceeds, in 48 bits. From -1 to the year 6429 it is that time plus 2. Later times,
// which producers send if they mistake the unit, have the highest bit, and lack their own lowest 16.
type timeBound uint64

const (
	unknownBound timeBound = 0
	coarseBound  timeBound = 1 << 47
	coarseBits             = 16
	positionBits           = 48
)

func boundOf(ms int64) timeBound {
	switch {
	case ms == compression.AnyTime:
		return unknownBound
	case ms >= int64(coarseBound)-2:
		return coarseBound | timeBound(ms>>coarseBits)
	}
	return timeBound(max(ms, -1) + 2)
}

func (b timeBound) ms() int64 {
	switch {
	case b == unknownBound:
		return compression.AnyTime
	case b >= coarseBound:
		return int64(b-coarseBound)<<coarseBits | (1<<coarseBits - 1)
	}
	return int64(b) - 2
}

// indexIdentity holds the header fields that distinguish one index file from another.
type indexIdentity struct {
	interval   uint32
	group      uint64
	generation uint64
	base       uint64
	edition    uint64
}

func (s *segment) indexIdentity(interval uint32) indexIdentity {
	return indexIdentity{interval, s.group, s.generation, s.base, s.edition}
}

// appendHeader appends the file header.
func (id indexIdentity) appendHeader(b []byte) []byte {
	start := len(b)
	b = append(b, indexMagic...)
	b = binary.LittleEndian.AppendUint32(b, indexVersion)
	b = binary.LittleEndian.AppendUint32(b, id.interval)
	b = binary.LittleEndian.AppendUint64(b, id.group)
	b = binary.LittleEndian.AppendUint64(b, id.generation)
	b = binary.LittleEndian.AppendUint64(b, id.base)
	b = binary.LittleEndian.AppendUint64(b, id.edition)
	b = append(b, make([]byte, 12)...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b[start:], castagnoli))
}

// seed returns the checksum of the file header. The checksum of every entry continues it,
// so that an entry verifies only in its own file.
func (id indexIdentity) seed() uint32 {
	var buf [indexHeaderSize]byte
	return binary.LittleEndian.Uint32(id.appendHeader(buf[:0])[60:])
}

// decodeIndexHeader decodes a file header. It accepts only the exact bytes that appendHeader
// produces.
func decodeIndexHeader(b []byte) (indexIdentity, error) {
	if len(b) < indexHeaderSize {
		return indexIdentity{}, errIndex
	}
	id := indexIdentity{
		interval:   binary.LittleEndian.Uint32(b[12:]),
		group:      binary.LittleEndian.Uint64(b[16:]),
		generation: binary.LittleEndian.Uint64(b[24:]),
		base:       binary.LittleEndian.Uint64(b[32:]),
		edition:    binary.LittleEndian.Uint64(b[40:]),
	}
	var want [indexHeaderSize]byte
	if string(id.appendHeader(want[:0])) != string(b[:indexHeaderSize]) {
		return indexIdentity{}, errIndex
	}
	return id, nil
}

// append appends e as the entry with the given number. seed is the checksum seed of the file.
func (e indexEntry) append(b []byte, seed, number uint32) []byte {
	start := len(b)
	b = binary.LittleEndian.AppendUint64(b, e.offset)
	b = binary.LittleEndian.AppendUint64(b, e.time)
	b = binary.LittleEndian.AppendUint64(b, e.pos|uint64(e.newest)<<positionBits)
	last, mask := uint32(e.newest>>(64-positionBits)), ^number
	if e.newest == unknownBound {
		last, mask = number, 0
	}
	b = binary.LittleEndian.AppendUint32(b, last)
	return binary.LittleEndian.AppendUint32(b, crc32.Update(seed, castagnoli, b[start:])^mask)
}

// decodeIndexEntry decodes the entry with the given number. seed is the checksum seed of the file.
func decodeIndexEntry(b []byte, seed, number uint32) (indexEntry, error) {
	if len(b) != indexEntrySize {
		return indexEntry{}, errIndex
	}
	e := indexEntry{offset: binary.LittleEndian.Uint64(b), time: binary.LittleEndian.Uint64(b[8:]), pos: binary.LittleEndian.Uint64(b[16:])}
	last := binary.LittleEndian.Uint32(b[24:])
	mask := crc32.Update(seed, castagnoli, b[:28]) ^ binary.LittleEndian.Uint32(b[28:])
	if mask == 0 && last == number && e.pos>>positionBits == 0 {
		return e, nil
	}
	e.pos, e.newest = e.pos&(1<<positionBits-1), timeBound(e.pos>>positionBits|uint64(last)<<(64-positionBits))
	if mask != ^number || e.newest == unknownBound {
		return indexEntry{}, errIndex
	}
	return e, nil
}

// indexed appends e, the entry for the next record of a .log file, if that record is to be indexed.
// It applies the rule of segment.append for callers that hold all entries of a log.
func indexed(entries []indexEntry, e indexEntry, interval uint32) []indexEntry {
	if n := len(entries); n == 0 || e.pos-entries[n-1].pos >= uint64(interval) {
		entries = append(entries, e)
	}
	return entries
}

func indexPos(number uint32) int64 {
	return indexHeaderSize + int64(number)*indexEntrySize
}

// target is the goal of a search: by default the record that holds an offset; with byPosition, the
// record that holds a byte of the .log file; with byTime, the first record whose timestamp is at
// least the value.
type target struct {
	byTime     bool
	byPosition bool
	value      uint64 // offset, byte, or µs
	least      uint64 // with byTime, the lowest wanted offset
}

// offset returns the lowest offset that a search by offset or by time may return.
func (t target) offset() uint64 {
	if t.byTime {
		return t.least
	}
	return t.value
}

// after reports whether the record of e starts after the target.
func (t target) after(e indexEntry) bool {
	switch {
	case t.byTime:
		return e.time > t.value && e.offset > t.least
	case t.byPosition:
		return e.pos > t.value
	}
	return e.offset > t.value
}

// searchEntries returns the last entry at or before the target. Such an entry exists unless the
// target is a time before the first record.
func searchEntries(entries []indexEntry, t target) (indexEntry, bool) {
	i := sort.Search(len(entries), func(i int) bool { return t.after(entries[i]) })
	if i == 0 {
		return indexEntry{}, false
	}
	return entries[i-1], true
}

// searchIndexFile is searchEntries for the first n entries of an index file. Its binary search
// reads single entries, and fails with errIndex if one of them is corrupt.
func searchIndexFile(f io.ReaderAt, seed, n uint32, t target) (indexEntry, bool, error) {
	var found indexEntry
	low, high := uint32(0), n // entries below low are at or before the target
	for low < high {
		middle := low + (high-low)/2
		var buf [indexEntrySize]byte
		// An entry that could not be read stays zero, which decodeIndexEntry would reject too.
		if _, err := f.ReadAt(buf[:], indexPos(middle)); err != nil {
			return found, false, errIndex
		}
		e, err := decodeIndexEntry(buf[:], seed, middle)
		if err != nil {
			return found, false, err
		}
		if t.after(e) {
			high = middle
		} else {
			found, low = e, middle+1
		}
	}
	return found, low > 0, nil
}
