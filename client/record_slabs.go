package client

import "galgo"

const (
	slabBytes      = 64 << 10
	slabRecordsMax = 256
)

// recordSlabs copies records into memory that is allocated for many at once and never reused. All three slabs are
// replaced together, so that a kept record holds only one of each.
type recordSlabs struct {
	records []galgo.Record
	headers []galgo.RecordHeader
	bytes   []byte
}

func (s *recordSlabs) keep(r *galgo.Record) *galgo.Record {
	size := len(r.Key) + len(r.Value)
	for i := range r.Headers {
		size += len(r.Headers[i].Value)
	}
	if len(s.records) == cap(s.records) || len(s.headers)+len(r.Headers) > cap(s.headers) || len(s.bytes)+size > cap(s.bytes) {
		s.renew(size, len(r.Headers))
	}
	s.records = append(s.records, *r)
	kept := &s.records[len(s.records)-1]
	kept.Key, kept.Value, kept.Headers = carve(&s.bytes, r.Key), carve(&s.bytes, r.Value), carve(&s.headers, r.Headers)
	for i := range kept.Headers {
		kept.Headers[i].Value = carve(&s.bytes, kept.Headers[i].Value)
	}
	return kept
}

// renew makes room for one record of the given size, and for more like those in the last slabs.
func (s *recordSlabs) renew(size, headers int) {
	const headerBytes = 48
	seen := len(s.records) + 1
	usualSize, usualHeaders := (len(s.bytes)+size+seen-1)/seen, (len(s.headers)+headers+seen-1)/seen
	more := min(slabBytes/(1+usualSize+headerBytes*usualHeaders), slabRecordsMax-1)
	s.records = make([]galgo.Record, 0, 1+more)
	s.headers = make([]galgo.RecordHeader, 0, headers+more*usualHeaders)
	s.bytes = make([]byte, 0, size+more*usualSize)
}

// carve returns a copy in a slab. An append to it cannot reach its neighbour, and nil stays nil.
func carve[T any](slab *[]T, from []T) []T {
	if from == nil {
		return nil
	}
	start := len(*slab)
	*slab = append(*slab, from...)
	return (*slab)[start:len(*slab):len(*slab)]
}
