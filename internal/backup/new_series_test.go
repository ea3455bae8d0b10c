package backup

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/sys/clock"
)

func TestASeriesStartsOnlyBesideTheColdData(t *testing.T) {
	for _, then := range []string{"mounted", "lost", "closed"} {
		n, bare := newTierNode(t), memstore.New(clock.System{}, rand.Uint64)
		old := archive.SeriesID(n.upload(1, 0).Upload.Series)
		n.must(bare.Put(t.Context(), old.String()+"/packs/late", nil))
		if then == "closed" {
			n.closed = 1
		} else {
			n.must(archive.Create(t.Context(), bare, old+1, nil, nil))
		}
		before := len(bare.Names())
		n.o.Store = bare
		n.propose(metadata.BackupOp{Step: metadata.BackupInit, Series: uint64(old)}) // as in a recovery
		n.backUp(t.Context(), n.View().Backups())
		if _, err := n.OwnSeries(t.Context()); err == nil || !strings.Contains(err.Error(), "--cold-data-lost") || len(bare.Names()) != before {
			t.Fatalf("%s: the tier gets %v, and the directory has %q", then, err, bare.Names())
		}
		if then == "lost" {
			n.store = bare
			n.must(n.ConfirmMount(t.Context()))
		}
		n.o.Store = n.store
		n.mustBackUp(then != "mounted")
		n.mustOwn()
	}
}

// unmounting becomes the directory beneath its mount at the first write.
type unmounting struct {
	objstore.Store
	beneath objstore.Store
}

func (s *unmounting) Put(ctx context.Context, name string, data []byte) error {
	s.Store = s.beneath
	return s.Store.Put(ctx, name, data)
}

func TestASeriesIsNoProofOfItsOwnMount(t *testing.T) {
	n := newTierNode(t)
	old := n.upload(1, 0).Upload.Series
	n.closed, n.o.Store = 1, &unmounting{n.store, memstore.New(clock.System{}, rand.Uint64)}
	n.propose(metadata.BackupOp{Step: metadata.BackupInit, Series: old})
	for attempt := range 2 { // The first one leaves its marker.
		n.backUp(t.Context(), n.View().Backups())
		if _, err := n.OwnSeries(t.Context()); err == nil || !strings.Contains(err.Error(), "--cold-data-lost") {
			t.Errorf("after attempt %d the tier gets %v", attempt, err)
		}
	}
}
