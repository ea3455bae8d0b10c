package restore

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// distantStore takes its time for each object.
type distantStore struct{ objstore.Store }

const latency = 500 * time.Millisecond

func (s distantStore) Get(ctx context.Context, name string, limit int64) ([]byte, error) {
	if !clock.Sleep(ctx, clock.System{}, latency) {
		return nil, context.Cause(ctx)
	}
	return s.Store.Get(ctx, name, limit)
}

// The default expiry keeps 110 backups. Time is virtual here.
func TestASearchOfAllBackupsFitsIntoARequest(t *testing.T) {
	store, series := plainSeries(t, 5)
	c := newCatalog(t, "root")
	c.create("deleted", 0)
	for number := uint64(2); number <= 110; number++ {
		if number == 4 {
			c = newCatalog(t, "root")
		}
		m := archive.Manifest{ID: archive.ID{Series: 1, Number: number}, Time: time.UnixMicro(5)}
		index := &archive.Index{Time: 5, State: c.m.View().EncodeState(), Clients: c.m.View().EncodeClients()}
		if err := errors.Join(series.WriteIndex(t.Context(), m.IndexObject(), index), series.WriteManifest(t.Context(), &m)); err != nil {
			t.Fatal(err)
		}
	}
	// The zstd decoder is shared with other tests, so its channel must not be made in the bubble.
	if _, err := series.ReadIndex(t.Context(), archive.Object{Number: 1}); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		s := NewService(Options{
			URL: "memory", OpenStore: func(string) (objstore.Store, error) { return distantStore{store}, nil },
			Metadata: c, Clock: clock.System{}, Random: func() uint64 { return 1 },
		})
		search := func(timeout time.Duration) (source metadata.RestoreSource, err error) {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			source.Stream = "shop"
			_, _, err = s.planRequest(ctx, &adminapi.RestoreRequest{Stream: "shop"}, &source)
			return source, err
		}
		if source, err := search(25 * time.Second); err != nil || source.Backup != 3 {
			t.Errorf("got backup %d, %v; want the newest that has the stream, 3", source.Backup, err)
		}
		if _, err := search(8*time.Second + latency/2); err == nil || !strings.Contains(err.Error(), "of 110 backups") || !strings.Contains(err.Error(), "--backup") {
			t.Errorf("got %v, want an error that says how far the search has come", err)
		}
	})
}
