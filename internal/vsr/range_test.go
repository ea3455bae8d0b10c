package vsr

import (
	"bytes"
	"encoding/binary"
	"testing"
)

// An edition takes the place of the sum, which earlier releases leave zero in every kind but MessageSum.
func TestRangeBytes(t *testing.T) {
	for kind := MessageRequestCopy; kind.AboutRange(); kind++ {
		r, last := Range{Question: 1, Generation: 2, Base: 3, Pos: 4, Offset: 5, End: 6, Edition: 7}, uint64(0)
		if kind == MessageSum {
			r.Edition, r.Sum, last = 0, [16]byte{7, 8: 8}, 8
		}
		want, _ := binary.Append(nil, binary.LittleEndian, []uint64{1, 2, 3, 4, 5, 6, 7, last})
		if got := r.append(nil, kind); !bytes.Equal(got, want) {
			t.Errorf("%v: %x, want %x", kind, got, want)
		}
		m := enveloped(Message{Kind: kind, Rest: &Rest{Range: r}})
		if got, err := DecodeFrame(encode(&m)); err != nil || got.Range != r {
			t.Errorf("%v: %+v reads as %+v, %v", kind, r, got.Rest, err)
		}
	}
}
