package tier

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/cluster/peer"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/storage/segment"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// node has one replica with one segment.
type node struct {
	Replicas
	*mover
	t         *testing.T
	segment   partition.SealedSegment
	state     *partition.Export
	content   []byte
	recalled  recallBuffer
	series    archive.SeriesID
	follows   bool
	contested bool
}

type recallBuffer struct{ written, synced []byte }

func (r *recallBuffer) Write(b []byte) error { r.written = append(r.written, b...); return nil }
func (r *recallBuffer) Sync() error          { r.synced = r.written; return nil }

func (n *node) Current(_ []uint64, done func([]*partition.Export)) {
	done([]*partition.Export{n.state})
}
func (n *node) Contest(uint64, partition.Position, uint64) { n.contested = true }

func (n *node) RecordUpload(u partition.Uploaded, done func(bool)) {
	n.segment.Upload = u.Upload
	done(true)
}

func (n *node) Evict(_ uint64, _ partition.Position, _ partition.Upload, _ bool, done func(bool)) {
	if !n.segment.Packed {
		n.segment.Residence, n.state = partition.Cold, nil
	}
	done(!n.segment.Packed)
}

func (n *node) Confirm(_ uint64, _ partition.Position, _ partition.Upload, done func(bool)) {
	n.segment.Confirmed = true
	done(true)
}

func (n *node) BeginRecall(_ uint64, _ partition.Position, done func(partition.Recall)) {
	n.recalled = recallBuffer{}
	done(&n.recalled)
}

func (n *node) EndRecall(_ uint64, _ partition.Recall, done func(bool)) {
	done(n.recalled.synced != nil)
}

func newStore(t *testing.T) *memstore.Store {
	store := memstore.New(clock.System{}, func() uint64 { return 0 })
	for _, id := range []archive.SeriesID{1, 2} {
		if err := archive.Create(t.Context(), store, id, nil, func(b []byte) { rand.Read(b) }); err != nil {
			t.Fatal(err)
		}
	}
	return store
}

func newNode(t *testing.T, store objstore.Store, letter string) *node {
	files, err := segment.New(segment.Config{Group: 1, Disk: memdisk.New(memdisk.Options{})}, segment.Manifest{})
	if err != nil {
		t.Fatal(err)
	}
	n := &node{t: t, series: 1}
	for i := range uint64(20) {
		b, _ := batch.Append(nil, []galgo.Message{{Payload: []byte(strings.Repeat(letter, 1+int(i*i*i)))}})
		batch.Batch(b).Stamp(0, i, 1+i)
		files.Append(segment.Batch{Op: 1 + i, Body: b})
		n.content = append(n.content, b...)
	}
	n.state, n.segment.Info = &partition.Export{Export: segment.NewExport(files, false)}, files.At(0)
	n.mover = newMover(&Options{
		Catalog: archive.NewCatalog(store, nil), OwnSeries: func(context.Context) (archive.SeriesID, error) { return n.series, nil }, Layout: testLayout,
		Spend: func(uint64) uint64 { return 0 }, Replicas: n, Clock: clock.System{}, Random: func() uint64 { return 0 }, Log: slog.New(slog.DiscardHandler),
	})
	return n
}

func (n *node) try(k kind) error {
	return n.run(n.t.Context(), k, task{&replica{TierState: partition.TierState{Group: 1, Leads: !n.follows}}, new(n.segment)})
}

func (n *node) do(kinds ...kind) {
	n.t.Helper()
	for _, k := range kinds {
		if err := n.try(k); err != nil {
			n.t.Fatalf("%s: %v", kindSpecs[k].verb, err)
		}
		if k == recall && !bytes.Equal(n.recalled.synced, n.content) {
			n.t.Fatal("the recalled file has other bytes")
		}
	}
}

func objectWith(store *memstore.Store, suffix string) string {
	names := store.Names()
	return names[slices.IndexFunc(names, func(name string) bool { return strings.HasSuffix(name, suffix) })]
}

func TestAnotherPrimaryContinuesAnUpload(t *testing.T) {
	store := newStore(t)
	newNode(t, store, "a").do(upload)
	store.Remove(objectWith(store, ".2"))
	before := store.Counts().Puts
	if newNode(t, store, "a").do(upload, evict, recall); store.Counts().Puts != before+1 {
		t.Errorf("it has written %d objects for the one that was missing", store.Counts().Puts-before)
	}
}

// unmounting loses its mount at the first write.
type unmounting struct{ *memstore.Store }

func (s unmounting) Put(ctx context.Context, name string, data []byte) error {
	s.SetFaults(memstore.Faults{Empty: true})
	return s.Store.Put(ctx, name, data)
}

func TestAnUploadIsRecordedOnlyIfTheStoreHasIt(t *testing.T) {
	dropping := newStore(t)
	dropping.SetFaults(memstore.Faults{Drop: 1})
	for _, store := range []objstore.Store{dropping, unmounting{newStore(t)}} {
		if n := newNode(t, store, "a"); n.try(upload) == nil || n.segment.Upload.Exists() {
			t.Errorf("%T: the upload has succeeded", store)
		}
	}
}

func TestAnUploadNeedsAMajority(t *testing.T) {
	for others, want := range map[string]bool{"a-": true, "-a": true, "ba": true, "b-": false, "--": false, "bb": false, "a---": false, "a-a-": true} {
		store := newStore(t)
		n := newNode(t, store, "a")
		n.Peers = Peers{
			Responsive: func(membership.NodeID) bool { return true },
			MembersOf:  func(uint64) membership.NodeSet { return membership.All(1 + len(others)).Set() },
			Call: func(to membership.NodeID, _ peer.Channel, _ uint8, head, _ []byte, done func([]byte, error)) func() {
				other := newNode(t, store, others[to-1:to])
				if others[to-1] == '-' {
					other.state = nil
				}
				r, _ := decodeRequest(head)
				done(other.sum(t.Context(), r), nil)
				return func() {}
			},
		}
		if err := n.try(upload); n.segment.Upload.Exists() != want || n.contested != strings.Contains(others, "b") {
			t.Errorf("beside %s: error %v, contested %v", others, err, n.contested)
		}
	}
}

func TestAFileGoesOnlyIfTheStoreHasItsUpload(t *testing.T) {
	for _, c := range []struct {
		suffix           string
		follows, flipped bool
	}{{".map", true, false}, {".map", true, true}, {".1", true, false}, {".1", false, false}, {".1", false, true}} {
		store := newStore(t)
		first, n := newNode(t, store, "a"), newNode(t, store, "a")
		first.do(upload)
		n.segment, n.follows = first.segment, c.follows
		name := objectWith(store, c.suffix)
		if b, _ := store.Object(name); c.flipped {
			b[10]++
			store.SetObject(name, b)
		} else {
			store.Remove(name)
		}
		for _, f := range []memstore.Faults{{Away: true}, {Denied: true}, {Empty: true}, {Full: true}, {Drop: 1}} {
			if store.SetFaults(f); n.try(evict) == nil || n.segment.Residence != partition.Local {
				t.Fatalf("%+v: the file has gone with %+v", c, f)
			}
		}
		store.SetFaults(memstore.Faults{})
		n.do(evict, recall)
	}
}

func TestAnEvictionVerifiesTheRecordedUploadWhileTheSeriesChanges(t *testing.T) {
	store := newStore(t)
	first, n := newNode(t, store, "a"), newNode(t, store, "a")
	first.do(upload)
	n.segment = first.segment
	store.Remove(objectWith(store, ".1"))
	n.OwnSeries = func(context.Context) (id archive.SeriesID, _ error) {
		id, n.series = n.series, 2
		return id, nil
	}
	n.do(evict, recall)
}

func TestAWrongFileRepairsNothing(t *testing.T) {
	for _, suffix := range []string{".map", ".0"} {
		store := newStore(t)
		right, wrong := newNode(t, store, "a"), newNode(t, store, "b")
		right.do(upload)
		wrong.segment = right.segment
		store.Remove(objectWith(store, suffix))
		before := store.Counts().Puts
		if err := wrong.try(check); !errors.Is(err, archive.ErrOtherBatches) || !wrong.contested || store.Counts().Puts != before {
			t.Errorf("%s: error %v, contested %v, %d writes", suffix, err, wrong.contested, store.Counts().Puts-before)
		}
	}
}

func TestOnlyAMountedStoreCanLoseASegment(t *testing.T) {
	store := newStore(t)
	n := newNode(t, store, "a")
	n.do(upload, evict)
	if store.SetFaults(memstore.Faults{Empty: true}); n.try(check) == nil || errors.Is(n.try(check), errLost) {
		t.Errorf("without the mount: %v", n.try(check))
	}
	store.SetFaults(memstore.Faults{})
	store.Remove(objectWith(store, ".3"))
	if err := n.try(recall); !errors.Is(err, errLost) || n.recalled.synced != nil {
		t.Errorf("without a piece: %v", err)
	}
}

func TestABorrowedUploadIsCopiedFromWhoeverHasIt(t *testing.T) {
	for _, holder := range []string{"the series", "the primary", "a follower"} {
		store := newStore(t)
		n, follower := newNode(t, store, "a"), newNode(t, store, "a")
		n.do(upload)
		if follower.segment = n.segment; holder != "the primary" {
			n.do(evict)
		}
		if n.series, follower.series = 2, 2; follower.try(evict) == nil {
			t.Fatal("a file has gone for an upload in another series")
		}
		if holder == "the series" {
			n.do(copyUpload)
		}
		for _, name := range store.Names() {
			if strings.HasPrefix(name, archive.SeriesID(1).String()) {
				store.Remove(name)
			}
		}
		if holder == "a follower" {
			follower.do(check)
		}
		n.do(copyUpload, recall)
	}
}

func flip(store *memstore.Store, suffix string) {
	b, _ := store.Object(objectWith(store, suffix))
	b[10]++
	store.SetObject(objectWith(store, suffix), b)
}

func TestASuspectIsRepairedBeforeItsFileGoes(t *testing.T) {
	for _, follows := range []bool{false, true} {
		store := newStore(t)
		n := newNode(t, store, "a")
		n.do(upload)
		flip(store, ".1")
		n.trust.suspect(n.segment.Upload)
		if n.follows = follows; follows {
			if err := n.try(evict); !errors.Is(err, errPostponed) {
				t.Fatalf("the eviction: %v", err)
			}
			n.do(check)
		}
		n.do(evict, recall)
	}
}

// A command has found the corruption, so no node knows of it before the next backup.
func TestAMarkedUploadIsRepairedBeforeItsFileGoes(t *testing.T) {
	for _, follows := range []bool{false, true} {
		store := newStore(t)
		n := newNode(t, store, "a")
		n.do(upload)
		flip(store, ".1")
		store.SetObject(strings.TrimSuffix(objectWith(store, ".map"), "map")+"suspect", nil)
		n.follows = follows
		n.do(evict, recall)
	}
}

func TestARefusedEvictionIsNotReported(t *testing.T) {
	n, table := newNode(t, newStore(t), "a"), newTaskTable()
	n.do(upload)
	n.segment.Packed = true
	if err := n.try(evict); err == nil || table.end(evict, task{new(replica), &n.segment}, time.Unix(0, 0), time.Unix(99, 0), err) {
		t.Errorf("the eviction: %v", err)
	}
}

func TestOnlyTheUploadedBatchesAreConfirmed(t *testing.T) {
	store := newStore(t)
	right, wrong := newNode(t, store, "a"), newNode(t, store, "b")
	right.do(upload)
	wrong.segment = right.segment
	store.SetFaults(memstore.Faults{Away: true})
	if right.do(compare); wrong.try(compare) == nil || wrong.segment.Confirmed || !wrong.contested || !right.segment.Confirmed {
		t.Errorf("right %+v, wrong %+v", right.segment, wrong.segment)
	}
}

func TestADamagedFileRepairsItsUpload(t *testing.T) {
	store := newStore(t)
	n, wrong := newNode(t, store, "a"), newNode(t, store, "b")
	n.do(upload)
	n.segment.Residence = partition.Damaged
	flip(store, ".1")
	if wrong.segment = n.segment; !errors.Is(wrong.try(evict), errLost) || n.try(recall) == nil || !n.trust.isSuspect(n.segment.Upload) {
		t.Fatal("the loss is not noticed")
	}
	n.do(check, recall)
}

var goldenRequest = request{requestSum, 2, 3, partition.Upload{Series: 4, Group: 5, Generation: 6, Base: 7, Edition: 8, Sum: [16]byte{9}, Newest: -1, Pieces: 1, Layout: testLayout}}

func TestGoldenRequest(t *testing.T) {
	want := strings.ReplaceAll("01"+"02_03_04_05_06_07_08_09_00_", "_", "00000000000000") + "ffffffffffffffff" + "01000000" + "0a0c0000"
	if got := hex.EncodeToString(goldenRequest.encode()); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func FuzzDecodeRequest(f *testing.F) {
	f.Add(goldenRequest.encode())
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, ok := decodeRequest(b); ok && !bytes.Equal(r.encode(), b) {
			t.Errorf("%+v encodes to other bytes", r)
		}
	})
}
