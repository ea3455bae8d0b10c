package backup

import (
	"bytes"
	"context"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/space"
	"galgo/internal/sys/clock"
)

func TestALostUploadIsPackedOrMakesTheBackupPartial(t *testing.T) {
	n := newTierNode(t)
	n.restore(wholeRestore...)
	n.upload(2, 0)
	n.store.Remove(n.objects("/segments/2/")[0])
	n.propose(metadata.BackupOp{Step: metadata.BackupInit, Series: n.View().Backups().Series})
	n.mustBackUp(true)
	if reason := n.View().Backups().Failure.Reason; !strings.Contains(reason, "/segments/2/") || !n.index.Partitions[1].Segments[0].Lost {
		t.Errorf("the failure is %q, and the index %+v", reason, n.index.Partitions)
	}
	dead := n.upload(1, 0)
	n.upload(1, 1)
	n.mustBackUp(true)
	n.expect("beside a lost piece", dead, false)
	n.local = true
	if n.mustBackUp(false); len(n.objects("/packs/")) != 1 {
		t.Error("the file is not packed")
	}
	n.local = false
	n.restart()
	n.mustBackUp(false)
}

func TestAClosedPartitionKeepsItsUploads(t *testing.T) {
	n := newTierNode(t)
	n.upload(2, 0)
	n.mustBackUp(false)
	n.closed = 2
	for _, lost := range []bool{false, true} {
		n.mustBackUp(true)
		if p := n.index.Partitions[1]; p.HasState() || p.Prefix().Next != 1 || p.Segments[0].Lost != lost {
			t.Errorf("the partition is %+v, and its upload should be lost: %t", p, lost)
		}
		n.store.Remove(n.objects("/segments/2/")[0])
	}
}

func TestAnIndexFromBeforeTheCutGainsNoUpload(t *testing.T) {
	n := newTierNode(t)
	known := n.upload(1, 0)
	n.mustBackUp(false)
	stale := n.upload(2, 0)
	s, err := cutter{Holder: n.o.Holder}.current(t.Context(), n.View())
	n.must(err)
	p := newPlan(s, base{Index: n.index, uploads: uploadSet{known.Upload: nil, stale.Upload: nil}}, defaultPackSize)
	if p.bytes > 0 || turnover(n.index, p.index) > 0 || turnover(nil, p.index) != known.Size {
		t.Errorf("the plan has %d bytes, and %+v", p.bytes, p.index.Partitions)
	}
}

var uploadedState = remoteState{status: statePresent, manifest: partition.Manifest{Next: 2, Segments: []partition.SegmentInfo{
	{Size: 9, Time: 1, Indexed: 2, Entries: 3, Sealed: true, Upload: partition.Upload{Series: 1, Group: 1, Pieces: 1, Layout: archive.DefaultLayout}}, {Base: 1, Last: 1},
}}}

func TestARemoteStateHasItsUploads(t *testing.T) {
	b := uploadedState.append(nil)
	tail := uploadedState.manifest.Segments[0].Upload.Append([]byte{1, 8: 2, 16: 3, 19: 0})
	if b[0] != 3 || !bytes.HasSuffix(b, append(tail, make([]byte, 92)...)) {
		t.Errorf("the format has changed: %x", b)
	}
	if got, err := decodeStates(b); err != nil || got[0].status != statePresent || !reflect.DeepEqual(got[0].manifest, uploadedState.manifest) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestARemoteStateHasTheShrinkageOfItsUploads(t *testing.T) {
	state := uploadedState
	state.manifest.Segments = slices.Clone(state.manifest.Segments)
	state.manifest.Segments[0].Shrinkage = 7
	b := state.append(nil)
	got, err := decodeStates(b)
	if err != nil || b[0] != 5 || !bytes.Equal(b[1:], append(uploadedState.append(nil)[1:], []byte{7, 15: 0}...)) || !reflect.DeepEqual(got[0].manifest, state.manifest) {
		t.Errorf("%x is decoded as %+v, %v", b, got, err)
	}
}

func TestASparsePackKeepsTheLastCopyOfALostUpload(t *testing.T) {
	n := newTierNode(t)
	for base := range uint64(2 * sparsePack) {
		n.segments[1] = append(n.segments[1], partition.SegmentInfo{Base: base, Last: base, Size: batchAt(base).Length(), Sealed: true})
	}
	n.upload(2, 0)
	n.store.Remove(n.objects("/segments/2/")[0])
	n.local = true
	n.mustBackUp(false)
	n.local, n.segments[1] = false, nil
	n.restart()
	n.mustBackUp(false)
}

// hookedStore calls a function before each listing and write.
type hookedStore struct {
	objstore.Store
	before func(name string) error
}

func (s hookedStore) List(ctx context.Context, dir string) ([]objstore.Entry, error) {
	if err := s.before(dir); err != nil {
		return nil, err
	}
	return s.Store.List(ctx, dir)
}

func (s hookedStore) Put(ctx context.Context, name string, data []byte) error {
	if err := s.before(name); err != nil {
		return err
	}
	return s.Store.Put(ctx, name, data)
}

func TestALenderThatRefusesIsReportedAndStopsNoBackup(t *testing.T) {
	n := newTierNode(t)
	lender := archive.SeriesID(n.upload(1, 0).Upload.Series)
	n.propose(metadata.BackupOp{Step: metadata.BackupInit, Series: uint64(lender)})
	for _, refused := range []string{"/", "/borrowers/", "/nothing"} {
		n.o.Store = hookedStore{n.store, func(name string) error {
			if strings.HasPrefix(name, lender.String()+refused) {
				return objstore.ErrRefused
			}
			return nil
		}}
		if n.mustBackUp(refused == "/"); (n.LoanFailure() == "") != (refused == "/nothing") {
			t.Errorf("without %s the failure is %q", refused, n.LoanFailure())
		}
	}
}

// backlogClock calls a function in each wait for a backlog.
type backlogClock struct {
	hastyClock
	meanwhile func()
}

func (c backlogClock) Wait(ctx context.Context, signal <-chan struct{}, deadline time.Time) bool {
	if signal == nil && time.Until(deadline) > pollInterval {
		c.meanwhile()
	}
	return c.hastyClock.Wait(ctx, signal, deadline)
}

func TestABackupWaitsWhileTheBacklogShrinks(t *testing.T) {
	for shrinks, packs := range map[bool]int{true: 0, false: 2} {
		n, waits := newTierNode(t), uint64(0)
		n.segments[1] = []partition.SegmentInfo{{Size: batchAt(0).Length(), Sealed: true}}
		n.segments[2], n.local, n.o.PackSize = n.segments[1], true, 1
		n.o.Clock = backlogClock{meanwhile: func() {
			if waits++; shrinks {
				n.upload(waits, 0)
			}
		}}
		if n.mustBackUp(false); len(n.objects("/packs/")) != packs {
			t.Errorf("the backlog shrinks: %t; the store has %q", shrinks, n.store.Names())
		}
	}
}

type evictingDisk struct{ room atomic.Uint64 }

func (*evictingDisk) Level() space.Level { return 0 }
func (d *evictingDisk) Headroom() uint64 { return d.room.Load() }

func TestACutIsRetriedOnADiskThatEvicts(t *testing.T) {
	inVirtualTime(t, func(n *tierNode) {
		var disk evictingDisk
		disk.room.Store(100)
		n.o.Holder.WatchDisk(&disk, n.o.Log)
		n.segments[1], n.local = []partition.SegmentInfo{{Size: batchAt(0).Length()}}, true
		n.o.Store = hookedStore{n.store, func(name string) error {
			if strings.Contains(name, "/packs/") {
				disk.room.Store(10)
				time.Sleep(2 * diskInterval)
			}
			return nil
		}}
		n.mustBackUp(false)
	})
}

func inVirtualTime(t *testing.T, test func(*tierNode)) {
	newTierNode(t) // What the codecs make at their first use must not belong to the bubble.
	synctest.Test(t, func(t *testing.T) {
		n := newTierNode(t)
		n.o.Clock = clock.System{}
		defer time.Sleep(time.Second) // for the guard of the disk
		test(n)
	})
}
