package archive

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
)

var goldenMap = &Map{DefaultLayout, []Block{{Bytes: 512, First: 1, Next: 3, Hash: 4, Last: BatchID{2, 5, 6, 7}}}}

func TestGoldenBytesOfAMap(t *testing.T) {
	const want = "011418" + "0002000000000000" + "0300000000000000" + "0400000000000000" + "0200000000000000" + "0500000000000000" + "0600000000000000" + "0700000000000000"
	if b := goldenMap.encode(); hex.EncodeToString(b) != want || !reflect.DeepEqual(must(decodeMap(b, 1)), goldenMap) {
		t.Errorf("got %x", b)
	}
	u := partition.Upload{Group: 1, Generation: 2, Base: 3, Edition: 4, Sum: [16]byte{5}}
	for secret, sum := range map[string]string{"": "05000000000000000000000000000000", "s": "c8b0406c0cd942705d7eb214c2dbefb8"} {
		s := &Series{id: testSeries, secret: append([]byte(nil), secret...)}
		if stem := "0000000000000abc/segments/1/2-00000000000000000003-4-" + sum; s.mapObject(u).name != stem+".map" || s.pieceObject(u, 6).name != stem+".6" {
			t.Errorf("got %s and %s", s.mapObject(u).name, s.pieceObject(u, 6).name)
		}
	}
}

func FuzzDecodeMap(f *testing.F) {
	f.Add(goldenMap.encode(), uint64(1))
	f.Fuzz(func(t *testing.T, b []byte, base uint64) {
		m, err := decodeMap(b, base)
		if IsPermanent(err) {
			return
		}
		if err != nil || !bytes.Equal(m.encode(), b) {
			t.Fatalf("%x became %+v, %v", b, m, err)
		}
		for n := range m.Pieces() {
			if size := m.Bytes(m.Piece(n)); size == 0 || size > blockMax {
				t.Fatalf("piece %d has %d bytes", n, size)
			}
		}
	})
}

func TestAnEncryptedPieceIsReadFromAnyBlock(t *testing.T) {
	ctx, k := t.Context(), NewMapBuilder(partition.UploadLayout{BlockShift: 8, PieceShift: 10})
	store, _, _ := writeBackup(t, ring(1))
	var blocks [][]byte
	for offset := range uint64(7) {
		b := batch.Batch(must(batch.Append(nil, []galgo.Message{{Payload: bytes.Repeat([]byte("secret"), 20)}})))
		b.Stamp(0, offset, offset+1)
		k.Add(b)
		blocks = append(blocks, b)
	}
	s, m, u := must(Open(ctx, store, testSeries, ring(1))), k.Finish(), partition.Upload{Group: 1}
	for n := range m.Pieces() {
		must(0, s.WritePiece(ctx, u, m, n, nil, func(i int) ([]byte, error) { return blocks[i], nil }))
		err := s.WritePiece(ctx, u, m, n, nil, func(i int) ([]byte, error) { return blocks[(i+1)%7], nil })
		if object, _ := store.Object(s.pieceObject(u, n).name); bytes.Contains(object, []byte("secret")) || !errors.Is(err, ErrOtherBatches) {
			t.Errorf("piece %d is plain, or takes other batches: %v", n, err)
		}
		for from, to := m.Piece(n); from < to; from++ {
			if !reflect.DeepEqual(must(s.ReadBlocks(ctx, u, m, from, to, nil)), blocks[from:to]) {
				t.Errorf("the blocks from %d on differ", from)
			}
		}
	}
}

func TestACatalogRemembersOnlySuccess(t *testing.T) {
	ctx, store := t.Context(), newStore()
	c := NewCatalog(store, nil)
	if _, err := c.Series(ctx, 1); !errors.Is(err, ErrNoSeries) || IsPermanent(err) {
		t.Errorf("got %v", err)
	}
	must(0, Create(ctx, store, 1, nil, nil))
	if first := must(c.Series(ctx, 1)); must(c.Series(ctx, 1)) != first {
		t.Error("the series is opened again")
	}
}
