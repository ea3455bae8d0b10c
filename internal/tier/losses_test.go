package tier

import (
	"errors"
	"slices"
	"testing"
	"time"

	"galgo/internal/cluster/peer"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

func TestNodesShareTheirLosses(t *testing.T) {
	other, u := New(Options{Clock: clock.System{}}), goldenRequest.upload
	s := New(Options{Clock: clock.System{}, Peers: Peers{
		Responsive: func(node membership.NodeID) bool { return node == 7 },
		Call: func(_ membership.NodeID, _ peer.Channel, _ uint8, head, _ []byte, done func([]byte, error)) func() {
			other.HandleCall(head, func(b []byte) { done(b, nil) })
			return func() {}
		},
	}})
	now := time.Now()
	other.table.end(check, task{new(replica), &partition.SealedSegment{Info: partition.SegmentInfo{Upload: u}}}, now, now, errLost)
	other.publish(new(plan), now)
	if got := s.LostUploads(t.Context()); !slices.Equal(got, []partition.Upload{u}) {
		t.Errorf("the lost uploads are %+v", got)
	}
	if s.SuspectEverywhere(u); !s.mover.trust.isSuspect(u) || !other.mover.trust.isSuspect(u) {
		t.Error("a node does not suspect the upload")
	}
}

func TestALossIsRetriedSoonAndAtItsBlock(t *testing.T) {
	store, table, now := newStore(t), newTaskTable(), time.Now()
	n := newNode(t, store, "a")
	n.do(upload, evict)
	flip(store, ".3")
	lost := task{new(replica), &n.segment}
	for try := range 20 {
		err := n.try(recall)
		if !errors.Is(err, errLost) || try > 0 && n.recalled.written != nil {
			t.Fatalf("try %d has read %d bytes: %v", try, len(n.recalled.written), err)
		}
		table.end(recall, lost, now, now, err)
	}
	if len(table.start(recall, []task{lost}, now.Add(2*pauseMax))) != 1 {
		t.Error("the recall still pauses")
	}
	newNode(t, store, "a").do(upload)
	n.do(recall)
}
