package backup

import (
	"errors"
	"testing"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/storage/objstore/memstore"
)

func (n *tierNode) mustOwn() {
	n.t.Helper()
	if id, err := n.OwnSeries(n.t.Context()); err != nil || id != n.series().ID() {
		n.t.Fatalf("the own series is %v: %v", id, err)
	}
}

func TestACopyShowsItselfBeforeItUploads(t *testing.T) {
	n := newTierNode(t)
	n.mustOwn()
	n.clone().mustOwn()
	if _, err := n.OwnSeries(t.Context()); !errors.Is(err, errShared) || !n.View().Backups().Requested {
		t.Errorf("the original gets %v, and the records %+v", err, n.View().Backups())
	}
}

func TestSignaturesDisturbNoAttempt(t *testing.T) {
	n := newTierNode(t)
	n.propose(metadata.BackupOp{Step: metadata.BackupBegin, Number: 2})
	before := n.View().Backups()
	for range 40 {
		n.restart()
		n.mustOwn()
	}
	if _, err := checkOwners(t.Context(), n.series(), before, n.o.freshView); err != nil {
		t.Error(err)
	}
	if r := n.View().Backups(); !r.Running || r.Requested || r.Last != 2 {
		t.Errorf("the records are %+v", r)
	}
	n.o.WatchInterval = time.Hour
	requests := n.store.Counts().Requests()
	if _, err := n.OwnSeries(t.Context()); err != nil || n.store.Counts().Requests() != requests {
		t.Errorf("it looks again at once: %v", err)
	}
}

func TestOwnSeriesNeedsAStoreThatTakesBackups(t *testing.T) {
	n := newTierNode(t)
	refused := func(when any) {
		t.Helper()
		if _, err := n.OwnSeries(t.Context()); err == nil {
			t.Errorf("it succeeds with %+v", when)
		}
	}
	for _, f := range []memstore.Faults{{Empty: true}, {Full: true}, {Drop: 1}} {
		n.store.SetFaults(f)
		refused(f)
	}
	n.store.SetFaults(memstore.Faults{})
	n.mustOwn()
	n.must(n.series().WritePlace(t.Context(), guardAt(1).place.object()))
	n.o.Fingerprint = guardAt(2).place
	refused("a copied directory")

	n.propose(metadata.BackupOp{Step: metadata.BackupInit, Series: n.View().Backups().Series})
	n.propose(metadata.BackupOp{Step: metadata.BackupBegin, Number: 2})
	n.propose(metadata.BackupOp{Step: metadata.BackupFail, Number: 2})
	if refused("no series"); !n.View().Backups().Requested {
		t.Error("no first backup is requested")
	}
	n.mustBackUp(false)
	n.mustOwn()
}

func TestARepeatedSignatureAddsNoOwner(t *testing.T) {
	n := newTierNode(t)
	for _, token := range []uint64{1, 2, 1} {
		n.propose(metadata.BackupOp{Step: metadata.BackupSign, Series: n.View().Backups().Series, Token: token})
	}
	if got := n.View().Backups().Attempts; len(got) != 3 {
		t.Errorf("the owners are %v", got)
	}
}

func TestAnIdleCopyBecomesABorrower(t *testing.T) {
	inVirtualTime(t, func(n *tierNode) {
		n.upload(1, 0)
		n.clone().mustOwn()
		go n.Run(n.t.Context())
		go n.Announce(n.t.Context(), func() bool { return true })
		if time.Sleep(5 * time.Second); len(n.objects("/borrowers/")) != 1 {
			n.t.Errorf("the store has %q", n.store.Names())
		}
	})
}
