package backup

import (
	"slices"
	"testing"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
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
	earlier.Partial = true // It may have been carried over from before the power loss.
	if got := (base{local: true}).extentsOf(earlier, again, 0); len(got) != 0 {
		t.Errorf("another batch in a partial partition is taken for %v", got)
	}
}

func TestAPartitionWithoutAStateKeepsWhatTheStoreHas(t *testing.T) {
	pack := archive.Pack{Size: 1}
	earlier := archive.Partition{Group: 7, ID: 2, Next: 1, Segments: []archive.Segment{{Extents: []archive.Extent{{Pack: pack, Next: 1}}}}}
	from := base{Index: &archive.Index{Partitions: []archive.Partition{earlier}}, stored: map[archive.Pack]bool{pack: true}}
	known := &metadata.Partition{Group: 7, ID: 2}
	if p := from.carryOver(known); !p.Partial || p.Next != 1 || len(p.Segments) != 1 || from.Partitions[0].Partial {
		t.Errorf("the partition is %+v", p)
	}
	if p := from.carryOver(&metadata.Partition{Group: 8, ID: 3}); !p.Partial || p.Group != 8 || p.ID != 3 {
		t.Errorf("a new partition is %+v", p)
	}
	if p := from.carryOver(&metadata.Partition{Group: 7, PurgeGeneration: 1}); len(p.Segments) > 0 {
		t.Error("purged messages are carried over")
	}
	if from.stored = nil; len(from.carryOver(known).Segments) > 0 {
		t.Error("an extent of a lost pack is carried over")
	}
}

func TestExtentsAreUploadedAgainOnlyToBecomeFewer(t *testing.T) {
	for _, c := range []struct {
		extents  int
		bytes    uint64
		packSize int
		kept     int
	}{
		{smallExtentsMax, smallExtent - 1, defaultPackSize, 0},
		{smallExtentsMax - 1, 1, defaultPackSize, smallExtentsMax - 1},
		{smallExtentsMax, smallExtent, defaultPackSize, smallExtentsMax},
		{smallExtentsMax, 100, 1 << 10, 0},
		{smallExtentsMax, 1 << 10, 1 << 10, smallExtentsMax},
	} {
		if kept := len(withoutSmallEnd(slices.Repeat([]archive.Extent{{Bytes: c.bytes}}, c.extents), c.packSize)); kept != c.kept {
			t.Errorf("%+v: %d extents are kept", c, kept)
		}
	}
}
