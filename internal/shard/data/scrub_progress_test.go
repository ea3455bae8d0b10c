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

// One edition, of the cursor or of a range, changes the version of the whole file.
func TestScrubProgressWithEditions(t *testing.T) {
	for _, editions := range [][2]uint64{{10, 0}, {0, 11}} {
		at := func(edition uint64) segment.Position {
			return segment.Position{Generation: 4, Base: 5, Pos: 6, Offset: 7, Edition: edition}
		}
		p := scrubProgress{began: 1, ended: 2, group: 3, cursor: cursor{at(editions[0]), 8}, ranges: []savedRange{{9, at(editions[1]), true}}}
		want, _ := binary.Append([]byte("GALGOSC2"), binary.LittleEndian, []uint64{1, 2, 3, 4, 5, 6, 7, 8, editions[0], 9, 4, 5, 6, 7, 1, editions[1]})
		if b := p.append(nil); !bytes.Equal(b, summed(want)) || !reflect.DeepEqual(decodeScrubProgress(b), p) {
			t.Errorf("%x reads as %+v", b, decodeScrubProgress(b))
		}
	}
}

func FuzzDecodeScrubProgress(f *testing.F) {
	f.Add(append([]byte(scrubMagicEditions), make([]byte, 16+2*(scrubRow+8))...))
	f.Add(append([]byte(scrubMagic), make([]byte, 16+2*scrubRow)...))
	f.Fuzz(func(t *testing.T, b []byte) {
		if p := decodeScrubProgress(summed(b)); !reflect.DeepEqual(decodeScrubProgress(p.append(nil)), p) {
			t.Errorf("%+v does not survive", p)
		}
	})
}
