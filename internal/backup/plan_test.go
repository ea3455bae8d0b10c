package backup

import (
	"testing"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/batch"
	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
)

// stateWith returns a partition that has one batch, with a timestamp.
func stateWith(t *testing.T, time uint64) (*partition.Export, batch.Batch) {
	t.Helper()
	store, err := segment.New(segment.Config{Group: 1, Disk: memdisk.New(memdisk.Options{})}, segment.Manifest{})
	if err != nil {
		t.Fatal(err)
	}
	b, err := batch.Append(nil, []galgo.Message{{Payload: []byte("a")}})
	if err != nil {
		t.Fatal(err)
	}
	batch.Batch(b).Stamp(0, 0, time)
	store.Append(segment.Batch{Op: 1, Body: b})
	return &partition.Export{Export: segment.NewExport(store, false)}, b
}

func TestAnExtentIsTakenOverOnlyIfItsLastBatchIsStillThere(t *testing.T) {
	same, b := stateWith(t, 1)
	again, _ := stateWith(t, 2) // A power loss has given out the offset again.
	extent := archive.Extent{Bytes: b.Length(), Next: 1, Last: archive.IDOf(b)}
	earlier := &archive.Partition{Segments: []archive.Segment{{Extents: []archive.Extent{extent}}}}
	if got := (base{}).extentsOf(earlier, same, 0); len(got) != 1 {
		t.Errorf("the same batch is uploaded again: %v", got)
	}
	if got := (base{}).extentsOf(earlier, again, 0); len(got) != 0 {
		t.Errorf("another batch at the same offset is taken for %v", got)
	}
}
