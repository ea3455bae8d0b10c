package runtimetune

import "testing"

func TestSpareProcsOnSmallMachinesWithoutAQuota(t *testing.T) {
	for _, c := range []struct{ procs, cpus, want int }{{1, 1, 5}, {2, 2, 6}, {6, 6, 8}, {32, 32, 32}, {2, 32, 2}, {6, 2, 6}} {
		if got := procsFor(c.procs, c.cpus); got != c.want {
			t.Errorf("GOMAXPROCS %d on %d processors becomes %d, want %d", c.procs, c.cpus, got, c.want)
		}
	}
}
