package compression_test

import (
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/sys/buffer"
)

func TestNoOversizeBatchIsDecompressedForItsTime(t *testing.T) {
	plain, err := batch.Append(nil, []galgo.Message{{ID: galgo.MessageID{1}, Timestamp: 7000, Payload: make([]byte, 1<<20)}})
	if err != nil {
		t.Fatal(err)
	}
	compressed := (*compression.Pool)(nil).Compress(plain, compression.Snappy)
	defer buffer.SetOversize(0)
	for limit, want := range map[int]int64{0: 7, 2 << 20: 7, 1 << 19: compression.AnyTime} {
		buffer.SetOversize(limit)
		got := new(compression.Expander).NewestTime(compressed)
		if got != want {
			t.Errorf("oversize above %d bytes: the bound is %d ms, want %d", limit, got, want)
		}
	}
}
