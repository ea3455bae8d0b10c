package restore

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/storage/objstore/storetest"
	"galgo/internal/sys/clock"
)

func TestChoiceOfBackups(t *testing.T) {
	store := memstore.New(clock.System{}, nil)
	add := func(id archive.SeriesID, hours ...int64) {
		if err := archive.Create(t.Context(), store, id, nil, nil); err != nil {
			t.Fatal(err)
		}
		series, _ := archive.Open(t.Context(), store, id, nil)
		for i, hour := range hours {
			m := archive.Manifest{ID: archive.ID{Series: id, Number: uint64(i + 1)}, Time: time.Unix(hour*3600, 0)}
			if err := errors.Join(series.WriteIndex(t.Context(), m.IndexObject(), &archive.Index{}), series.WriteManifest(t.Context(), &m)); err != nil {
				t.Fatal(err)
			}
		}
	}
	at := func(hour int64) time.Time { return time.Unix(hour*3600, 0) }
	want := func(r adminapi.RestoreRequest, own archive.SeriesID, want string) {
		t.Helper()
		list, err := choose(t.Context(), clock.System{}, store, &r, metadata.Backups{Series: uint64(own), Kept: []metadata.Backup{{Index: metadata.BackupObject{Number: 99}}}})
		got := ""
		for _, c := range list.choices {
			s := c.apply(metadata.RestoreSource{})
			got += fmt.Sprintf("[%d: %d..%d at %d]", s.Series, s.Earlier, s.Backup, s.Time/3600e6)
		}
		if err == nil && got != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %s, %v; want %s", r, got, err, want)
		}
	}
	want(adminapi.RestoreRequest{}, 0, "has no backups")
	add(1, 10, 20, 30)
	want(adminapi.RestoreRequest{}, 0, "[1: 0..3 at 30]")
	want(adminapi.RestoreRequest{Stream: "s"}, 0, "[1: 0..3 at 30][1: 0..2 at 20][1: 0..1 at 10]")
	want(adminapi.RestoreRequest{Stream: "s", Backup: " 2"}, 0, "[1: 0..2 at 20]")
	want(adminapi.RestoreRequest{Backup: "4"}, 0, "no readable backup 4")
	want(adminapi.RestoreRequest{Backup: "newest"}, 0, "is not the id of a backup")
	want(adminapi.RestoreRequest{At: at(5)}, 0, "[1: 0..1 at 5]")
	want(adminapi.RestoreRequest{At: at(20)}, 0, "[1: 0..2 at 20]")
	want(adminapi.RestoreRequest{At: at(25)}, 0, "[1: 2..3 at 25]")
	want(adminapi.RestoreRequest{At: at(35)}, 0, "5h0m0s earlier. With --backup 0000000000000001-3 and")
	want(adminapi.RestoreRequest{At: at(35)}, 1, "run galgo backup create")
	want(adminapi.RestoreRequest{At: at(30)}, 0, "[1: 0..3 at 30]")
	storetest.WithEachUnmount(t, 8, func(t *testing.T, unmounted *storetest.Unmounted) {
		unmounted.Store = store
		unmounted.Begin()
		list, err := choose(t.Context(), clock.System{}, unmounted, &adminapi.RestoreRequest{At: at(25)}, metadata.Backups{})
		if err != nil {
			if !strings.Contains(err.Error(), "mounted") {
				t.Error(err)
			}
		} else if s := list.choices[0].apply(metadata.RestoreSource{}); s.Earlier != 2 || s.Backup != 3 {
			t.Errorf("it chooses the backups %d and %d", s.Earlier, s.Backup)
		}
	})

	add(2, 40)
	storetest.WithEachUnmount(t, 8, func(t *testing.T, unmounted *storetest.Unmounted) {
		unmounted.Store = store
		unmounted.Begin()
		_, err := choose(t.Context(), clock.System{}, unmounted, &adminapi.RestoreRequest{}, metadata.Backups{})
		if text := fmt.Sprint(err); !strings.Contains(text, "mounted") && !strings.Contains(text, "several clusters") {
			t.Errorf("got %v, want a refusal", err)
		}
	})
	want(adminapi.RestoreRequest{}, 2, "several clusters")
	want(adminapi.RestoreRequest{Backup: "1"}, 0, "several clusters")
	want(adminapi.RestoreRequest{Backup: "2"}, 2, "[1: 0..2 at 20]")
	want(adminapi.RestoreRequest{Stream: "s"}, 2, "[2: 0..1 at 40]")
	want(adminapi.RestoreRequest{Stream: "s", At: at(25)}, 2, "[1: 2..3 at 25]")
	want(adminapi.RestoreRequest{Backup: "0000000000000001-1", At: at(25)}, 2, "[1: 2..3 at 25]")
	want(adminapi.RestoreRequest{Stream: "s", At: at(35)}, 2, "other series, which --backup selects: 0000000000000002-1")

	for _, index := range []string{"0000000002", "0000000003"} {
		if err := store.Delete(t.Context(), "0000000000000001/indexes/"+index+"-0000000000000000"); err != nil {
			t.Fatal(err)
		}
	}
	want(adminapi.RestoreRequest{Stream: "s", At: at(25)}, 1, "[1: 1..3 at 25]")

	if err := store.Put(t.Context(), "0000000000000002/manifests/0000000002", []byte("cut short")); err != nil {
		t.Fatal(err)
	}
	want(adminapi.RestoreRequest{Stream: "s"}, 2, "manifests/0000000002")
	want(adminapi.RestoreRequest{Backup: "3"}, 2, "[1: 0..3 at 30]")
	want(adminapi.RestoreRequest{Backup: "0000000000000001-1"}, 2, "[1: 0..1 at 10]")
	want(adminapi.RestoreRequest{Backup: "0000000000000001-4"}, 2, "no readable backup")
}
