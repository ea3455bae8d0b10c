package segment

import "testing"

func TestOnlyGapsWidenARange(t *testing.T) {
	l := segmentList{
		{base: 0, last: 9},
		{base: 10, last: 99, removed: 90},
		{base: 100, last: 101},
		{base: 102, last: 199, removed: 98},
		{base: 200, last: 209, removed: 10, edition: 7},
		{base: 210, last: 219, removed: 8, edition: 7},
	}
	for _, c := range []struct{ from, end, want uint64 }{
		{215, 220, 215}, {200, 220, 200}, {199, 220, 101}, {198, 220, 100}, {197, 220, 9}, {50, 220, 0}, {99, 102, 9}, {150, 0, 150},
	} {
		if got := l.widenByGaps(c.from, c.end); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
