package backup

import (
	"errors"
	"log/slog"
	"testing"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/batch"
	"galgo/internal/clock"
	"galgo/internal/metadata"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/storage/objstore/storetest"
)

// A partial backup takes over what the base has of a partition. If an attempt took the base for lost, no later backup would
// have those messages.
func TestAnAttemptKeepsItsBaseThroughALostMount(t *testing.T) {
	storetest.WithEachUnmount(t, 7, func(t *testing.T, store *storetest.Unmounted) {
		ctx, log := t.Context(), slog.New(slog.DiscardHandler)
		store.Store = memstore.New(clock.System{}, nil)
		if err := archive.Create(ctx, store, 1, nil, nil); err != nil {
			t.Fatal(err)
		}
		series, _ := archive.Open(ctx, store, 1, nil)
		pack, index := series.NewPack(archive.Object{Number: 1}, nil), archive.Object{Number: 1}
		b, _ := batch.Append(nil, []galgo.Message{{Payload: []byte("m")}})
		batch.Batch(b).Stamp(0, 0, 1)
		extent, _ := pack.Append(nil, b)
		extent.Pack = pack.Pack()
		x := &archive.Index{Time: 2, Partitions: []archive.Partition{{Group: 9, Next: 1, Time: 1, Segments: []archive.Segment{{Extents: []archive.Extent{extent}}}}}}
		if err := errors.Join(series.WritePack(ctx, pack), series.WriteIndex(ctx, index, x)); err != nil {
			t.Fatal(err)
		}

		store.Begin()
		a := &attempt{Options: &Options{Log: log}, series: series, records: metadata.Backups{Base: metadata.BackupObject(index)}}
		if err := a.loadBase(ctx); err != nil {
			if archive.IsPermanent(err) {
				t.Errorf("the error is about the backup: %v", err)
			}
			return
		}
		new(scrubber).scrub(ctx, series, a.base, log)
		if carried := a.base.carryOver(&metadata.Partition{Group: 9}); carried.Next != 1 {
			t.Errorf("a partial backup would have %+v", carried)
		}
	})
}
