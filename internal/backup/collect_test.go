package backup

import (
	"strings"
	"testing"

	"galgo/internal/backup/archive"
	"galgo/internal/clock"
	"galgo/internal/metadata"
	"galgo/internal/storage/objstore/memstore"
)

func TestAnUnreadableIndexKeepsOnlyThePacksThatItMayNeed(t *testing.T) {
	ctx, store := t.Context(), memstore.New(clock.System{}, nil)
	if err := archive.Create(ctx, store, 1, nil, nil); err != nil {
		t.Fatal(err)
	}
	series, _ := archive.Open(ctx, store, 1, nil)
	for number := range uint64(3) {
		if err := series.WritePack(ctx, series.NewPack(archive.Object{Number: number + 1}, nil)); err != nil {
			t.Fatal(err)
		}
	}
	lost, newest := metadata.BackupObject{Number: 2}, metadata.BackupObject{Number: 4}
	if err := series.WriteIndex(ctx, archive.Object(newest), &archive.Index{Time: 1}); err != nil {
		t.Fatal(err)
	}
	records := metadata.Backups{Last: 4, Base: newest, Kept: []metadata.Backup{{Index: lost}, {Index: newest}}}
	err := collector{clock.System{}, series, records}.collect(ctx, true)
	if err == nil || !strings.Contains(err.Error(), "up to backup 2") {
		t.Errorf("got %v", err)
	}
	left, err := series.List(ctx, archive.Packs)
	if err != nil || len(left) != 2 || left[0].Number != 1 || left[1].Number != 2 {
		t.Errorf("the packs %v are left: %v", left, err)
	}
}
