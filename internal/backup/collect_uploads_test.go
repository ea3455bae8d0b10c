package backup

import (
	"context"
	"strings"
	"testing"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/storage/objstore/storetest"
)

var wholeRestore = []metadata.RestoreStep{metadata.RestoreBegin, metadata.RestoreImport, metadata.RestoreOpen}

func TestOnlyWhatCannotReturnIsGone(t *testing.T) {
	segments := []archive.Segment{{Base: 10}, {Base: 20, Edition: 5}}
	x := &archive.Index{Partitions: []archive.Partition{
		{Group: 1, Generation: 1, First: 15, Next: 40, Segments: segments}, {Group: 2, Next: 40, Segments: segments, Partial: true}, {Group: 3, First: 7, Next: 7},
	}}
	for n, gone := range map[[4]uint64]bool{ // group, generation, base, edition
		{4, 0, 0, 0}: true, {5, 0, 0, 0}: false, {2, 0, 0, 0}: false, {3, 0, 0, 0}: true, {3, 0, 7, 0}: false,
		{1, 0, 50, 0}: true, {1, 2, 0, 0}: false, {1, 1, 0, 0}: true, {1, 1, 10, 0}: false, {1, 1, 40, 0}: false,
		{1, 1, 20, 0}: true, {1, 1, 30, 4}: true, {1, 1, 20, 5}: false, {1, 1, 20, 6}: false,
	} {
		if isGone(archive.SegmentName{Group: n[0], Generation: n[1], Base: n[2], Edition: n[3]}, x, 4) != gone {
			t.Errorf("%v should be gone: %t", n, gone)
		}
	}
}

func TestAnUploadStaysWhileABackupNamesIt(t *testing.T) {
	n := newTierNode(t)
	old := n.upload(1, 0)
	n.mustBackUp(false)
	n.propose(metadata.BackupOp{Step: metadata.BackupPin, Number: 2})
	adopted := n.upload(1, 1)
	n.segments[2] = n.segments[1]
	live := n.upload(1, 2)
	n.mustBackUp(false)
	n.expect("in a pinned backup", old, true)
	n.propose(metadata.BackupOp{Step: metadata.BackupUnpin, Number: 2})
	n.mustBackUp(false)
	n.expect("after that has expired", old, false)
	n.expect("in another partition", adopted, true)
	n.expect("in its partition", live, true)
	if packs := n.objects("/packs/"); len(packs) > 0 {
		t.Errorf("uploads are packed too: %q", packs)
	}
}

func TestASlowCollectorDeletesNothingInDoubt(t *testing.T) {
	for name, meanwhile := range map[string]func(*tierNode, *collector){
		"nothing":          func(*tierNode, *collector) {},
		"a restore begins": func(n *tierNode, _ *collector) { n.restore(metadata.RestoreBegin) },
		"a restore ends":   func(n *tierNode, _ *collector) { n.restore(wholeRestore...) },
		"a new series": func(n *tierNode, c *collector) {
			n.propose(metadata.BackupOp{Step: metadata.BackupInit, Series: c.records.Series})
			n.segments = nil
			n.mustBackUp(false)
		},
		"no quorum": func(_ *tierNode, c *collector) {
			c.fresh = func(context.Context) (*metadata.View, error) { return nil, ErrNoQuorum }
		},
		"a copy signs": func(n *tierNode, _ *collector) { n.clone().mustOwn() },
		"an expired manifest stays": func(n *tierNode, c *collector) {
			n.must(c.series.WriteManifest(t.Context(), &archive.Manifest{ID: archive.ID{Number: 1}}))
		},
		"a kept index is lost": func(_ *tierNode, c *collector) {
			c.records.Kept = append([]metadata.Backup{{Index: metadata.BackupObject{Number: 1}}}, c.records.Kept...)
		},
	} {
		n := newTierNode(t)
		dead, c := n.withGarbage()
		meanwhile(n, &c)
		t.Log(name, c.collectUploads(t.Context(), n.store))
		n.expect("after "+name, dead, name != "nothing")
	}
}

func TestNoUploadGoesBeforeABackupFollowsTheRestore(t *testing.T) {
	n := newTierNode(t)
	n.restore(metadata.RestoreBegin)
	dead, c := n.withGarbage()
	n.restore(metadata.RestoreImport, metadata.RestoreOpen)
	n.must(c.collectUploads(t.Context(), n.store))
	n.expect("with a backup from during the restore", dead, true)
	n.mustBackUp(false)
	n.expect("with a later one", dead, false)
}

func TestABorrowerKeepsUploadsThroughALostMount(t *testing.T) {
	n := newTierNode(t)
	dead, c := n.withGarbage()
	n.must(archive.Loan{Lender: c.series.ID(), Borrower: 7}.Write(t.Context(), n.store))
	storetest.WithEachUnmount(t, 18, func(t *testing.T, store *storetest.Unmounted) {
		store.Store = n.store
		c.series, _ = archive.Open(t.Context(), store, c.series.ID(), nil)
		store.Begin()
		_ = c.collectUploads(t.Context(), store)
	})
	n.uploaded = 1
	if n.mustBackUp(false); n.uploaded > 0 {
		t.Error("the next backup reads all indexes again")
	}
	if n.expect("with a borrower", dead, true); !strings.Contains(n.ExpiryFailure(), "galgo store release 0000000000000007") {
		t.Errorf("the failure is %q", n.ExpiryFailure())
	}
}

func TestAClosedPartitionKeepsOnlyWhatItMayHaveAdopted(t *testing.T) {
	for _, c := range []struct{ restored, seen, kept bool }{{false, false, false}, {true, true, false}, {true, false, true}} {
		n := newTierNode(t)
		if !c.seen {
			n.closed = 2
			n.propose(metadata.BackupOp{Step: metadata.BackupInit, Series: n.View().Backups().Series})
			n.mustBackUp(true)
		}
		if c.restored {
			n.restore(wholeRestore...)
		}
		dead := n.upload(1, 0)
		n.upload(1, 1)
		n.closed = 2
		n.mustBackUp(true)
		n.expect("beside a closed partition", dead, c.kept)
	}
}

func TestANewSeriesBorrowsUntilNothingRefersToTheOld(t *testing.T) {
	n := newTierNode(t)
	expect := func(when string, want int) {
		t.Helper()
		if got := n.objects("/borrowers/"); len(got) != want {
			t.Fatalf("%s, the borrowers are %q", when, got)
		}
	}
	n.upload(1, 0)
	n.propose(metadata.BackupOp{Step: metadata.BackupInit, Series: n.View().Backups().Series})
	n.closed = 2
	n.mustBackUp(true)
	expect("in a new series", 1)
	n.upload(1, 0)
	n.mustBackUp(true)
	expect("while a partition is closed", 1)
	n.closed, n.segments[2] = 0, nil
	n.restore(metadata.RestoreBegin)
	n.mustBackUp(false)
	expect("during a restore", 1)
	n.restore(metadata.RestoreImport, metadata.RestoreOpen)
	n.mustBackUp(false)
	expect("in the end", 0)

	n.propose(metadata.BackupOp{Step: metadata.BackupInit, Series: n.View().Backups().Series})
	n.mustBackUp(false)
	n.propose(metadata.BackupOp{Step: metadata.BackupPin, Number: n.View().Backups().Last})
	n.upload(1, 0)
	n.mustBackUp(false)
	expect("while a backup refers to it", 1)
}
