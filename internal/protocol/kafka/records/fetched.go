package records

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"galgo/internal/message/compression"
	"galgo/internal/message/record"
	"galgo/internal/mirror/source"
)

// offsetMax keeps the offsets of a source within those that a partition imports.
const offsetMax = 1 << 61

// fetchedBatch is a batch of a fetch response. Unlike a produced one, it may lack any of its records.
type fetchedBatch struct {
	Produced
	base, end   uint64 // the offsets that it covers
	size        int
	leaderEpoch int32
	appendTime  bool // all records have maxTime
	maxTime     int64
	hidden      bool // it is a control batch, or aborted
	native      bool // see nativeMagic
}

// response iterates over the batches that a fetch with read_committed has returned for one partition.
type response struct {
	rest     []byte
	end      uint64           // of the previous batch
	limit    int              // of a batch without compression
	aborted  []source.Aborted // those that have not begun, the latest first
	aborting map[int64]bool   // the producers that are within an aborted transaction
	plain    []byte
	native   bool // such batches are accepted
}

func (r *response) reset(records []byte, aborted []source.Aborted, limit int) {
	if clear(r.aborting); r.aborting == nil {
		r.aborting = map[int64]bool{}
	}
	r.rest, r.end, r.limit, r.aborted, r.plain = records, 0, limit, append(r.aborted[:0], aborted...), keptBuffer(r.plain)
	slices.SortFunc(r.aborted, func(a, b source.Aborted) int { return cmp.Compare(b.First, a.First) })
}

func keptBuffer(b []byte) []byte {
	if cap(b) > compression.SmallMax {
		return nil
	}
	return b[:0]
}

// sizeOfFirst returns 0 if the first batch is cut off.
func sizeOfFirst(records []byte) int {
	if len(records) <= atMagic || uint64(be.Uint32(records[atLength:])) > uint64(len(records)-atLeaderEpoch) {
		return 0
	}
	return atLeaderEpoch + int(be.Uint32(records[atLength:]))
}

func (r *response) more() bool { return sizeOfFirst(r.rest) > 0 }

// peek validates the header and the checksum of the next batch. It returns the same until pop is called.
func (r *response) peek() (b fetchedBatch, err error) {
	raw := r.rest[:sizeOfFirst(r.rest)]
	switch format := r.rest[atMagic]; {
	case format < magic:
		return b, invalid("it has the message format v%d of Kafka before 0.11, want v2; delete such records at the source, or copy the topic with MirrorMaker", format)
	case format > magic && !(format == nativeMagic && r.native):
		return b, invalid("it has the unknown message format v%d, want v2", format)
	case len(raw) < HeaderSize:
		return b, invalid("it has %d bytes, less than a header", len(raw))
	case be.Uint32(raw[atCRC:]) != crc32.Checksum(raw[atAttributes:], castagnoli):
		return b, fmt.Errorf("%w: its checksum does not match", ErrCorrupt)
	}
	// With a delete horizon, the base time is that horizon. The deltas refer to it all the same, so that bit needs no care.
	var p Produced
	attributes := p.readHeader(raw)
	base, offsets := be.Uint64(raw), int64(int32(be.Uint32(raw[atLastDelta:])))+1
	switch {
	case base < r.end || base > offsetMax:
		return b, invalid("its offset is not between %d and %d", r.end, uint64(offsetMax))
	case p.Count < 0 || int64(p.Count) > offsets:
		return b, invalid("it has %d records, and %d as its last offset delta", p.Count, offsets-1)
	case p.Codec > compression.Zstd:
		return b, invalid("there is no codec %d", p.Codec)
	}
	b = fetchedBatch{
		Produced: p, base: base, end: base + uint64(offsets), size: len(raw), leaderEpoch: int32(be.Uint32(raw[atLeaderEpoch:])),
		appendTime: attributes&appendTimeBit != 0, maxTime: int64(be.Uint64(raw[atMaxTime:])), hidden: attributes&controlBit != 0,
		native: raw[atMagic] == nativeMagic,
	}
	err = r.followTransactions(&b)
	return b, err
}

func (r *response) pop(b *fetchedBatch) { r.rest, r.end = r.rest[b.size:], b.end }

// located adds the offset of the next batch to its error.
func (r *response) located(err error) error {
	return fmt.Errorf("at offset %d, %w", int64(be.Uint64(r.rest)), err)
}

// followTransactions hides a producer's transactional batches from the first offset of an aborted transaction to its abort marker.
func (r *response) followTransactions(b *fetchedBatch) error {
	for n := len(r.aborted); n > 0 && r.aborted[n-1].First < int64(b.end); n-- {
		r.aborting[r.aborted[n-1].Producer], r.aborted = true, r.aborted[:n-1]
	}
	if b.Producer < 0 || !r.aborting[b.Producer] {
		return nil
	}
	if isMarker := b.hidden; !isMarker {
		b.hidden = b.Transactional
		return nil
	}
	all := r.recordsOf(b)
	if all.scan() {
		const abort = 0 // The key has a version and a type.
		key, _, _ := cutBytes(all.fields)
		if len(key) < 4 {
			return invalid("its control record has a key of %d bytes, want 4", len(key))
		}
		r.aborting[b.Producer] = be.Uint16(key[2:]) != abort
	}
	return all.err
}

// recordsOf returns the records of a batch, which are valid until the next call or peek.
func (r *response) recordsOf(b *fetchedBatch) fetchedRecords {
	all := fetchedRecords{batch: *b, next: b.base}
	if b.Count > 0 {
		all.rest, _, all.err = b.decompress(&r.plain, r.limit)
	}
	return all
}

// Fetched is a record as a consumer gets it.
type Fetched struct {
	Offset uint64
	Time   int64  // ms
	fields []byte // key, value and headers, not validated yet
}

// fetchedRecords iterates over the records of a batch, whose offsets need only ascend.
type fetchedRecords struct {
	Fetched
	batch fetchedBatch
	rest  []byte
	index int32
	next  uint64
	err   error
}

// scan moves to the next record. After false, see err.
func (s *fetchedRecords) scan() bool {
	b := &s.batch
	if s.err == nil && s.index == b.Count && len(s.rest) > 0 {
		s.err = invalid("%d bytes follow its last record", len(s.rest))
	}
	if s.err != nil || s.index == b.Count {
		return false
	}
	var r record.Sparse
	rest, ok := r.Cut(s.rest, b.baseTime)
	s.Fetched = Fetched{b.base + uint64(r.OffsetDelta), r.Time, r.Fields}
	if !ok || s.Offset < s.next || s.Offset >= b.end {
		s.err = refuseRecord(ErrInvalid, s.index, "is malformed, or has a wrong offset delta")
		return false
	}
	if b.appendTime {
		s.Time = b.maxTime
	}
	s.rest, s.index, s.next = rest, s.index+1, s.Offset+1
	return true
}

// cutNumber leaves no rest if it fails, and neither does cutBytes. So only the last of several calls needs a check.
func cutNumber(b []byte) (_ int64, rest []byte, ok bool) {
	v, n := binary.Varint(b)
	if n <= 0 {
		return 0, nil, false
	}
	return v, b[n:], true
}

// cutBytes returns nil for null.
func cutBytes(b []byte) (field, rest []byte, ok bool) {
	n, rest, ok := cutNumber(b)
	switch {
	case !ok || n < -1 || n > int64(len(rest)):
		return nil, nil, false
	case n < 0:
		return nil, rest, true
	}
	return rest[:n], rest[n:], true
}
