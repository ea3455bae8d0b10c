package disk

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestBlocksCountInFragments(t *testing.T) {
	for _, st := range []unix.Statfs_t{{Bsize: 1 << 20, Frsize: 4096}, {Bsize: 4096}} {
		if got := blockSize(&st); got != 4096 {
			t.Errorf("f_bsize %d, f_frsize %d: got %d, want 4096", st.Bsize, st.Frsize, got)
		}
	}
}
