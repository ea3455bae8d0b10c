package records

import (
	"bytes"

	"galgo/internal/mirror/source"
)

// Reader returns the records of a fetch response that a consumer with read_committed gets. It is reusable.
type Reader struct {
	from     response
	records  fetchedRecords // of the batch that is not popped yet
	position uint64
}

// Reset begins with the response to a fetch of an offset. limit bounds a batch without compression.
func (r *Reader) Reset(records []byte, aborted []source.Aborted, offset uint64, limit int) {
	r.from.reset(records, aborted, limit)
	r.records, r.position = fetchedRecords{}, offset
}

// Position returns the offset that a consumer would fetch next.
func (r *Reader) Position() uint64 { return r.position }

// Next returns nil after the last record. A record is valid until the next call.
func (r *Reader) Next() (*Fetched, error) {
	for all := &r.records; ; {
		for !all.batch.hidden && all.scan() {
			if all.Offset >= r.position {
				r.position = all.Offset + 1
				return &all.Fetched, nil
			}
		}
		if all.err != nil {
			return nil, r.from.located(all.err)
		}
		r.from.pop(&all.batch)
		if r.position, *all = max(r.position, all.batch.end), (fetchedRecords{}); !r.from.more() {
			return nil, nil
		}
		all.batch, all.err = r.from.peek()
		if all.batch.hidden = all.batch.hidden || all.batch.end <= r.position; all.err == nil && !all.batch.hidden {
			*all = r.from.recordsOf(&all.batch)
		}
	}
}

// Size returns the bytes of key, value and headers with their lengths.
func (f *Fetched) Size() int { return len(f.fields) }

// Key returns nil if the record has none.
func (f *Fetched) Key() []byte {
	key, _, _ := cutBytes(f.fields)
	return key
}

// IsTombstone reports whether the value is null.
func (f *Fetched) IsTombstone() bool {
	_, rest, _ := cutBytes(f.fields)
	value, _, ok := cutBytes(rest)
	return ok && value == nil
}

// Difference names the first of time, key, value and headers in which two records differ. It is empty if there is none.
func (f *Fetched) Difference(other *Fetched) string {
	a, b := f.fields, other.fields
	same := func() bool { // The lengths may be padded.
		x, restA, okA := cutBytes(a)
		y, restB, okB := cutBytes(b)
		a, b = restA, restB
		return okA && okB && (x == nil) == (y == nil) && bytes.Equal(x, y)
	}
	switch {
	case f.Time != other.Time:
		return "time"
	case bytes.Equal(a, b):
		return ""
	case !same():
		return "key"
	case !same():
		return "value"
	}
	n, a, okA := cutNumber(a)
	m, b, okB := cutNumber(b)
	equal := okA && okB && n == m
	for equal && len(a)+len(b) > 0 {
		equal = same()
	}
	if !equal {
		return "headers"
	}
	return ""
}
