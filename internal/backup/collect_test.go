package backup

import (
	"strings"
	"testing"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/sys/clock"
)

// newSeries returns a series in memory that has the owners with these numbers.
func newSeries(t *testing.T, owners ...uint64) *archive.Series {
	store := memstore.New(clock.System{}, nil)
	if err := archive.Create(t.Context(), store, 1, nil, nil); err != nil {
		t.Fatal(err)
	}
	series, _ := archive.Open(t.Context(), store, 1, nil)
	for _, number := range owners {
		if err := series.WriteOwner(t.Context(), archive.Object{Number: number}); err != nil {
			t.Fatal(err)
		}
	}
	return series
}

func TestTheCollectorNeedsAnOwnerAndLeavesOne(t *testing.T) {
	records := metadata.Backups{Last: 30, Attempts: []metadata.BackupAttempt{{Number: 30}}} // The store has refused its owner.
	if err := (collector{clock.System{}, newSeries(t), records, nil}).collect(t.Context(), true); err == nil {
		t.Error("it collects in a series that shows no owner")
	}
	series := newSeries(t, 1, 2)
	if err := (collector{clock.System{}, series, records, nil}).collect(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	if left, _ := series.List(t.Context(), archive.Owners); len(left) != 1 || left[0].Number != 2 {
		t.Errorf("the owners %v are left", left)
	}
}

func TestAnUnreadableIndexKeepsOnlyThePacksThatItMayNeed(t *testing.T) {
	ctx, series := t.Context(), newSeries(t, 1)
	for number := range uint64(3) {
		if err := series.WritePack(ctx, series.NewPack(archive.Object{Number: number + 1}, nil)); err != nil {
			t.Fatal(err)
		}
	}
	lost, newest := metadata.BackupObject{Number: 2}, metadata.BackupObject{Number: 4}
	if err := series.WriteIndex(ctx, archive.Object(newest), &archive.Index{Time: 1}); err != nil {
		t.Fatal(err)
	}
	records := metadata.Backups{Last: 4, Attempts: []metadata.BackupAttempt{{Number: 1}}, Base: newest, Kept: []metadata.Backup{{Index: lost}, {Index: newest}}}
	err := collector{clock.System{}, series, records, nil}.collect(ctx, true)
	if err == nil || !strings.Contains(err.Error(), "up to backup 2") {
		t.Errorf("got %v", err)
	}
	left, err := series.List(ctx, archive.Packs)
	if err != nil || len(left) != 2 || left[0].Number != 1 || left[1].Number != 2 {
		t.Errorf("the packs %v are left: %v", left, err)
	}
}
