package archive

import (
	"bytes"
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/sys/clock"
)

const testSeries SeriesID = 0xabc

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func ring(fills ...byte) *cipher.Ring {
	var keys []*cipher.Key
	for _, fill := range fills {
		keys = append(keys, must(cipher.NewKey(bytes.Repeat([]byte{fill}, cipher.KeySize))))
	}
	return cipher.NewRing(keys[0], keys[1:]...)
}

func newStore() *memstore.Store { return memstore.New(clock.System{}, nil) }

// writeBackup writes a backup of one partition with two batches.
func writeBackup(t testing.TB, keys *cipher.Ring) (*memstore.Store, *Manifest, *Index) {
	ctx, store := context.Background(), newStore()
	must(0, Create(ctx, store, testSeries, keys, func(b []byte) { b[0] = 1 }))
	s := must(Open(ctx, store, testSeries, keys))
	pack := s.NewPack(Object{1, 7}, nil)
	var extent *Extent
	for offset := range uint64(2) {
		b := batch.Batch(must(batch.Append(nil, []galgo.Message{{Payload: []byte("a secret order")}})))
		b.Stamp(3, offset, 100+offset)
		e, isNew := pack.Append(extent, b)
		if isNew != (offset == 0) {
			t.Fatalf("block %d starts an extent: %t", offset, isNew)
		}
		extent = &e
	}
	extent.Pack = pack.Pack()
	x := &Index{Time: 200, State: []byte("state"), Clients: []byte("clients"), Partitions: []Partition{{
		Group: 9, ID: 3, Next: 2, Time: 101, Offsets: []StoredOffset{{galgo.ConsumerGroup, 4, 1}}, Segments: []Segment{{Extents: []Extent{*extent}}},
	}}}
	m := &Manifest{ID: ID{testSeries, 1}, Index: 8, Encrypted: keys != nil}
	must(0, errors.Join(s.WritePack(ctx, pack), s.WriteIndex(ctx, m.IndexObject(), x), s.WriteManifest(ctx, m)))
	return store, m, x
}

// problemOf reads the whole backup, and returns what is wrong with it.
func problemOf(store objstore.Store, keys *cipher.Ring) error {
	ctx := context.Background()
	m, err := ReadManifest(ctx, store, ID{testSeries, 1})
	if err != nil {
		return err
	}
	s, err := Open(ctx, store, testSeries, keys)
	if err != nil {
		return err
	}
	problems, err := s.Verify(ctx, clock.System{}, &m, true, nil)
	return errors.Join(append(problems, err)...)
}

func TestEveryChangedByteAndMissingObjectIsFound(t *testing.T) {
	for _, keys := range []*cipher.Ring{nil, ring(1)} {
		store, _, _ := writeBackup(t, keys)
		if err := problemOf(store, keys); err != nil {
			t.Fatal(err)
		}
		for _, name := range store.Names() {
			object, _ := store.Object(name)
			if keys != nil && bytes.Contains(object, []byte("secret order")) {
				t.Errorf("%s is not encrypted", name)
			}
			for i := range object {
				changed := bytes.Clone(object)
				changed[i] ^= 1
				for _, bad := range [][]byte{changed, object[:i]} {
					store.SetObject(name, bad)
					if err := problemOf(store, keys); !IsPermanent(err) || !strings.Contains(err.Error(), name) {
						t.Fatalf("%s, changed or cut at byte %d: %v", name, i, err)
					}
				}
			}
			store.Remove(name)
			if err := problemOf(store, keys); !IsPermanent(err) {
				t.Errorf("without %s: %v", name, err)
			}
			store.SetObject(name, object)
		}
	}
}

func TestACopyIsABackupAndASecondOneCopiesNoPack(t *testing.T) {
	ctx, keys, target := context.Background(), ring(1), newStore()
	store, m, x := writeBackup(t, keys)
	s := must(Open(ctx, store, testSeries, keys))
	for _, want := range []uint64{x.Packs()[0].Size, 0} {
		if copied := must(s.Copy(ctx, clock.System{}, m, target, nil)).Bytes; copied != want {
			t.Errorf("copied %d bytes, want %d", copied, want)
		}
	}
	if err := problemOf(target, keys); err != nil {
		t.Error(err)
	}
	if all, unreadable, err := List(ctx, clock.System{}, target); err != nil || unreadable != nil || len(all) != 1 || all[0].ID != m.ID {
		t.Errorf("the copy lists %v, %v, %v", all, unreadable, err)
	}
	if got := must(must(Open(ctx, target, testSeries, keys)).ReadIndex(ctx, m.IndexObject())); !reflect.DeepEqual(got, x) {
		t.Errorf("the index is %+v, want %+v", got, x)
	}
}

func TestANewKeyOpensTheSeriesOnceItIsAdded(t *testing.T) {
	ctx := context.Background()
	store, _, _ := writeBackup(t, ring(1))
	for _, keys := range []*cipher.Ring{nil, ring(2)} {
		if err := problemOf(store, keys); !errors.Is(err, ErrKey) {
			t.Errorf("without the key: %v", err)
		}
	}
	must(0, must(Open(ctx, store, testSeries, ring(2, 1))).AddKey(ctx, ring(2, 1)))
	if err := errors.Join(problemOf(store, ring(2)), problemOf(store, ring(1))); err != nil {
		t.Error(err)
	}
}

func FuzzDecodeIndex(f *testing.F) {
	_, _, x := writeBackup(f, nil)
	f.Add(x.encode())
	_, _, x = writeColdBackup(f, nil)
	f.Add(x.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		x, err := decodeIndex(b)
		if err != nil {
			return
		}
		if again, err := decodeIndex(x.encode()); err != nil || !reflect.DeepEqual(again, x) {
			t.Fatalf("%+v became %+v, %v", x, again, err)
		}
	})
}
