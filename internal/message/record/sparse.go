package record

import "encoding/binary"

// Sparse is a record of a batch that may lack any of its records, as after compaction. Its key, value and headers are not parsed yet.
type Sparse struct {
	Time        int64 // ms
	OffsetDelta int64
	Fields      []byte
}

// Cut reads the first of some uncompressed records into r, and returns the others. ok is false if it is malformed.
func (r *Sparse) Cut(records []byte, baseTime int64) (rest []byte, ok bool) {
	size, at := varintAt(records, 0)
	body, end := bytesAt(records, at, size)
	if len(body) == 0 {
		return nil, false
	}
	timeDelta, at := longVarintAt(body, 1) // after the attributes
	r.OffsetDelta, at = varintAt(body, at)
	if at == invalid {
		return nil, false
	}
	r.Time, r.Fields = baseTime+timeDelta, body[at:]
	return records[end:], true
}

// Append encodes the record for a batch with a base time, and appends it to b.
func (r *Sparse) Append(b []byte, baseTime int64) []byte {
	var space [1 + 2*binary.MaxVarintLen64]byte
	head := binary.AppendVarint(binary.AppendVarint(space[:1], r.Time-baseTime), r.OffsetDelta)
	b = binary.AppendVarint(b, int64(len(head)+len(r.Fields)))
	return append(append(b, head...), r.Fields...)
}

// Parse returns the record as it was at an index of the batch that its producer has sent. Its Size is that of the fields.
func (r *Sparse) Parse(index uint32) (e Encoded) {
	e.index, e.Size, e.Time = index, len(r.Fields), r.Time
	size, at := varintAt(r.Fields, 0)
	e.Key, at = bytesAt(r.Fields, at, size)
	size, at = varintAt(r.Fields, at)
	e.Value, at = bytesAt(r.Fields, at, size)
	e.headers.rest = r.Fields
	e.headers.moveTo(at)
	return e
}
