package restore

import (
	"errors"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/sys/clock"
)

// plainSeries returns a series without a key, whose backup 1 is that of an empty cluster at 5 µs.
func plainSeries(t *testing.T, manifestTime int64) (objstore.Store, *archive.Series) {
	store, view := memstore.New(clock.System{}, nil), newCatalog(t, "root").m.View()
	if err := archive.Create(t.Context(), store, 1, nil, nil); err != nil {
		t.Fatal(err)
	}
	series, _ := archive.Open(t.Context(), store, 1, nil)
	m := archive.Manifest{ID: archive.ID{Series: 1, Number: 1}, Time: time.UnixMicro(manifestTime)}
	index := &archive.Index{Time: 5, State: view.EncodeState(), Clients: view.EncodeClients()}
	if err := errors.Join(series.WriteIndex(t.Context(), m.IndexObject(), index), series.WriteManifest(t.Context(), &m)); err != nil {
		t.Fatal(err)
	}
	return store, series
}

func TestANodeWithAKeyRestoresPlaintextOnlyOnRequest(t *testing.T) {
	store, series := plainSeries(t, 5)
	key, _ := cipher.NewKey(make([]byte, cipher.KeySize))
	s := NewService(Options{
		URL: "memory", OpenStore: func(string) (objstore.Store, error) { return store, nil }, Keys: cipher.NewRing(key),
		Metadata: newCatalog(t, "admin"), Clock: clock.System{},
	})
	var source metadata.RestoreSource
	if _, _, err := s.planRequest(t.Context(), &adminapi.RestoreRequest{}, &source); err == nil || !strings.Contains(err.Error(), "--allow-unencrypted") {
		t.Errorf("got %v, want a refusal that names the flag", err)
	}
	if _, _, err := s.planRequest(t.Context(), &adminapi.RestoreRequest{AllowUnencrypted: true}, &source); err != nil {
		t.Error(err)
	}
	source.Encrypted = true
	if _, err := readTimeline(t.Context(), store, series, &source); !errors.Is(err, archive.ErrCorrupt) {
		t.Errorf("a series that was encrypted when the restore began: %v", err)
	}
}

func TestAManifestMustHaveTheTimeOfItsIndex(t *testing.T) {
	store, series := plainSeries(t, 6)
	if _, err := readTimeline(t.Context(), store, series, &metadata.RestoreSource{Backup: 1}); !errors.Is(err, archive.ErrCorrupt) {
		t.Errorf("got %v", err)
	}
}

// smallDisk is a node that has only a disk.
type smallDisk struct {
	Local
	free uint64
}

func (d smallDisk) CheckImportSpace(n uint64) error {
	if n > d.free {
		return disk.ErrNoSpace
	}
	return nil
}

func TestARestoreThatDoesNotFitOnTheDiskIsRefused(t *testing.T) {
	source, h := newCatalog(t, "root"), newHistory(t, 0, 0).sent(3, 500_000)
	source.create("orders", 1)
	view := source.m.View()
	p, _ := view.Partition(source.topic("orders"), 0)
	h.Group = p.Group
	m := archive.Manifest{ID: archive.ID{Series: 1, Number: 2}, Time: time.UnixMicro(5)}
	index := &archive.Index{Time: 5, State: view.EncodeState(), Clients: view.EncodeClients(), Partitions: []archive.Partition{h.Partition}}
	h.must(errors.Join(h.series.WriteIndex(t.Context(), m.IndexObject(), index), h.series.WriteManifest(t.Context(), &m)))

	enough := h.Bytes() + readBytesMax
	for _, free := range []uint64{enough - 1, enough} {
		target := newCatalog(t, "admin")
		_, err := NewService(Options{
			URL: "memory", OpenStore: func(string) (objstore.Store, error) { return h.store, nil }, Metadata: target, Local: smallDisk{free: free},
			Clock: clock.System{}, Random: rand.Uint64, Log: slog.New(slog.DiscardHandler),
		}).Start(t.Context(), adminapi.RestoreRequest{Backup: m.ID.String()})
		refused := errors.Is(err, disk.ErrNoSpace) && strings.Contains(err.Error(), "has 1.5 MB") && strings.Contains(err.Error(), "make room")
		if r := target.m.View().Restore(); refused != (free < enough) || r.Running() == refused {
			t.Errorf("with %d of %d bytes: got %v, and the phase %v", free, enough, err, r.Phase)
		}
	}
}
