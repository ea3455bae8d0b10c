package queue

import "testing"

func TestPinsSpanPagesAndOutlastChanges(t *testing.T) {
	const end = 9000
	q := &queue{next: end}
	for offset := uint64(0); offset < end; offset += 3 {
		q.sets[Dead].insert(Run{From: offset, To: offset + 2, State: Dead})
	}
	pins := (&Table{queues: []*queue{q}}).Pins(100, end)
	for offset := uint64(0); offset < end; offset += 2 {
		q.sets[Dead].remove(end-offset, end-offset+1)
	}
	pinned, want := make([]bool, end-100), uint64(0)
	pins.Mark(pinned, 100)
	for i, is := range pinned {
		offset := uint64(100 + i)
		if got, _ := pins.Pinned(100, offset); got != want || is != (offset%3 < 2) {
			t.Fatalf("offset %d is pinned: %t, and %d before it, want %d", offset, is, got, want)
		}
		want += bit(is)
	}
}
