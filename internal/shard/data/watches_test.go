package data

import (
	"slices"
	"testing"

	"galgo/internal/storage/disk/memdisk"
)

// A watch wakes exactly once: when enough bytes have arrived, or when the group is removed.
func TestWatch(t *testing.T) {
	d, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	arrived := d.PartitionStats(1).Snapshot().Arrived
	var one, two, far, stopped, none int
	d.Watch(1, arrived+1, func() { one++ })
	d.Watch(1, 2*arrived+1, func() { two++ })
	d.Watch(1, 1<<40, func() { far++ })
	d.Watch(1, arrived+1, func() { stopped++ })()
	d.Watch(2, 0, func() { none++ })
	want := func(what string, a, b, c int) {
		t.Helper()
		if one != a || two != b || far != c || stopped != 0 || none != 1 {
			t.Errorf("%s: woken %d, %d, %d times, want %d, %d, %d; after its end %d, without a group %d", what, one, two, far, a, b, c, stopped, none)
		}
	}
	drive(d, exec)
	want("nothing", 0, 0, 0)
	stored(t, d, exec, 1, 10)
	want("a message", 1, 0, 0)
	stored(t, d, exec, 1, 10)
	want("another one", 1, 1, 0)
	d.Remove(1, false)
	want("the end of the group", 1, 1, 1)
	drive(d, exec)
	want("afterwards", 1, 1, 1)
}

func TestWatchesWakeOldestFirst(t *testing.T) {
	d, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	d.Create(spec(1))
	var woken []int
	for i := range 50 {
		d.Watch(1, 1, func() { woken = append(woken, i) })
	}
	stored(t, d, exec, 1, 10)
	if len(woken) != 50 || !slices.IsSorted(woken) {
		t.Errorf("woken in the order %v", woken)
	}
}
