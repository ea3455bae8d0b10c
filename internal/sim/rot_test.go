package sim

import (
	"testing"

	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// A damaged disk owes no op from the first placed batch on that nothing vouches for.
func TestHeadsEndBeforeWhatNothingVouchesFor(t *testing.T) {
	w, d := byHand(t), memdisk.New(memdisk.Options{})
	log, _, err := wal.Open(d, logDir(0), wal.Options{FileSize: wal.FileSizeMin})
	if err != nil {
		t.Fatal(err)
	}
	var last vsr.Header
	placed := func(synced bool) wal.Record {
		p := &vsr.Prepare{Header: vsr.Header{Group: handGroup, Op: last.Op + 1, Parent: last.Identity}}
		p.Finalize()
		last = p.Header
		return wal.Record{Kind: wal.KindDirect, Group: handGroup, Header: &p.Header, BodyRef: &wal.BodyRef{Synced: synced}}
	}
	for i, step := range []struct {
		rec  wal.Record
		want vsr.Op
	}{
		{placed(true), 1}, {placed(false), 1}, {placed(false), 1},
		{wal.Record{Kind: wal.KindDirectSynced, Group: handGroup, Op: 2}, 2},
		{wal.Record{Kind: wal.KindTruncate, Group: handGroup, Op: 1}, 1},
	} {
		err := log.Write([]wal.Record{step.rec}, true)
		if got := w.heads(&node{disk: d, shards: 1}, d)[handGroup].op; err != nil || got != step.want {
			t.Errorf("after record %d: op %d, %v; want op %d", i, got, err, step.want)
		}
	}
}
