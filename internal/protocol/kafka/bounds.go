package kafka

import (
	"errors"
	"reflect"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// kmsg makes a struct of each entry of a list, and a map of each set of unknown tags, though they may have two bytes on the
// wire. These bounds keep that from taking the memory of the node.
const (
	entriesMax       = 1 << 16 // in all lists of a request
	answerEntriesMax = 1 << 19
	entrySize        = 256 // about what an entry takes, with that of the answer
	growthMax        = 128 // bytes that one byte of a body is decoded to
	// A Produce has no more entries than its batches explain: each has 61 bytes and more.
	produceEntriesFree = 16
	produceEntryBytes  = 32
)

var (
	errCutShort = errors.New("the request ends before its fields do")
	errEntries  = errors.New("the lists of the request have too many entries: ask for less at a time")
)

// decodedMax is how much room a request takes until its entries are counted.
func decodedMax(key int16, size int) int64 {
	if key == kmsg.Produce.Int16() {
		return int64(size)
	}
	return int64(size) * growthMax
}

// decodeBody reads a body, and counts its entries. A Produce may be too long to decode it first.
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
	switch s.tags(); {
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
	if s.entries += n; s.entries > s.most {
		return 0
	}
	return n
}

// length reads that of a list or of bytes. Null is 0.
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
