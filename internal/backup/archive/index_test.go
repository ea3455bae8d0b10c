package archive

import (
	"reflect"
	"testing"

	"galgo"
)

func segmentOf(base, next uint64) Segment {
	e := Extent{Pack: Pack{Size: 100}, Length: 10, Bytes: 5, First: base, Next: next, Last: BatchID{Base: base}}
	return Segment{Base: base, Sealed: true, Extents: []Extent{e}}
}

func TestAPartialPartitionEndsBeforeItsFirstMissingMessage(t *testing.T) {
	for name, c := range map[string]struct {
		first    uint64
		segments []Segment
		next     uint64
		kept     int
	}{
		"nothing":                  {0, nil, 0, 0},
		"a short segment":          {0, []Segment{segmentOf(0, 10), segmentOf(10, 15), segmentOf(20, 30)}, 15, 2},
		"no first segment":         {5, []Segment{segmentOf(10, 30)}, 5, 0},
		"only trimmed messages":    {5, []Segment{segmentOf(0, 3), segmentOf(10, 30)}, 5, 1},
		"no last segment":          {5, []Segment{segmentOf(0, 20)}, 20, 1},
		"an older state, complete": {0, []Segment{segmentOf(0, 30)}, 30, 1},
	} {
		p := Partition{Group: 1, First: c.first, Next: 30, Segments: c.segments, Partial: true, Offsets: []StoredOffset{{galgo.ConsumerSingle, 1, 29}}}
		x, err := decodeIndex((&Index{Time: 1, Partitions: []Partition{p, {Group: 2}}}).encode())
		if err != nil || !reflect.DeepEqual(x.Partitions, []Partition{p, {Group: 2}}) {
			t.Fatalf("%s: decoded as %+v, %v", name, x, err)
		}
		got := x.Partitions[0].Prefix()
		if got.Next != c.next || len(got.Segments) != c.kept || len(got.Offsets) > 0 && got.Offsets[0].Offset != c.next-1 || (len(got.Offsets) == 0) != (c.next == 0) {
			t.Errorf("%s: the prefix is %+v", name, got)
		}
		p.Partial = false
		if _, err := decodeIndex((&Index{Time: 1, Partitions: []Partition{p}}).encode()); (err == nil) != (c.next == 30) {
			t.Errorf("%s: without the mark: %v", name, err)
		}
	}
}
