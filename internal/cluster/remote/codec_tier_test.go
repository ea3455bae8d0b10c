package remote

import (
	"bytes"
	"testing"

	"galgo/internal/backend"
	"galgo/internal/partition"
)

func TestGoldenTierStats(t *testing.T) {
	r := backend.ReadResult{Stats: partition.Snapshot{UploadedBytes: 3, ColdBytes: 2, BacklogBytes: 1, UploadedEnd: 5, ColdEnd: 4}}
	b := appendResult(nil, backend.ReadStats, &r, nil)
	if b[1] != 16 || !bytes.Equal(b[resultSize-4:], unhex(t, "28000000 0300000000000000 0200000000000000 0100000000000000 0500000000000000 0400000000000000")) {
		t.Errorf("encoded as %x", b)
	}
	if got, _, err := cutResult(b, backend.ReadStats); err != nil || got.Stats != r.Stats {
		t.Errorf("decoded as %+v, %v", got.Stats, err)
	}
}
