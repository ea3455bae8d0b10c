package cache

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/sys/clock"
)

const (
	roundTrip     = 50 * time.Millisecond
	segmentBlocks = 100
)

type slowStore struct {
	*memstore.Store
	hangs  atomic.Bool // once
	blocks atomic.Int64
	gets   atomic.Int64
}

func (s *slowStore) Get(ctx context.Context, name string, limit int64) ([]byte, error) {
	time.Sleep(roundTrip)
	s.gets.Add(1)
	return s.Store.Get(ctx, name, limit)
}

func (s *slowStore) ReadAt(ctx context.Context, name string, offset int64, into ...[]byte) error {
	if time.Sleep(roundTrip); s.hangs.Swap(false) {
		<-ctx.Done()
		return ctx.Err()
	}
	s.blocks.Add(int64(len(into)))
	return s.Store.ReadAt(ctx, name, offset, into...)
}

// rig has a block of about 4 KiB for each offset.
type rig struct {
	*Cache
	t          *testing.T
	store      *slowStore
	segments   []partition.ColdSegment
	batches    [][]byte
	unreadable atomic.Int32
}

func withRig(t *testing.T, segments int, memory int64, test func(*testing.T, *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, store: &slowStore{Store: memstore.New(clock.System{}, func() uint64 { return 1 })}}
		r.must(archive.Create(t.Context(), r.store, 1, nil, nil))
		series, err := archive.Open(t.Context(), r.store, 1, nil)
		r.must(err)
		for range segments {
			r.upload(series)
		}
		r.Cache = New(Options{Catalog: archive.NewCatalog(r.store, nil), Clock: clock.System{}, Bytes: memory, Unreadable: func(partition.Upload, error) { r.unreadable.Add(1) }})
		defer time.Sleep(time.Minute)
		defer r.Close()
		test(t, r)
	})
}

func (r *rig) must(err error) {
	if r.t.Helper(); err != nil {
		r.t.Error(err)
	}
}

func (r *rig) upload(series *archive.Series) {
	base, layout := len(r.batches), partition.UploadLayout{BlockShift: 12, PieceShift: 16}
	builder := archive.NewMapBuilder(layout)
	for range segmentBlocks {
		b, err := batch.Append(nil, []galgo.Message{{ID: galgo.MessageID{1}, Payload: make([]byte, 3700)}})
		r.must(err)
		batch.Batch(b).Stamp(0, uint64(len(r.batches)), uint64(len(r.batches)+1))
		builder.Add(b)
		r.batches = append(r.batches, b)
	}
	m := builder.Finish()
	u := partition.Upload{Series: 1, Group: 1, Base: uint64(base), Sum: m.Sum(), Pieces: m.Pieces(), Layout: layout}
	r.must(series.WriteMap(r.t.Context(), u, m))
	for n := range m.Pieces() {
		r.must(series.WritePiece(r.t.Context(), u, m, n, nil, func(i int) ([]byte, error) { return r.batches[base+i], nil }))
	}
	r.segments = append(r.segments, partition.ColdSegment{Upload: u, Next: uint64(len(r.batches)), Size: m.Bytes(0, segmentBlocks)})
}

// read waits at most so many times.
func (r *rig) read(offset, waits int) error {
	for ahead := r.segments[offset/segmentBlocks:]; ; waits-- {
		b, err := r.Block(partition.ColdQuery{ColdSegment: ahead[0], Offset: uint64(offset)})
		if p, pending := errors.AsType[*partition.Pending](err); pending && waits > 0 {
			woken := clock.NewSignal()
			p.Watch(woken.Notify)
			<-woken
			continue
		}
		if err == nil {
			defer b.Pin.Release()
			if r.Advance(b, b.Next, ahead); !bytes.Equal(b.Batches, r.batches[offset]) {
				r.t.Errorf("offset %d has other bytes", offset)
			}
		}
		return err
	}
}

func TestReplayLoadsEachBlockOnceAndAhead(t *testing.T) {
	withRig(t, 20, 512<<10, func(t *testing.T, r *rig) {
		r.store.gets.Store(0)
		began, before := time.Now(), r.store.Counts().Reads
		if r.must(r.read(0, 2)); time.Since(began) != 3*roundTrip {
			t.Errorf("the first block takes %v", time.Since(began))
		}
		for offset := range r.batches {
			r.must(r.read(offset, 2))
		}
		if got := int(r.store.gets.Load()); got != 1+len(r.segments) {
			t.Errorf("the marker and %d maps take %d requests", len(r.segments), got)
		}
		trips, reads := int(time.Since(began)/roundTrip), r.store.Counts().Reads-before
		if t.Log(trips, "round trips"); trips > len(r.batches)/24 || reads > len(r.batches)/4 || int(r.store.blocks.Load()) != len(r.batches) {
			t.Errorf("%d blocks take %d round trips, and %d requests for %d blocks", len(r.batches), trips, reads, r.store.blocks.Load())
		}
	})
}

// In the smaller cache, each map and each block exceeds its pool.
func TestEveryReaderGetsItsBlockUnderPressure(t *testing.T) {
	for memory, most := range map[int64]int64{1 << 10: 24 << 10, 256 << 10: 256 << 10} {
		withRig(t, 10, memory, func(t *testing.T, r *rig) {
			var readers sync.WaitGroup
			for i := range 1000 {
				readers.Go(func() {
					if r.must(r.read(i*37%1000, 2)); r.Stats().Bytes > most {
						t.Errorf("a cache of %d bytes holds %d", memory, r.Stats().Bytes)
					}
				})
			}
			readers.Wait()
		})
	}
}

// Queues and other nodes ask again after a pause that is longer than a load.
func TestReadersThatDoNotWaitGetTheirBlocks(t *testing.T) {
	withRig(t, 10, 1<<10, func(t *testing.T, r *rig) {
		var served [10]bool
		for range 4 * len(served) {
			for i := range served {
				served[i] = served[i] || r.read(i*segmentBlocks, 0) == nil
			}
			time.Sleep(3 * roundTrip)
		}
		if slices.Contains(served[:], false) {
			t.Errorf("of readers that queue up, served: %v", served)
		}
	})
	withRig(t, 2, 1<<10, func(t *testing.T, r *rig) {
		var served [2]bool
		for i := range 40 {
			served[i%2] = served[i%2] || r.read(i%2*segmentBlocks, 0) == nil
			time.Sleep(3 * roundTrip)
		}
		if !served[0] || !served[1] {
			t.Errorf("served: %v", served)
		}
	})
}

func TestReadersThatReturnLateDelayNobody(t *testing.T) {
	withRig(t, 2, 1<<10, func(t *testing.T, r *rig) {
		r.must(r.read(2*segmentBlocks-1, 2))
		for range 3 {
			time.Sleep(time.Second)
			r.read(0, 0)
			began := time.Now()
			if r.must(r.read(2*segmentBlocks-1, 2)); time.Since(began) > 3*roundTrip {
				t.Errorf("the other reader waits %v", time.Since(began))
			}
		}
	})
}

func TestStoreThatIsAwayLosesNothing(t *testing.T) {
	for _, faults := range []memstore.Faults{{Away: true}, {Denied: true}, {Empty: true}} {
		withRig(t, 1, 1<<20, func(t *testing.T, r *rig) {
			for _, offset := range []int{0, 50} { // before and after the series is open
				time.Sleep(time.Second)
				r.store.SetFaults(faults)
				err := r.read(offset, 3)
				if _, pending := errors.AsType[*partition.Pending](err); !pending || r.Stats().Failure == "" || r.unreadable.Load() > 0 {
					t.Errorf("%+v: %v, %+v", faults, err, r.Stats())
				}
				r.store.SetFaults(memstore.Faults{})
				if r.must(r.read(offset, 3)); r.Stats().Failure != "" {
					t.Error("the failure stays")
				}
			}
		})
	}
}

func TestLostObjectIsReportedUntilItIsBack(t *testing.T) {
	for i, suffix := range []string{".map", ".0", ".map", ".0"} {
		withRig(t, 1, 1<<20, func(t *testing.T, r *rig) {
			for _, name := range r.store.Names() {
				if object, _ := r.store.Object(name); strings.HasSuffix(name, suffix) {
					if r.store.Remove(name); i >= 2 {
						r.store.SetObject(name, make([]byte, len(object)))
					}
					time.AfterFunc(time.Second, func() { r.store.SetObject(name, object) })
				}
			}
			err := r.read(0, 2)
			if _, pending := errors.AsType[*partition.Pending](err); err == nil || pending || r.unreadable.Load() != 1 {
				t.Errorf("case %d: %v, reported %d times", i, err, r.unreadable.Load())
			}
			time.Sleep(2 * unreadableAge)
			r.must(r.read(0, 2))
		})
	}
}

func TestCorruptBlockSparesTheOthersOfItsRequest(t *testing.T) {
	withRig(t, 1, 1<<20, func(t *testing.T, r *rig) {
		for _, name := range r.store.Names() {
			if object, _ := r.store.Object(name); strings.HasSuffix(name, ".4") {
				object[len(object)/4]++
				r.store.SetObject(name, object)
			}
		}
		var failed []int
		for offset := range r.batches {
			if r.read(offset, 2) != nil {
				failed = append(failed, offset)
			}
		}
		if time.Sleep(time.Minute); len(failed) != 1 || r.blocks.requests != 0 {
			t.Errorf("offsets %v fail, and %d requests remain", failed, r.blocks.requests)
		}
	})
}

func TestRequestThatHangsIsRepeated(t *testing.T) {
	withRig(t, 1, 1<<20, func(_ *testing.T, r *rig) {
		r.store.hangs.Store(true)
		r.must(r.read(0, 2))
	})
}

func TestWithoutAStoreTheErrorNamesTheSetting(t *testing.T) {
	_, err := New(Options{Clock: clock.System{}}).Block(partition.ColdQuery{})
	if _, pending := errors.AsType[*partition.Pending](err); !pending || !strings.Contains(err.Error(), "store.url") {
		t.Error(err)
	}
}
