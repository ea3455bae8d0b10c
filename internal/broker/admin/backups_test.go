package admin

import (
	"testing"

	"galgo/internal/partition"
)

func TestAPartitionInDoubtMayHaveUploads(t *testing.T) {
	for i, s := range []partition.Snapshot{{}, {Unknown: true, CatchingUp: true}, {Behind: true}, {UploadedBytes: 1}} {
		if mayHaveUploads(s) != (i > 0) {
			t.Errorf("wrong for %+v", s)
		}
	}
}
