//go:build linux

package test

import "testing"

func TestStatsShowTheMemoryOfTheControlGroup(t *testing.T) {
	t.Parallel()
	const limit = 512 << 20
	stats, err := startInMemory(t, binary, limit).dial().Stats(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	// A machine that has even less left is shown instead, so only the upper bound is certain.
	if stats.AvailableMemory == 0 || stats.AvailableMemory > limit {
		t.Errorf("%d of %d MiB are available under a limit of %d MiB", stats.AvailableMemory>>20, stats.TotalMemory>>20, limit>>20)
	}
}
