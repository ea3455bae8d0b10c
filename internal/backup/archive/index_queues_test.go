package archive

import (
	"reflect"
	"strings"
	"testing"
)

func TestQueuesEndTheIndex(t *testing.T) {
	for golden, first := range map[string]Partition{
		"\x00\x00\x02\x01q":             {Group: 1},
		"\x01\x00\x01\x00\x00\x02\x01q": {Group: 1, Partial: true, Transactional: true},
	} {
		x := &Index{Time: 1, Partitions: []Partition{first, {Group: 2, Queues: []byte("q")}}}
		if got, err := decodeIndex(x.encode()); err != nil || !reflect.DeepEqual(got.Partitions, x.Partitions) || !strings.HasSuffix(string(x.encode()), golden) {
			t.Errorf("%q decodes as %+v, %v", x.encode(), got, err)
		}
	}
}

func TestThinnedOffsetsFollowAllOtherLists(t *testing.T) {
	x := &Index{Time: 1, Partitions: []Partition{{Group: 1}, {Group: 2, First: 9, Next: 9, Thinned: 7}}}
	got, err := decodeIndex(x.encode())
	if err != nil || !reflect.DeepEqual(got.Partitions, x.Partitions) || !strings.HasSuffix(string(x.encode()), "\x00\x00\x00\x02\x07") {
		t.Errorf("%q decodes as %+v, %v", x.encode(), got, err)
	}
}
