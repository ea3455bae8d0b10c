package data

import (
	"bytes"
	"encoding/binary"
	"reflect"
	"testing"

	"github.com/zeebo/xxh3"

	"galgo/internal/storage/segment"
)

func summed(b []byte) []byte { return binary.LittleEndian.AppendUint64(bytes.Clone(b), xxh3.Hash(b)) }

func TestScrubProgressBytes(t *testing.T) {
	at := segment.Position{Generation: 4, Base: 5, Pos: 6, Offset: 7}
	p := scrubProgress{began: 1, ended: 2, group: 3, cursor: cursor{at, 8}, ranges: []savedRange{{9, at, true}}}
	want, _ := binary.Append([]byte("GALGOSC1"), binary.LittleEndian, []uint64{1, 2, 3, 4, 5, 6, 7, 8, 9, 4, 5, 6, 7, 1})
	b := p.append(nil)
	if !bytes.Equal(b, summed(want)) || !reflect.DeepEqual(decodeScrubProgress(b), p) {
		t.Fatalf("%x reads as %+v", b, decodeScrubProgress(b))
	}
	if b[30] ^= 1; decodeScrubProgress(b).began != 0 {
		t.Error("a damaged file counts")
	}
}

func FuzzDecodeScrubProgress(f *testing.F) {
	f.Add(append([]byte(scrubMagic), make([]byte, 16+2*scrubRow)...))
	f.Fuzz(func(t *testing.T, b []byte) {
		if p := decodeScrubProgress(summed(b)); !reflect.DeepEqual(decodeScrubProgress(p.append(nil)), p) {
			t.Errorf("%+v does not survive", p)
		}
	})
}
