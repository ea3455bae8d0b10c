package backup

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/storage/objstore/storetest"
	"galgo/internal/sys/clock"
)

// newAttempt returns one whose base has the groups 1 and 2, each with a message in the pack of its number.
func newAttempt(t *testing.T, store objstore.Store) *attempt {
	ctx := t.Context()
	if err := archive.Create(ctx, store, 1, nil, nil); err != nil {
		t.Fatal(err)
	}
	series, err := archive.Open(ctx, store, 1, nil)
	x, index := &archive.Index{Time: 2}, archive.Object{Number: 2}
	for _, group := range []uint64{1, 2} {
		pack := series.NewPack(archive.Object{Number: group}, nil)
		b, _ := batch.Append(nil, []galgo.Message{{Payload: []byte("m")}})
		batch.Batch(b).Stamp(0, 0, 1)
		extent, _ := pack.Append(nil, b)
		extent.Pack, err = pack.Pack(), errors.Join(err, series.WritePack(ctx, pack))
		x.Partitions = append(x.Partitions, archive.Partition{Group: group, Next: 1, Time: 1, Segments: []archive.Segment{{Extents: []archive.Extent{extent}}}})
	}
	if err := errors.Join(err, series.WriteIndex(ctx, index, x)); err != nil {
		t.Fatal(err)
	}
	return &attempt{Options: &Options{Log: slog.New(slog.DiscardHandler)}, series: series, records: metadata.Backups{Base: metadata.BackupObject(index)}}
}

// A partial backup takes over what the base has of a partition. If an attempt took the base for lost, no later backup would
// have those messages.
func TestAnAttemptKeepsItsBaseThroughALostMount(t *testing.T) {
	for name, test := range map[string]struct {
		lost string
		kept [2]bool
	}{
		"nothing is lost":   {kept: [2]bool{true, true}},
		"a pack is lost":    {lost: "/packs/0000000002", kept: [2]bool{true, false}},
		"the index is lost": {lost: "/indexes/"},
	} {
		t.Run(name, func(t *testing.T) {
			loaded := 0
			storetest.WithEachUnmount(t, 8, func(t *testing.T, store *storetest.Unmounted) {
				objects := memstore.New(clock.System{}, nil)
				store.Store = objects
				a := newAttempt(t, store)
				for _, name := range objects.Names() {
					if test.lost != "" && strings.Contains(name, test.lost) {
						objects.Remove(name)
					}
				}
				store.Begin()
				if err := a.loadBase(t.Context()); err != nil {
					if !strings.Contains(err.Error(), "mounted") {
						t.Error(err)
					}
					return
				}
				loaded++
				new(scrubber).scrub(t.Context(), a.series, a.base, a.Log)
				for i, kept := range test.kept {
					if carried := a.base.carryOver(&metadata.Partition{Group: uint64(i + 1)}); kept != (carried.Next == 1) {
						t.Errorf("a partial backup would have %+v", carried)
					}
				}
			})
			if loaded == 0 {
				t.Error("no attempt has loaded its base")
			}
		})
	}
}
