package segment

import (
	"reflect"
	"testing"
)

func TestTally(t *testing.T) {
	compacted, gap, whole := &segment{size: 1, last: 99, removed: 90}, &segment{size: 1, base: 100, last: 999, removed: 900}, &segment{size: 1, base: 1000, last: 1099}
	for _, tt := range []struct {
		from, to uint64
		hidden   Ranges
		want     Tally
	}{
		{0, 1100, nil, Tally{Certain: 110}},
		{500, 1050, Ranges{{1010, 1030}}, Tally{Certain: 30}},
		{2, 1100, nil, Tally{100, Ranges{{2, 100}}, 10}},
		{0, 100, Ranges{{5, 7}}, Tally{0, Ranges{{0, 100}}, 10}},
		{1060, 1050, nil, Tally{}},
	} {
		if got := (segmentList{compacted, gap, whole}).tally(tt.from, tt.to, tt.hidden); !reflect.DeepEqual(*got, tt.want) {
			t.Errorf("%d to %d without %v: got %+v, want %+v", tt.from, tt.to, tt.hidden, *got, tt.want)
		}
	}
}
