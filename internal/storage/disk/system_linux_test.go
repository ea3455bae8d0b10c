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

func TestCreateLeavesLittleToTheSync(t *testing.T) {
	d, err := OpenOS(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	f, err := d.Create("spare", 8*zeroStep)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	fd := f.(*osFile).f.Fd()
	var st unix.Stat_t
	var pages unix.Cachestat_t
	if unix.Fstat(int(fd), &st) != nil || unix.Major(uint64(st.Dev)) == 0 || unix.Cachestat(uint(fd), &unix.CachestatRange{}, &pages, 0) != nil {
		t.Skip("needs Linux 6.5, and a temporary directory on a block device")
	}
	if left := int(pages.Dirty+pages.Writeback) * unix.Getpagesize(); left > 2*zeroStep {
		t.Errorf("%d bytes are not on the device", left)
	}
}
