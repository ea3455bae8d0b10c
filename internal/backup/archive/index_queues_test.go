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
