package records

import (
	"bytes"
	"sync/atomic"
	"testing"

	"galgo/internal/message/compression"
)

func TestMemosHoldChecksumsForOneHeader(t *testing.T) {
	var chunks [][]byte
	for i, frames := range []bool{false, true, false} {
		b, err := storeAs(new(Decoder), wrap(compression.LZ4, i+1, 0, compression.LZ4.Compress(nil, encoded(odd[:i+1]...))), compression.LZ4, false)
		if err != nil {
			t.Fatal(err)
		}
		if frames {
			b = decompressed(t, b)
		}
		chunks = append(chunks, b)
	}
	var e Encoder
	memos := []*atomic.Uint64{nil, nil, {}}
	if e.Prepare(chunks, Style{Memos: memos}); memos[2].Load() == 0 {
		t.Fatal("the memo is not set")
	}
	same := func(appendTime bool) bool {
		got, _ := e.Append(nil, chunks, Style{AppendTime: appendTime, Memos: memos})
		want, _ := e.Append(nil, chunks, Style{AppendTime: appendTime})
		return bytes.Equal(got, want)
	}
	if !same(false) || !same(true) {
		t.Error("memos change the batches")
	}
	if memos[2].Store(memos[2].Load() ^ 1); same(true) {
		t.Error("the memo is not used")
	}
}
