package kafka

import (
	"errors"
	"reflect"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// kmsg allocates a struct for each list entry and a map for each set of unknown tags, although
// these may take only two bytes on the wire. These limits keep a small request from exhausting the
// node's memory.
const (
	entriesMax         = 1 << 16 // in all lists of a request
	responseEntriesMax = 1 << 19
	entrySize          = 256 // approximate memory of an entry, including its entry in the response
	growthMax          = 128 // maximum decoded bytes per byte of a body
	// The entries of a Produce request are limited by its size, because each batch has at least 61
	// bytes.
	produceEntriesFree = 16
	produceEntryBytes  = 32
)

var (
	errCutShort = errors.New("the request is truncated")
	errEntries  = errors.New("the arrays of the request have too many entries: split it into smaller requests")
)

// decodedMax returns the memory to reserve for a request until its entries are counted.
func decodedMax(key int16, size int) int64 {
	if key == kmsg.Produce.Int16() {
		return int64(size)
	}
	return int64(size) * growthMax
}

// decodeBody decodes a body and counts its entries. A Produce request can be large, so its entries
// are counted before it is decoded.
func decodeBody(body kmsg.Request, src []byte) (entries int, err error) {
	produce, long := body.(*kmsg.ProduceRequest)
	if long {
		if entries, err = skimProduce(produce, src); err != nil {
			return 0, err
		}
	}
	if body.ReadFrom(src) != nil {
		return 0, errCutShort
	}
	if !long && len(src) > smallFrame {
		entries = countEntries(reflect.ValueOf(body).Elem())
	}
	if entries > entriesMax {
		return 0, errEntries
	}
	return entries, nil
}

func countEntries(v reflect.Value) (n int) {
	switch {
	case v.Type() == reflect.TypeFor[kmsg.Tags]():
		return v.Addr().Interface().(*kmsg.Tags).Len()
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			n += countEntries(v.Field(i))
		}
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8:
		for i := range v.Len() {
			n += 1 + countEntries(v.Index(i))
		}
	}
	return n
}

// skimProduce counts topics, partitions and tags without allocating.
func skimProduce(q *kmsg.ProduceRequest, src []byte) (entries int, err error) {
	s := skimmer{Reader: kbin.Reader{Src: src}, flexible: q.IsFlexible(), most: min(produceEntriesFree+len(src)/produceEntryBytes, entriesMax)}
	if q.Version >= 3 {
		s.text() // transactional id
	}
	s.Span(2 + 4) // acks, timeout
	for range s.count(s.length()) {
		if q.Version >= 13 {
			s.Uuid()
		} else {
			s.text()
		}
		for range s.count(s.length()) {
			s.Int32()
			s.Span(s.length())
			s.tags()
		}
		s.tags()
	}
	s.tags()
	switch {
	case s.entries > s.most:
		return 0, errEntries
	case !s.Ok():
		return 0, errCutShort
	}
	return s.entries, nil
}

type skimmer struct {
	kbin.Reader
	flexible      bool
	entries, most int
}

// count returns n, or 0 once there are too many entries.
func (s *skimmer) count(n int) int {
	s.entries += n
	if s.entries > s.most {
		return 0
	}
	return n
}

// length reads the length of an array or a byte string. Null counts as 0.
func (s *skimmer) length() int {
	if s.flexible {
		return max(0, int(s.Uvarint())-1)
	}
	return max(0, int(s.Int32()))
}

func (s *skimmer) text() {
	if s.flexible {
		s.Span(s.length())
		return
	}
	s.Span(max(0, int(s.Int16())))
}

func (s *skimmer) tags() {
	if !s.flexible {
		return
	}
	for range s.count(int(s.Uvarint())) {
		s.Uvarint()
		s.Span(int(s.Uvarint()))
	}
}
