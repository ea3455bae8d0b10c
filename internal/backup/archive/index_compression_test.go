package archive

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
)

func TestAnIndexExpandsInProportionToItsSize(t *testing.T) {
	store, m, _ := writeBackup(t, nil)
	s := must(Open(t.Context(), store, testSeries, nil))
	plain := (&Index{State: make([]byte, 8*expansionFloor)}).encode()
	var withoutSize bytes.Buffer
	w := must(zstd.NewWriter(&withoutSize))
	must(w.Write(plain))
	must(0, w.Close())
	for _, c := range []struct {
		frames []byte
		want   string
	}{
		{compressor().EncodeAll(plain, nil), "the limit for an index of that size is 1048576"},
		{withoutSize.Bytes(), ""},
		{compressor().EncodeAll(plain, compressor().EncodeAll([]byte{0}, nil)), ""},
	} {
		codec := s.blocks(Indexes, m.IndexObject())
		store.SetObject(codec.name, codec.append(nil, append([]byte{indexVersion}, c.frames...)))
		if _, err := s.ReadIndex(t.Context(), m.IndexObject()); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), codec.name) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}

func TestEveryIndexThatIsWrittenCanBeRead(t *testing.T) {
	for _, size := range []int{1, 255, 256, 257, 1 << 10, 1<<16 + 256, expansionFloor, expansionFloor + 1, 16*expansionFloor + expansionMax - 1} {
		if got, err := expandIndex(compressIndex(make([]byte, size))); err != nil || len(got) != size {
			t.Errorf("%d zeros became %d, %v", size, len(got), err)
		}
	}
}

func FuzzExpandIndex(f *testing.F) {
	f.Add(compressIndex(make([]byte, 1000)))
	f.Fuzz(func(t *testing.T, b []byte) {
		if plain, err := expandIndex(b); err == nil && uint64(len(plain)) > expansionLimit(len(b)) {
			t.Fatalf("%d bytes expand to %d", len(b), len(plain))
		}
	})
}
