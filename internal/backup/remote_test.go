package backup

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/cluster/peer"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/storage/space"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// markedNode has a state for every group, whatever its marks are.
type markedNode struct{ emptyNode }

func (markedNode) Marked(groups []uint64, done func([]*partition.Export, []bool)) {
	done([]*partition.Export{partition.NewRemoteExport(partition.Manifest{}, 0, nil, nil)}, make([]bool, len(groups)))
}

func TestMarksBelongToOneCutAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := NewHolder(markedNode{emptyNode{onMark: func() {}}}, clock.System{})
		send := func(request []byte) { h.HandleCall(request, func([]byte) {}) }
		mark := func(token uint64) { send(markRequest{token, []replica.Head{{Group: 1}}}.encode()) }
		expect := func(when string, token uint64, want byte) {
			t.Helper()
			if got := h.serveStates(stateRequest{token, []uint64{1}})[0]; got != want {
				t.Errorf("%s, cut %d gets status %d, want %d", when, token, got, want)
			}
		}
		for _, token := range []uint64{7, 8} {
			send(holdRequest{token, holdMin}.encode())
			mark(token)
		}
		expect("after a later cut", 7, stateMissing)
		mark(7)
		send(markRequest{token: 7}.encode())
		expect("after late requests of an earlier cut", 8, statePresent)
		for range 3 {
			time.Sleep(markLease / 2)
			expect("while it asks", 8, statePresent)
		}
		time.Sleep(2 * markLease)
		expect("after its lease", 8, stateMissing)
	})
}

type diskState struct {
	level    space.Level
	headroom uint64
}

type fakeDisk struct{ atomic.Pointer[diskState] }

func (d *fakeDisk) Level() space.Level { return d.Load().level }
func (d *fakeDisk) Headroom() uint64   { return d.Load().headroom }

func TestMarksEndBeforeTheyFillTheDisk(t *testing.T) {
	for _, states := range [][]diskState{ // Only the last of each ends the marks.
		{{space.Ample, 1000}, {space.Ample, 500}, {space.Ample, 499}},
		{{space.Low, 1000}, {space.Ample, 2000}, {space.Low, 500}, {space.Low, 499}},
		{{space.Full, 0}, {space.Critical, 0}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var d fakeDisk
			d.Store(&states[0])
			h := NewHolder(markedNode{emptyNode{onMark: func() {}}}, clock.System{})
			h.WatchDisk(&d, slog.New(slog.DiscardHandler))
			h.HandleCall(holdRequest{7, holdMin}.encode(), func([]byte) {})
			h.HandleCall(markRequest{7, []replica.Head{{Group: 1}}}.encode(), func([]byte) {})
			for i := range states {
				d.Store(&states[i])
				time.Sleep(time.Second)
				if kept := h.serveStates(stateRequest{7, []uint64{1}})[0] == statePresent; kept != (i < len(states)-1) {
					t.Errorf("after %+v the state is kept: %t", states[:i+1], kept)
				}
			}
		})
	}
}

func TestBatchesOfAnotherNodeAreVerified(t *testing.T) {
	sent, err := batch.Append(nil, []galgo.Message{{Payload: []byte("payload")}})
	if err != nil {
		t.Fatal(err)
	}
	c := cutter{NewHolder(nil, clock.System{}), Cluster{Call: func(_ membership.NodeID, _ peer.Channel, _ uint8, _, _ []byte, done func([]byte, error)) func() {
		done(sent, nil)
		return func() {}
	}}}
	state := c.remoteExport(context.Background(), 1, 0, 1, remoteState{manifest: partition.Manifest{Segments: make([]partition.SegmentInfo, 1)}})
	read := func(offset uint64) error {
		return state.Read(0, 0, offset, uint64(len(sent)), func(batch.Batch) error { return nil })
	}
	if err := read(0); err != nil {
		t.Fatal(err)
	}
	if read(1) == nil {
		t.Error("the batch of another offset is taken")
	}
	sent[len(sent)-1] ^= 1
	if read(0) == nil {
		t.Error("a batch with a flipped bit is taken")
	}
}
