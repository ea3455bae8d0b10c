package space

import (
	"slices"
	"testing"
)

// In a directory that was copied, the files may have no blocks of their own.
func TestStartRenewsTheReserveIfThereIsRoom(t *testing.T) {
	for free, kept := range map[int64]bool{total: false, mark: true} {
		r := newRig(t)
		files, size := r.raw.Names(), r.reserve.size()
		r.raw.LeaveFree(free)
		r.restart()
		if r.Tend(); slices.Equal(r.raw.Names(), files) != kept || r.reserve.size() != size {
			t.Errorf("with %d bytes free, %v of %d bytes have become %v of %d", free, files, size, r.raw.Names(), r.reserve.size())
		}
	}
}
