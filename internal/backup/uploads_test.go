package backup

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/partition"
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
}

func TestAClosedPartitionKeepsItsUploads(t *testing.T) {
	n := newTierNode(t)
	n.upload(2, 0)
	n.mustBackUp(false)
	n.closed = 2
	for _, next := range []uint64{1, 0} {
		n.mustBackUp(true)
		if p := n.index.Partitions[1]; p.HasState() || p.Prefix().Next != next || p.Segments[0].Uploaded == nil {
			t.Errorf("the partition is %+v, and should end at %d", p, next)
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
	p := newPlan(s, base{Index: n.index, uploads: uploadSet{known.Upload: nil, stale.Upload: nil}})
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
